"""The Django project of test_django.py, which sets the environment variables."""

import os

INSTALLED_APPS = ["shop", "fitzwire.django"]
ROOT_URLCONF = "shop_urls"
CONNECT = {"request_timeout": int(os.environ.get("SHOP_REQUEST_TIMEOUT", "10")), "token": os.environ.get("SHOP_JWT")}
OPTIONS = {"MAX_ATTEMPTS": 2, "CONNECT": CONNECT}
TASKS = {"default": {"BACKEND": "fitzwire.django.FitzBackend", "QUEUES": [], "OPTIONS": OPTIONS}}
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["SHOP_DATABASE"]}}
