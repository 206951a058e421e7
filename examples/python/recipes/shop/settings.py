"""Settings of the project: `DJANGO_SETTINGS_MODULE=shop.settings python -m django invoices`."""

INSTALLED_APPS = ["shop"]
CACHES = {"default": {"BACKEND": "shop.cache.Cache", "LOCATION": "shop"}}
