/** The arguments of the stores. test/package/stores.test.ts runs them with their libraries. */
import { describe, expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { RateLimitStore } from '../../../src/client/stores/express-rate-limit/index.ts';
import { SessionStore } from '../../../src/client/stores/express-session/index.ts';
import { KeyvStore } from '../../../src/client/stores/keyv/index.ts';

const UNUSED_URL = 'quorate://127.0.0.1:1';

function invalid(text: string): unknown {
  return expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(text) });
}

describe.for([SessionStore, RateLimitStore, KeyvStore])('$name', (Store) => {
  test('rejects a first argument that is not a client', async () => {
    await using db = await connect(UNUSED_URL, { lazy: true });
    for (const given of [undefined, UNUSED_URL, { client: db }, Promise.resolve(db)]) {
      expect(() => Reflect.construct(Store, [given])).toThrow(invalid('must be a client or a namespace'));
    }
  });

  test('rejects unknown and invalid options', async () => {
    await using db = await connect(UNUSED_URL, { lazy: true });
    expect(() => Reflect.construct(Store, [db, { ttl: 60 }])).toThrow(invalid('unknown field "ttl"'));
    expect(() => Reflect.construct(Store, [db, 'app/'])).toThrow(invalid('must be an object'));
    expect(() => Reflect.construct(Store, [db, { prefix: 1 }])).toThrow(invalid('must be a string'));
    expect(() => Reflect.construct(Store, [db, { ttlMs: 0 }])).toThrow(invalid('ttlMs'));
  });
});
