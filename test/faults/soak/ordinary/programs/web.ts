/** Two copies of the service in examples/stores, and visitors that alternate between them. */
import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Namespace } from 'quorate-kv';

import { check, done, failed, Program, send } from './program.ts';

type App = RequestListener & {
  use(onError: (error: unknown, request: unknown, response: ServerResponse, next: unknown) => void): void;
};

const OPTIONS = { secret: 'soak', limit: 5, windowMs: 5_000, sessionMs: 60_000 };
const VISITS = 6;
const PAUSE_MS = 400;

// The example has its own dependencies, so the type check must not follow this import.
const example: { createApp(db: Namespace, options: typeof OPTIONS): App } = await import(
  new URL('../../../../../examples/stores/app.mjs', import.meta.url).href
);
const program = new Program();
/** express-session answers 200 even if it could not save the session. */
let storeFailures = 0;
let limitedRequests = 0;
/** When the last requests that passed the rate limit were sent. */
const passedAtMs: number[] = [];

await using first = await serve();
await using second = await serve();
await Promise.all([
  program.repeat(0, visit),
  program.repeat(0, visit),
  program.repeat(PAUSE_MS, callLimited),
]);

async function serve() {
  const db = await program.connect();
  const app = example.createApp(db.namespace('web/'), OPTIONS);
  app.use((error, _request, response, _next) => {
    storeFailures += 1;
    failed(error);
    if (!response.headersSent) response.writeHead(503).end();
  });
  const server = createServer(app).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  return {
    url: `http://127.0.0.1:${typeof address === 'object' ? address?.port : address}`,
    async [Symbol.asyncDispose]() {
      server.close();
      await db.close();
    },
  };
}

/** Returns null if the connection fails, as when the service closes an idle one at that moment. */
async function request(turn: number, route: string, init: RequestInit = {}) {
  try {
    const response = await fetch(`${(turn % 2 === 0 ? first : second).url}${route}`, init);
    const cookie = response.headers.get('set-cookie')?.split(';')[0];
    return { status: response.status, cookie, text: await response.text() };
  } catch {
    send({ type: 'error', code: 'HTTP' });
    return null;
  }
}

/** Half of the visitors log out. The sessions of the others expire. */
async function visit(): Promise<void> {
  const failuresBefore = storeFailures;
  const expiresAtMs = performance.now() + OPTIONS.sessionMs;
  const headers = { cookie: '' };
  for (let count = 1; count <= VISITS; count += 1) {
    const response = await request(count, '/visits', { headers });
    await sleep(PAUSE_MS);
    if (response === null || storeFailures > failuresBefore || performance.now() > expiresAtMs) return;
    check(response.text === String(count), `visit ${count} of a session was counted as ${response.text}`);
    headers.cookie = response.cookie ?? headers.cookie;
    done('visits with a session');
  }
  await request(0, '/cached', { headers });
  if (Math.random() < 0.5) await request(1, '/logout', { headers, method: 'POST' });
}

async function callLimited(): Promise<void> {
  const sentAtMs = performance.now();
  limitedRequests += 1;
  if ((await request(limitedRequests, '/limited'))?.status !== 200) return;
  done('requests within the rate limit');
  // More than twice the limit takes three windows, and so the whole of the middle one.
  if (passedAtMs.push(sentAtMs) <= 2 * OPTIONS.limit) return;
  const spanMs = performance.now() - (passedAtMs.shift() ?? 0);
  check(spanMs >= OPTIONS.windowMs, `over twice the rate limit passed in ${Math.round(spanMs)} ms`);
}
