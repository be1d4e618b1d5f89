"""Makes tagged calls with synchronous drivers."""

import os
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import django
import redis
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import models, transaction
from django.http import HttpResponse
from django.urls import path
from tags import tag

database = dict(ENGINE="django.db.backends.postgresql", NAME="postgres", USER="postgres", HOST="db")
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], DATABASES={"default": database})
django.setup()
cache, executor = redis.from_url(os.environ["REDIS_URL"]), ThreadPoolExecutor(2)


class Row(models.Model):
    v = models.TextField(primary_key=True)

    class Meta:
        app_label, db_table = "site", "t"


def handle(request: object) -> HttpResponse:
    with transaction.atomic():
        Row.objects.create(v=tag("create"))
    list(Row.objects.filter(v=tag("filter")))
    cache.set("k", tag("redis"))
    executor.submit(cache.set, "k", tag("executor")).result()
    urllib.request.urlopen(os.environ["API_URL"], tag("urllib").encode()).read()
    return HttpResponse()


urlpatterns = [path("x", handle)]
application = get_wsgi_application()
