"""A Django project that counts requests in the cache."""

import seafoam.django
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path

settings.configure(
    SECRET_KEY="only for tests",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    CACHES={"default": {"BACKEND": "seafoam.django.Cache"}},
)


def visit(_: HttpRequest) -> HttpResponse:
    """Return the number of this request."""
    cache.add("visits", 0, timeout=None)
    return HttpResponse(str(cache.incr("visits")))


def wsgi() -> object:
    """Return the application for WSGI."""
    seafoam.django.load()
    return get_wsgi_application()


urlpatterns = [path("visit", visit), path("ready", lambda _: HttpResponse())]
asgi = seafoam.django.with_lifespan(get_asgi_application())
