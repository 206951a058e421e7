"""Settings of a Django project with a chat."""

SECRET_KEY = "only for tests"
ALLOWED_HOSTS = ["127.0.0.1"]
INSTALLED_APPS = ["channels"]
ROOT_URLCONF = "chat"
ASGI_APPLICATION = "chat.application"
CHANNEL_LAYERS = {"default": {"BACKEND": "seafoam.channels.ChannelLayer"}}
