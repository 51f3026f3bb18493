/**
 * Generated rules and requests, through the SDK, HTTP and etcd's gRPC API. Each protocol uses another node,
 * so the requests also show that a change of the rules counts on all nodes as soon as it is acknowledged.
 * @module-tag long
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { Db } from '../../src/client/index.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { AUTHENTICATE, DELETE, PUT, RANGE, RANGE_STREAM, TXN } from '../support/etcd/methods.ts';
import { bytes, keys, ops, put } from './support/requests.ts';

const LETTERS = ['a', 'b', 'c'];
const next = (letter: string): string => String.fromCharCode(letter.charCodeAt(0) + 1);

/**
 * The keys of a rule, with the sample keys that they cover. `ax` stands for all longer keys that begin with
 * `a`.
 */
const PATTERNS = LETTERS.flatMap((letter) => [
  { text: letter, covers: [letter] },
  { text: `${letter}*`, covers: [letter, `${letter}x`] },
  { text: `"${letter}".."${next(letter)}x"`, covers: [letter, `${letter}x`, next(letter)] },
]);
const grant = fc.record({
  permission: fc.constantFrom('read', 'write', 'readwrite'),
  keys: fc.constantFrom(...PATTERNS),
});

interface Clients {
  readonly sdk: Db;
  readonly http: (method: string, target: string) => Promise<void>;
  readonly grpc: EtcdConnection;
  readonly login: { readonly token: string };
}

interface RequestKind {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /** The request in each protocol that has it. */
  readonly sends: readonly (() => Promise<unknown>)[];
}

function requestsFor(
  key: string,
  { sdk, http, grpc, login }: Clients,
): Readonly<Record<string, RequestKind>> {
  const prefix = [key, `${key}x`];
  const end = next(key);
  const nested = { success: [{ request_txn: { failure: [ops.put(key)] } }], compare: [{ key: bytes(end) }] };
  return {
    get: {
      reads: [key],
      writes: [],
      sends: [
        () => sdk.get(key),
        () => http('GET', key),
        () => grpc.call(RANGE, keys(key), login),
        () => grpc.call(RANGE_STREAM, keys(key), login),
      ],
    },
    scan: {
      reads: prefix,
      writes: [],
      sends: [
        () => sdk.count({ prefix: key }),
        () => grpc.call(RANGE_STREAM, keys(key, end), login),
        () => http('GET', `?prefix=${key}`),
        () => grpc.call(RANGE, keys(key, end), login),
      ],
    },
    put: {
      reads: [],
      writes: [key],
      sends: [() => sdk.put(key, '1'), () => http('PUT', key), () => grpc.call(PUT, put(key, '1'), login)],
    },
    revealingPut: {
      reads: [key],
      writes: [key],
      sends: [
        () => sdk.put(key, '1', { ifPresent: true }),
        () => http('PUT', `${key}?ifPresent`),
        () => grpc.call(PUT, put(key, '1', { prev_kv: true }), login),
      ],
    },
    deleteRange: {
      reads: [],
      writes: prefix,
      sends: [
        () => sdk.delete({ prefix: key }),
        () => grpc.call(DELETE, { key: bytes(key), range_end: bytes(end) }, login),
      ],
    },
    nestedTxn: { reads: [end], writes: [key], sends: [() => grpc.call(TXN, nested, login)] },
  };
}

async function isAllowed(send: () => Promise<unknown>): Promise<boolean> {
  try {
    await send();
    return true;
  } catch (error) {
    if (/do not allow|permission denied|HTTP 403/u.test(String(error))) return false;
    if (String(error).includes('condition failed')) return true;
    throw error;
  }
}

test('every protocol allows exactly the requests that the rules allow', async () => {
  await using cluster = await startCluster();
  const [forSdk, forHttp, forGrpc] = cluster.nodes;
  if (forSdk === undefined || forHttp === undefined || forGrpc === undefined) {
    expect.unreachable('there are three nodes');
  }
  const access = async (input: string, ...words: readonly string[]): Promise<void> => {
    const line = ['access', ...words, '--endpoints', cluster.endpoints, '--user', 'root:secret'];
    expect(await quorate(line, { input })).toMatchObject({ code: 0 });
  };
  for (const user of ['root', 'app']) await access('secret', 'password', user);
  await access('user app', 'apply', '-');
  await using sdk = await cluster.connect({
    only: [forSdk],
    discover: false,
    sessions: false,
    user: 'app',
    password: 'secret',
  });
  using grpc = new EtcdConnection(forGrpc.client);
  const { token } = await grpc.call(AUTHENTICATE, { name: 'app', password: 'secret' });
  const http = async (method: string, target: string): Promise<void> => {
    const response = await fetch(`http://${forHttp.client}/v1/kv/${target}`, {
      method,
      headers: { authorization: token },
    });
    await response.arrayBuffer();
    if (![200, 404, 412].includes(response.status)) throw new Error(`HTTP ${response.status}`);
  };

  const outcomes = new Set<string>();
  const property = fc.property(fc.array(grant, { minLength: 1, maxLength: 4 }), async (grants) => {
    await access(
      `user app ${grants.map(({ permission, keys: { text } }) => `${permission} ${text}`).join(' ')}`,
      'apply',
      '-',
    );
    const has = (permission: string) => (key: string) =>
      grants.some((each) => each.permission.includes(permission) && each.keys.covers.includes(key));
    for (const key of LETTERS) {
      for (const [kind, { reads, writes, sends }] of Object.entries(
        requestsFor(key, { sdk, http, grpc, login: { token } }),
      )) {
        const expected = reads.every(has('read')) && writes.every(has('write'));
        expect(await Promise.all(sends.map(isAllowed)), `${kind} ${key}`).toEqual(sends.map(() => expected));
        outcomes.add(`${kind} ${expected}`);
      }
    }
  });
  await fc.assert(property, { numRuns: 20, seed: 1, endOnFailure: true });
  expect(outcomes.size, 'each kind of request was allowed and rejected').toBe(12);
});
