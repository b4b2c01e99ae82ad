// Compatibility tests for Node.js libraries, started by run.sh.
// Each case yields its results, and yields BETWEEN at the point where the leader should be killed.
const { execSync } = require('node:child_process');
const { once } = require('node:events');
const { createCache } = require('cache-manager');
const { RedisStore: SessionStore } = require('connect-redis');
const express = require('express');
const { rateLimit } = require('express-rate-limit');
const session = require('express-session');
const IoRedis = require('ioredis');
const { createKeyv } = require('@keyv/redis');
const { RedisStore: LimitStore } = require('rate-limit-redis');
const { RateLimiterRedis } = require('rate-limiter-flexible');
const { createClient } = require('redis');
const Redlock = require('redlock');

const url = `redis://127.0.0.1:${process.argv[2]}`;
const BETWEEN = Symbol();
const NAMES = ['ann', 'bob', 'cy', 'di'];

async function serve(middleware, handler) {
  const server = express().use(middleware).use(handler).use((error, request, response, next) => {
    response.status(500).send(error.message);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  let cookie = '';
  return async (path) => {
    const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: { cookie, connection: 'close' } });
    cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie;
    if (response.status === 500) throw new Error(await response.text());
    return `${response.status} ${await response.text()}`;
  };
}

const cases = {
  async *keyv() {
    const keyv = createKeyv(url, { namespace: 'keyv' });
    yield [await keyv.set('a', { x: 1 }), await keyv.set('brief', 1, 1000), await keyv.get('a')];
    yield BETWEEN;
    yield [await keyv.get(['a', 'brief']), await keyv.has('a'), await keyv.delete('a'), await keyv.set('b', 1)];
    yield [await keyv.clear(), await keyv.get('b')];
  },
  async *'keyv, setMany'() {
    const keyv = createKeyv(url, { namespace: 'many' });
    yield await keyv.setMany(NAMES.map((key) => ({ key, value: key })));
    yield BETWEEN;
    yield [await keyv.getMany(NAMES), await keyv.hasMany(NAMES), await keyv.deleteMany(NAMES), await keyv.get('ann')];
  },
  async *'cache-manager'() {
    const cache = createCache({ stores: [createKeyv(url, { namespace: 'manager' })] });
    let calls = 0;
    const wrapped = () => cache.wrap('wrapped', () => ++calls, 600_000);
    yield [await cache.set('a', 'one'), await cache.set('brief', 1, 1000), await wrapped()];
    yield BETWEEN;
    yield [await cache.get('a'), await cache.get('brief'), await wrapped(), await cache.del('a'), await cache.get('a')];
  },
  async *'cache-manager, mset'() {
    const cache = createCache({ stores: [createKeyv(url, { namespace: 'mset' })] });
    yield await cache.mset(NAMES.map((key) => ({ key, value: key })));
    yield BETWEEN;
    yield await cache.mget(NAMES);
  },
  async *'keyv, setMany with a tag'() {
    const keyv = createKeyv(url, { namespace: '{site}' });
    yield await keyv.setMany(NAMES.map((key) => ({ key, value: key })));
    yield BETWEEN;
    yield await keyv.getMany(NAMES);
  },
  async *'connect-redis'() {
    const store = new SessionStore({ client: await createClient({ url }).connect() });
    const get = await serve(session({ store, resave: false, saveUninitialized: false, secret: 'example' }), (request, response) => {
      if (request.path === '/out') return request.session.destroy(() => response.send('out'));
      if (request.path === '/count') request.session.views = (request.session.views ?? 0) + 1;
      return response.send(`${request.session.views}`);
    });
    yield [await get('/count'), await get('/count'), await get('/')];
    yield BETWEEN;
    yield [await get('/count'), await store.length(), await get('/out'), await get('/count')];
  },
  async *'node-redis, multi with a tag'() {
    const client = await createClient({ url }).connect();
    const count = () => client.multi().incr('{n}:hits').expire('{n}:hits', 600, 'NX').get('{n}:none').exec();
    yield await count();
    yield BETWEEN;
    yield await count();
  },
  async *'ioredis, multi with a tag'() {
    const client = new IoRedis(url);
    const count = () => client.multi().incr('{io}:hits').expire('{io}:hits', 600, 'NX').get('{io}:none').exec();
    yield await count();
    yield BETWEEN;
    yield await count();
  },
  async *redlock() {
    const redlock = new Redlock([new IoRedis(url)], { retryCount: 0 });
    const lock = await redlock.lock('redlock', 60_000);
    yield 'locked';
    yield BETWEEN;
    await lock.unlock();
    yield (await redlock.lock('redlock', 60_000)).resource;
  },
  async *'rate-limiter-flexible'() {
    const limiter = new RateLimiterRedis({ storeClient: new IoRedis(url), points: 3, duration: 600 });
    const hit = () => limiter.consume('ann').then(() => true, (rejection) => (rejection instanceof Error ? Promise.reject(rejection) : false));
    yield [await hit(), await hit()];
    yield BETWEEN;
    yield [await hit(), await hit()];
  },
  async *'rate-limit-redis'() {
    const client = await createClient({ url }).connect();
    const store = new LimitStore({ sendCommand: (...args) => client.sendCommand(args) });
    const get = await serve(rateLimit({ windowMs: 600_000, limit: 3, store }), (request, response) => response.send('ok'));
    yield [await get('/'), await get('/')];
    yield BETWEEN;
    yield [await get('/'), await get('/')];
  },
};

const runs = Object.entries(cases).map(([name, steps]) => ({ name, steps: steps(), results: [] }));

async function runPhase() {
  for (const { steps, results } of runs) {
    try {
      for (let step = await steps.next(); !step.done && step.value !== BETWEEN; step = await steps.next()) {
        results.push(JSON.stringify(step.value));
      }
    } catch (error) {
      results.push(`error: ${error.message}`);
    }
  }
}

runPhase().then(() => execSync(process.env.BETWEEN)).then(runPhase).then(() => {
  process.stdout.write(runs.map(({ name, results }) => `${name}: ${results.join(' ')}\n`).join(''), () => process.exit());
});
