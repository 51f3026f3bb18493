import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';

import type { KvRecord } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../../src/kv/contract/principal.ts';
import type { ResponseBody } from '../../../../src/server/protocols/http/bodies.ts';
import { recordsBody, valueBody } from '../../../../src/server/protocols/http/record-bodies.ts';
import { sendBody } from '../../../../src/server/protocols/http/responses.ts';
import { httpBodies } from '../../../support/http-bodies.ts';

const MIB = 1024 * 1024;
const PRINCIPAL: Principal = 'address:127.0.0.1';
const PIECE = new Uint8Array(64 * 1024);

type Response = (response: ServerResponse) => void;

let answer: Response = () => {};
const server = createServer((_request, response) => answer(response));
let port = 0;

beforeAll(async () => {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  port = typeof address === 'object' && address !== null ? address.port : 0;
});

afterAll(() => {
  server.closeAllConnections();
  server.close();
});

async function asked(as: Response): Promise<IncomingMessage> {
  answer = as;
  const [response] = await once(get({ port, agent: false }), 'response');
  return response;
}

function record(key: Uint8Array, value: Uint8Array): KvRecord {
  return { key, value, createRevision: 1, modRevision: 2, version: 3, lease: 0n };
}

/** Counts the parts that were generated. */
class CountedBody implements ResponseBody {
  readonly bytes = 64 * MIB;
  made = 0;

  get pieces(): Iterable<Uint8Array> {
    return this.#pieces();
  }

  *#pieces(): Generator<Uint8Array> {
    for (let at = 0; at < this.bytes; at += PIECE.length) {
      this.made += PIECE.length;
      yield PIECE;
    }
  }
}

test('if a client does not read, only as much of its body is generated as the system buffers', async () => {
  const node = { bodies: httpBodies(), principal: PRINCIPAL };
  const body = new CountedBody();
  const response = await asked((to) => sendBody(to, 'application/octet-stream', body, node));
  let before = -1;
  // If nothing was generated for many turns, the buffers of the system are full.
  for (let still = 0; still < 1_000; still += 1) {
    if (body.made !== before) still = 0;
    before = body.made;
    await turn();
  }
  expect(body.made).toBeLessThan(body.bytes / 2);
  expect((await buffer(response)).length).toBe(body.bytes);
});

test('above the memory limit, the client that stopped reading first is disconnected, and others get everything', async () => {
  const node = { bodies: httpBodies(80 * MIB), principal: PRINCIPAL };
  const responses: ServerResponse[] = [];
  const send = (to: ServerResponse): void => {
    responses.push(to);
    sendBody(to, 'application/octet-stream', new CountedBody(), node);
  };
  await asked(send);
  const reads = await asked(send);
  expect((await buffer(reads)).length).toBe(64 * MIB);
  expect(responses.map(({ writableFinished }) => writableFinished)).toEqual([false, true]);
});

test('large values have the same form in JSON as small ones', async () => {
  const fills = ['\u0001', 'a😀é"\\\n', Uint8Array.of(0xff)];
  const values = [...fills.map((fill) => Buffer.alloc(100_000, fill)), Buffer.from('small')];
  const records = values.map((value, place) => record(Buffer.of(0x61 + place), value));
  const body = recordsBody({ count: 4 }, records);
  const response = await asked((to) =>
    sendBody(to, 'application/json', body, { bodies: httpBodies(), principal: PRINCIPAL }),
  );
  const told = JSON.parse(await text(response));
  expect(told.count).toBe(4);
  expect(told.records).toEqual(
    values.map((value, place) => ({
      key: 'abcd'[place],
      value: place === 2 ? { b64: value.toString('base64') } : value.toString('utf8'),
      createRevision: 1,
      modRevision: 2,
      version: 3,
      lease: '0',
    })),
  );
});

test('a large value is sent without a copy', async () => {
  const value = Buffer.alloc(MIB + 1, 'quorate');
  const response = await asked((to) =>
    sendBody(to, 'text/plain', valueBody(value), { bodies: httpBodies(), principal: PRINCIPAL }),
  );
  expect((await buffer(response)).equals(value)).toBe(true);
});

test('principals take turns, however many responses one of them has requested', async () => {
  const bodies = httpBodies();
  const made: Principal[] = [];
  function* pieces(principal: Principal): Generator<Uint8Array> {
    for (let count = 0; count < 10; count += 1) {
      made.push(principal);
      yield Buffer.of(count);
    }
  }
  const requests: ServerResponse[] = [];
  answer = (to) => void requests.push(to);
  const responses = Array.from({ length: 6 }, () => once(get({ port, agent: false }), 'response'));
  while (requests.length < responses.length) await turn();
  for (const [place, to] of requests.entries()) {
    const principal = place === 5 ? 'user:modest' : 'user:greedy';
    sendBody(to, 'text/plain', { bytes: MIB, pieces: pieces(principal) }, { bodies, principal });
  }
  await Promise.all(responses.map(async (each) => text((await each)[0])));
  expect(made).toHaveLength(60);
  // The modest principal gets every second part, so its last part is not near the end of the sixty.
  expect(made.lastIndexOf('user:modest')).toBeLessThan(30);
});
