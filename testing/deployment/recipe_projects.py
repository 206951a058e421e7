"""Builds a project from each recipe of docs/reference/map-adapters.md, and its twin for Redis.

Each project serves `/plain` without the map, and counts the requests for `/api` with it.
"""

import re
import shutil
import subprocess
import sys
from pathlib import Path

from stores import TOP

MANUAL = (TOP / "docs/reference/map-adapters.md").read_text()
EXCERPTS = dict(re.findall(r"(?s) Excerpt from (\S+)\n(.*?)```", MANUAL))

DJANGO_ROUTES = """
import os
from django.core.cache import cache
from django.http import HttpResponse

def api(request):
    cache.add("count", 0, None)
    return HttpResponse(cache.incr("count"))

urlpatterns = [path("api", api), path("plain", lambda request: HttpResponse(os.getpid()))]
"""
EXPRESS_ROUTES = """
app.get('/api', (request, response) => response.json(request.rateLimit.used))
app.get('/plain', (_, response) => response.json(process.pid))
"""
NEST_MAIN = """
import { Controller, Get, Module, Res, UseGuards } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { Throttle, ThrottlerGuard } from '@nestjs/throttler'
import { ClusterModule } from './cluster.module.js'
import { LimitsModule } from './limits.module.js'

@Controller()
class Routes {
  @Get('api') @UseGuards(ThrottlerGuard) @Throttle({ default: { limit: 1000 } })
  api(@Res() response: any) { response.json(1000 - response.get('X-RateLimit-Remaining')) }
  @Get('plain')
  plain() { return process.pid }
}
@Module({ imports: [ClusterModule, LimitsModule], controllers: [Routes] })
class App {}
await (await NestFactory.create(App)).enableShutdownHooks().listen(8000)
"""


def build(server: str, project: Path, redis_url: str | None) -> None:
    """Fill an empty directory. Packages from npm have their newest versions."""
    {"Express": _express, "NestJS": _nest}.get(server, _django)(project, redis_url)
    if server == "uWSGI":
        _run(project, sys.executable, "-m", "pip", "install", "--target=.", "pyuwsgi")


def _django(project: Path, redis_url: str | None) -> None:
    _run(project, sys.executable, "-m", "django", "startproject", "shop", ".")
    additions = {name: code for name, code in EXCERPTS.items() if name.startswith("shop/")}
    if redis_url:
        cache = {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": redis_url}
        additions = {"shop/settings.py": f"CACHES = dict(default={cache})\n"}
    additions["shop/settings.py"] += "DEBUG, ALLOWED_HOSTS = False, ['127.0.0.1']\n"
    for name, code in {**additions, "shop/urls.py": DJANGO_ROUTES}.items():
        with (project / name).open("a") as file:
            file.write(code)


def _express(project: Path, redis_url: str | None) -> None:
    _install(project, "express", "express-rate-limit", "rate-limit-redis", "ioredis")
    code = EXCERPTS["server.mjs"]
    if redis_url:
        store = f"""
            import Redis from 'ioredis'
            import {{ RedisStore }} from 'rate-limit-redis'
            const redis = new Redis('{redis_url}')
            const store = new RedisStore({{ sendCommand: (...words) => redis.call(...words) }})
        """
        code = store + re.sub(r".*(seafoam|cluster|const store|store\.load).*", "", code)
    (project / "server.mjs").write_text(code + EXPRESS_ROUTES)


def _nest(project: Path, redis_url: str | None) -> None:
    storage = "@nest-lab/throttler-storage-redis"
    parts = (f"@nestjs/{part}" for part in ("common", "core", "platform-express", "throttler"))
    _install(project, *parts, "reflect-metadata", "rxjs", "@types/node@26", storage, "ioredis")
    # The manual shows these files.
    shutil.copytree(TOP / "examples/node/nestjs", project, dirs_exist_ok=True)
    (project / "main.ts").write_text(NEST_MAIN)
    if redis_url:
        limits = project / "limits.module.ts"
        code = re.sub(r"ThrottlerStore\(.*\)", f"Redis('{redis_url}')", limits.read_text())
        header = f"import {{ ThrottlerStorageRedisService as Redis }} from '{storage}'\n"
        limits.write_text(header + code)
    _run(project, TOP / "node/node_modules/.bin/tsc")


def _install(project: Path, *packages: str) -> None:
    (project / "package.json").write_text('{"type": "module"}')
    _run(project, "npm", "install", "--no-audit", "--legacy-peer-deps", *packages)
    (project / "node_modules/seafoam").symlink_to(TOP / "node")


def _run(project: Path, *command: str | Path) -> None:
    subprocess.run(command, cwd=project, check=True)
