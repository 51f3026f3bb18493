import express from 'express';
import { rateLimit } from 'express-rate-limit';
import session from 'express-session';
import { Keyv } from 'keyv';
import { RateLimitStore } from 'quorate-kv/express-rate-limit';
import { SessionStore } from 'quorate-kv/express-session';
import { KeyvStore } from 'quorate-kv/keyv';

/**
 * Returns a service whose copies share their sessions, their rate limit and a cache.
 * @param {import('quorate-kv').Namespace} db
 * @param {{ secret: string, limit?: number, windowMs?: number, sessionMs?: number }} options
 */
export function createApp(db, { secret, limit = 5, windowMs = 10_000, sessionMs = 60_000 }) {
  const cache = new Keyv({ store: new KeyvStore(db), ttl: 5_000 });
  const app = express();
  app.use(
    session({
      store: new SessionStore(db),
      secret,
      resave: false,
      saveUninitialized: false,
      cookie: { maxAge: sessionMs },
    }),
  );
  app.get('/visits', (request, response) => {
    /** @type {typeof request.session & { visits?: number }} */
    const state = request.session;
    state.visits = (state.visits ?? 0) + 1;
    response.json(state.visits);
  });
  app.post('/logout', (request, response, next) => {
    request.session.destroy((error) => (error ? next(error) : response.end()));
  });
  // Limiters with the same prefix, window and limit share their counters.
  const limits = new RateLimitStore(db, { prefix: 'limits/' });
  app.get('/limited', rateLimit({ store: limits, limit, windowMs }), (_, response) => {
    response.json('passed');
  });
  app.get('/cached', async (_, response) => {
    let time = await cache.get('time');
    if (time === undefined) {
      time = new Date().toISOString();
      await cache.set('time', time);
    }
    response.json(time);
  });
  return app;
}
