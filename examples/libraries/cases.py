"""Compatibility tests for Python libraries, started by run.sh.

Each case yields its results, and yields BETWEEN at the point where the leader should be killed.
"""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import cachelib
import limits
import redis
import redis.lock
from django.conf import settings
from django.core.cache import caches
from dogpile.cache import make_region

PORT = int(sys.argv[1])
URL = f"redis://127.0.0.1:{PORT}/0"
BETWEEN = object()
NAMES = ["ann", "bob", "cy", "di"]

settings.configure(CACHES={
    "default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": URL, "KEY_PREFIX": "own"},
    "tagged": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": URL, "KEY_PREFIX": "{site}"},
    "django-redis": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL, "KEY_PREFIX": "dr"},
})


def run_concurrently(times, action):
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda _: action(), range(times)))


def cachelib_cache():
    cache = cachelib.RedisCache("127.0.0.1", PORT, key_prefix="cachelib:")
    yield cache.set("a", {"x": 1}), cache.set("brief", 1, timeout=1), cache.add("a", 2), cache.add("b", 2)
    yield cache.set_many({name: name for name in NAMES}), cache.inc("n"), cache.inc("n", 5)
    yield BETWEEN
    yield cache.get("a"), cache.has("brief"), cache.get_many(*NAMES), cache.dec("n"), cache.delete("b")
    yield cache.clear(), cache.get("a")


def dogpile(prefix, **arguments):
    return make_region(key_mangler=lambda key: prefix + key).configure(
        "dogpile.cache.redis", arguments={"url": URL, "redis_expiration_time": 600, **arguments})


def dogpile_cache():
    region, calls = dogpile("dogpile:"), []

    @region.cache_on_arguments()
    def square(n):
        calls.append(n)
        return n * n

    yield square(3), square(3), region.set("a", 1)
    yield BETWEEN
    yield square(3), region.get_multi(["a", "none"])[0], square.invalidate(3), square(3), calls


def dogpile_set_multi():
    region = dogpile("multi:")
    yield region.set_multi({name: name for name in NAMES})
    yield BETWEEN
    yield region.get_multi(NAMES)


def dogpile_lock():
    region = dogpile("locked:", distributed_lock=True, thread_local_lock=False, lock_timeout=60)
    try:
        yield region.get_or_create("a", lambda: 1)
    finally:
        yield "locks left", len(redis.Redis(port=PORT).keys("_locklocked:*"))


def django_cache(alias):
    cache = caches[alias]
    yield cache.set("a", [1]), cache.set("brief", 1, 1), cache.add("a", 2), cache.get_or_set("b", 2), cache.touch("b", 600)
    yield BETWEEN
    yield cache.get("a"), cache.has_key("brief"), cache.get_many(["a", "b"]), cache.delete("a"), cache.get("a")


def django_set_many(alias):
    yield caches[alias].set_many({name: name for name in NAMES})
    yield BETWEEN
    yield caches[alias].get_many(NAMES)


def django_incr(alias):
    cache = caches[alias]
    cache.set("n", 0)
    yield max(run_concurrently(100, lambda: cache.incr("n")))
    yield BETWEEN
    yield max(run_concurrently(100, lambda: cache.incr("n"))), cache.get("n")


def pipeline():
    client = redis.Redis(port=PORT)
    yield client.pipeline().incr("{visits}:n").expire("{visits}:n", 600, nx=True).set("{visits}:last", "ann").execute()
    yield BETWEEN

    def double(pipe):
        n = int(pipe.get("{visits}:n"))
        pipe.multi()
        pipe.set("{visits}:n", 2 * n, keepttl=True)

    yield client.transaction(double, "{visits}:n"), client.get("{visits}:n"), client.ttl("{visits}:n") > 500


def messages():
    client = redis.Redis(port=PORT)
    subscriber = client.pubsub()
    subscriber.subscribe("news")
    yield subscriber.get_message(timeout=10)["type"], client.publish("news", "one"), subscriber.get_message(timeout=10)
    yield BETWEEN
    yield client.publish("news", "two"), subscriber.get_message(timeout=10)


class LockWithoutScripts(redis.lock.Lock):
    def do_release(self, token):
        if not self.redis.execute_command("DELEX", self.name, "IFEQ", token):
            raise redis.exceptions.LockNotOwnedError("the lock has expired, or has another holder")


def lock(kind):
    client = redis.Redis(port=PORT)
    mine, other = (client.lock(kind.__name__, timeout=60, blocking=False, lock_class=kind) for _ in range(2))
    yield mine.acquire(), other.acquire()
    yield BETWEEN
    yield other.acquire(), mine.release(), other.acquire()


def limiter():
    window = limits.strategies.FixedWindowRateLimiter(limits.storage.storage_from_string(URL))
    yield [window.hit(limits.parse("3/day"), "ann") for _ in range(2)]
    yield BETWEEN
    yield [window.hit(limits.parse("3/day"), "ann") for _ in range(2)]


CASES = {
    "cachelib": cachelib_cache(),
    "dogpile.cache": dogpile_cache(),
    "dogpile.cache, set_multi": dogpile_set_multi(),
    "dogpile.cache, distributed_lock": dogpile_lock(),
    "Django's cache": django_cache("default"),
    "Django's cache, incr": django_incr("default"),
    "Django's cache, set_many": django_set_many("default"),
    "Django's cache, set_many with a tag": django_set_many("tagged"),
    "django-redis": django_cache("django-redis"),
    "django-redis, incr": django_incr("django-redis"),
    "django-redis, set_many": django_set_many("django-redis"),
    "redis-py, pipeline with a tag": pipeline(),
    "redis-py, pubsub": messages(),
    "redis-py, lock": lock(redis.lock.Lock),
    "redis-py, lock with DELEX": lock(LockWithoutScripts),
    "limits": limiter(),
}
results = {name: [] for name in CASES}


def run_phase():
    for name, case in CASES.items():
        try:
            results[name].extend(repr(result) for result in iter(lambda: next(case, BETWEEN), BETWEEN))
        except Exception as error:
            results[name].append(f"error: {type(error).__name__}: {error}")


run_phase()
subprocess.run(os.environ["BETWEEN"], shell=True, check=True)
run_phase()
for name, found in results.items():
    print(f"{name}:", *found)
