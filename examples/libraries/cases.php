<?php
// Compatibility tests for PHP libraries, started by run.sh.
// Each case yields its results, and yields BETWEEN at the point where the leader should be killed.

use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;
use Symfony\Component\RateLimiter\RateLimiterFactory;
use Symfony\Component\RateLimiter\Storage\CacheStorage;

require 'Symfony/Component/Cache/autoload.php';
require 'Symfony/Component/Lock/autoload.php';
require 'Symfony/Component/RateLimiter/autoload.php';

const BETWEEN = 'between';
define('ADDRESS', "127.0.0.1:$argv[1]");

function connection(): Redis
{
    return RedisAdapter::createConnection('redis://' . ADDRESS);
}

/** Simulates one request in a session, and returns the number of requests in that session so far. */
function visit(string $id, bool $locking): int
{
    ini_set('session.save_handler', 'redis');
    ini_set('session.save_path', 'tcp://' . ADDRESS);
    ini_set('redis.session.locking_enabled', $locking ? '1' : '0');
    ini_set('redis.session.lock_expire', '60');
    session_id($id);
    session_start(['use_cookies' => false, 'cache_limiter' => '']);
    $views = $_SESSION['views'] = ($_SESSION['views'] ?? 0) + 1;
    session_write_close();
    return $views;
}

function sessions(string $id, bool $locking): Generator
{
    try {
        yield visit($id, $locking);
    } finally {
        yield ['locks left', connection()->exists("PHPREDIS_SESSION:{$id}_LOCK")];
    }
    yield BETWEEN;
    yield [visit($id, $locking), connection()->ttl("PHPREDIS_SESSION:$id") > 1000];
}

function cache(): Generator
{
    $cache = new RedisAdapter(connection(), 'symfony', 600);
    $calls = 0;
    $compute = function () use (&$calls) {
        return ++$calls;
    };
    foreach (['ann', 'bob', 'cy', 'di'] as $name) {
        $cache->saveDeferred($cache->getItem($name)->set($name));
    }
    yield [$cache->commit(), $cache->get('a', $compute), $cache->save($cache->getItem('brief')->set(1)->expiresAfter(1))];
    yield BETWEEN;
    yield [$cache->get('a', $compute), $cache->hasItem('brief'), $cache->getItem('di')->get(), $cache->delete('a')];
    yield [$cache->get('a', $compute), $cache->clear(), $cache->hasItem('ann')];
}

function lock(): Generator
{
    $locks = new LockFactory(new RedisStore(connection()));
    [$mine, $other] = [$locks->createLock('lock', 60, false), $locks->createLock('lock', 60, false)];
    yield [$mine->acquire(), $other->acquire()];
    yield BETWEEN;
    yield [$other->acquire(), $mine->release(), $other->acquire()];
}

function limiter(): Generator
{
    $policy = ['id' => 'login', 'policy' => 'fixed_window', 'limit' => 3, 'interval' => '10 minutes'];
    $limiter = (new RateLimiterFactory($policy, new CacheStorage(new RedisAdapter(connection(), 'limit'))))->create('ann');
    yield [$limiter->consume()->isAccepted(), $limiter->consume()->isAccepted()];
    yield BETWEEN;
    yield [$limiter->consume()->isAccepted(), $limiter->consume()->isAccepted()];
}

$cases = [
    'PHP sessions' => sessions('plain', false),
    'PHP sessions, locking_enabled' => sessions('locked', true),
    "Symfony's cache" => cache(),
    "Symfony's lock" => lock(),
    "Symfony's rate limiter" => limiter(),
];
$results = array_fill_keys(array_keys($cases), []);

function run_phase(array $cases, array &$results, bool $second): void
{
    foreach ($cases as $name => $case) {
        try {
            for ($second && $case->next(); $case->valid() && $case->current() !== BETWEEN; $case->next()) {
                $results[$name][] = json_encode($case->current());
            }
        } catch (Throwable $error) {
            $results[$name][] = 'error: ' . $error->getMessage();
        }
    }
}

ini_set('display_errors', 'stderr');
run_phase($cases, $results, false);
exec(getenv('BETWEEN'), result_code: $status);
if ($status !== 0) {
    exit($status);
}
run_phase($cases, $results, true);
foreach ($results as $name => $found) {
    echo "$name: ", implode(' ', $found), "\n";
}
