import { once } from 'node:events';
import { promisify } from 'node:util';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { connect, json } from 'quorate-kv';
import { RateLimitStore } from 'quorate-kv/express-rate-limit';
import { SessionStore } from 'quorate-kv/express-session';
import { startTestCluster } from 'quorate-kv/testing';
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';

import { createApp } from './app.mjs';

vi.setConfig({ testTimeout: 30_000 });
const cluster = await startTestCluster({ nodes: 3 });
const db = await connect(cluster.url);

beforeEach(async () => {
  await cluster.heal();
  await db.delete({ all: true });
});

afterAll(async () => {
  await db.close();
  await cluster.close();
});

/**
 * Starts a copy of the service with a client of its own, and returns its address.
 * @param {Omit<Parameters<typeof createApp>[1], 'secret'>} [options]
 */
async function startCopy(options) {
  const own = await connect(cluster.url);
  onTestFinished(() => own.close());
  return await serve(createApp(own, { secret: 'test', ...options }));
}

/**
 * Serves an application until the test ends, and returns its address.
 * @param {import('express').Express} app
 */
async function serve(app) {
  const server = app.listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = server.address();
  return `http://127.0.0.1:${typeof address === 'object' ? address?.port : address}`;
}

/**
 * Makes a first visit, and returns the options of `fetch` for further requests of its session.
 * @param {string} url
 */
async function firstVisit(url) {
  const response = await fetch(`${url}/visits`);
  expect(await response.json()).toBe(1);
  return { headers: { cookie: response.headers.get('set-cookie')?.split(';')[0] ?? '' } };
}

/** @param {string} url @param {RequestInit} [options] */
async function get(url, options) {
  return await (await fetch(url, options)).json();
}

/**
 * Resolves when a key under the prefix was deleted after the revision.
 * @param {string} prefix
 * @param {number} revision
 */
async function deletion(prefix, revision) {
  for await (const _ of db.watch({ prefix }, { filter: 'deletes', from: revision + 1 })) return;
}

test('a session continues on another copy and after the loss of the leader, until the logout', async () => {
  const one = await startCopy();
  const other = await startCopy();
  const visitor = await firstVisit(one);
  await cluster.killLeader();
  expect(await get(`${other}/visits`, visitor)).toBe(2);
  await (await fetch(`${one}/logout`, { method: 'POST', ...visitor })).text();
  expect(await get(`${other}/visits`, visitor)).toBe(1);
});

test('requests fail during an outage, and all three stores work after it', async () => {
  const url = await startCopy();
  const visitor = await firstVisit(url);
  for (const node of cluster.nodes) await cluster.kill(node);
  const failed = await Promise.all([fetch(`${url}/visits`, visitor), fetch(`${url}/limited`)]);
  expect(failed.map(({ status }) => status)).toEqual([500, 500]);
  await cluster.heal();
  expect(await get(`${url}/visits`, visitor)).toBe(2);
  expect(await get(`${url}/limited`)).toBe('passed');
  expect(await get(`${url}/cached`)).toBe(await get(`${url}/cached`));
});

test('a session expires with its cookie', async () => {
  const url = await startCopy({ sessionMs: 200 });
  const visitor = await firstVisit(url);
  const store = new SessionStore(db);
  await expect.poll(() => store.length(), { timeout: 10_000 }).toBe(0);
  expect(await get(`${url}/visits`, visitor)).toBe(1);
});

test('a request that does not change its session extends it', async () => {
  const url = await startCopy();
  const visitor = await firstVisit(url);
  const [key = ''] = /(?<=s%3A)[^.]+/u.exec(visitor.headers.cookie) ?? [];
  await db.touch(`sessions/${key}`, { ttlMs: 30_000 });
  await get(`${url}/cached`, visitor);
  expect((await db.get(`sessions/${key}`))?.remainingMs).toBeGreaterThan(30_000);
  expect(await get(`${url}/visits`, visitor)).toBe(2);
});

test('the store counts and clears sessions, and no other keys', async () => {
  const url = await startCopy();
  await Promise.all([firstVisit(url), firstVisit(url), db.put('other', 'x')]);
  const store = new SessionStore(db);
  expect(await promisify(store.length.bind(store))()).toBe(2);
  await promisify(store.clear.bind(store))();
  expect(await db.count({ prefix: '' })).toBe(1);
});

/** @param {number} maxAge */
function sessionWith(maxAge) {
  return { cookie: { originalMaxAge: maxAge, expires: new Date(Date.now() + maxAge) } };
}

test('saving a session with an expired cookie deletes it, and a touch does not restore it', async () => {
  const store = new SessionStore(db);
  const set = promisify(store.set.bind(store));
  await set('ada', sessionWith(60_000));
  await set('ada', sessionWith(-1));
  await promisify(store.touch.bind(store))('ada', sessionWith(60_000));
  expect(await db.get('sessions/ada')).toBeUndefined();
});

test('a cookie may last longer than the longest TTL', async () => {
  const url = await startCopy({ sessionMs: 100 * 365 * 24 * 3_600_000 });
  expect(await get(`${url}/visits`, await firstVisit(url))).toBe(2);
});

test('a session whose cookie does not expire gets ttlMs, under the given prefix, whatever the codec', async () => {
  // Only JavaScript can pass a namespace with this codec.
  const store = new SessionStore(Object(db.withCodec(json())), { prefix: 'logins/', ttlMs: 50_000 });
  const data = { cookie: { originalMaxAge: null } };
  await promisify(store.set.bind(store))('ada', data);
  expect(await promisify(store.get.bind(store))('ada')).toEqual(data);
  expect((await db.get('logins/ada'))?.remainingMs).toBeLessThanOrEqual(50_000 + 10 * 60_000);
});

test('all copies together let as many requests pass as the limit says', async () => {
  const copies = [await startCopy({ windowMs: 60_000 }), await startCopy({ windowMs: 60_000 })];
  const requests = copies.flatMap((url) => Array.from({ length: 10 }, () => fetch(`${url}/limited`)));
  const responses = await Promise.all(requests);
  expect(responses.filter(({ status }) => status === 200)).toHaveLength(5);
  const rejected = responses.filter(({ status }) => status === 429);
  expect(rejected).toHaveLength(15);
  expect(Number(rejected[0]?.headers.get('retry-after'))).toBeGreaterThan(30);
});

test('the next window lets requests pass again', async () => {
  const url = await startCopy({ limit: 1, windowMs: 200 });
  const { revision } = await db.getWithMetadata('any');
  expect(await get(`${url}/limited`)).toBe('passed');
  await deletion('limits/', revision);
  expect(await get(`${url}/limited`)).toBe('passed');
});

test('a request that is taken back never makes a counter negative', async () => {
  const store = new RateLimitStore(db);
  await store.decrement('ada');
  expect(await store.get('ada')).toBeUndefined();
  await store.increment('ada');
  await store.decrement('ada');
  await store.decrement('ada');
  expect((await store.get('ada'))?.totalHits).toBe(0);
});

test('a key generator may return a number', async () => {
  const limiter = rateLimit({
    store: new RateLimitStore(db),
    limit: 1,
    keyGenerator: () => JSON.parse('17'),
  });
  const url = await serve(express().use(limiter, (_, response) => void response.end()));
  expect([(await fetch(url)).status, (await fetch(url)).status]).toEqual([200, 429]);
});

test('a request that cannot be taken back stays counted, without an unhandled rejection', async () => {
  const own = await connect(cluster.url);
  const store = new RateLimitStore(own);
  const decrement = vi.spyOn(store, 'decrement');
  const limiter = rateLimit({ store, skipSuccessfulRequests: true, keyGenerator: () => 'ada' });
  const app = express().use(limiter, async (_, response) => {
    await own.close();
    response.end();
  });
  await fetch(await serve(app));
  await vi.waitFor(() => expect(decrement).toHaveResolved());
  expect((await db.get(`${store.prefix}ada`))?.text()).toBe('1');
});
