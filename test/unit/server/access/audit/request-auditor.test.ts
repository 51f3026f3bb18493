/** Requests go through the real loop of a node that leads alone. */
import { describe, expect, it } from 'vitest';

import { KeyRangeSet } from '../../../../../src/kv/access/key-ranges.ts';
import type { Operation, TxnStep } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientPrincipal } from '../../../../../src/kv/contract/principal.ts';
import { parseKeyRange } from '../../../../../src/server/config/key-patterns.ts';
import type { AuditRecord } from '../../../../../src/server/host/audit.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { between, bytes, compact, put } from '../../../kv/store.ts';
import { LoopFixture, write } from '../../loop/loop-fixture.ts';

const RULES = 'user ops all\nuser app readwrite builds/*';
const OPS = { principal: 'user:ops', address: '10.0.0.7' };
const APP = { principal: 'user:app', address: '10.0.0.8' };
const HELLO: ClientMessage = {
  type: 'hello',
  minProtocol: 1,
  maxProtocol: 1,
  client: 'test',
  clusterId: null,
};

const rangeOf = (text: string) => parseKeyRange(text) ?? expect.unreachable(`${text} is no key`);

/** One client for each of the two principals. */
class Node {
  readonly fixture: LoopFixture;
  #id = 0;

  constructor(audited: readonly string[] = []) {
    const auditedWrites =
      audited.length === 0 ? {} : { auditedWrites: new KeyRangeSet(audited.map(rangeOf)) };
    this.fixture = new LoopFixture(['n1'], auditedWrites);
    this.fixture.settle(600);
    this.fixture.setRules(RULES, 600);
    this.#connect(2, 'user:ops', OPS.address);
    this.#connect(3, 'user:app', APP.address);
  }

  #connect(connection: number, principal: ClientPrincipal, address: string): void {
    this.fixture.loop.step({ type: 'clientOpened', connection, principal, address }, 600);
    this.fixture.receiveFromClient(HELLO, 600, connection);
  }

  say(by: typeof OPS, message: ClientMessage): void {
    this.fixture.receiveFromClient(message, 600, by === OPS ? 2 : 3);
  }

  /** Returns what was recorded for the write. */
  do(by: typeof OPS, operation: Operation): readonly AuditRecord[] {
    const before = this.fixture.audited.length;
    this.say(by, write((this.#id += 1), operation));
    // A large transaction is applied in several turns.
    for (let turns = 0; turns < 100; turns += 1) this.fixture.settle(600);
    return this.fixture.audited.slice(before);
  }
}

describe('in the audit log, administrative actions', () => {
  it('are recorded with principal, address, outcome and revision', () => {
    const node = new Node();
    node.do(APP, put('builds/1', 'x'));
    expect(node.do(OPS, compact(2))).toEqual([
      { audit: 'admin', ...OPS, operation: 'compact', target: 'revision 2', outcome: 'applied', revision: 2 },
    ]);
    expect(node.do(OPS, compact(9))).toMatchObject([{ outcome: 'not-applied', code: 'FUTURE_REVISION' }]);
  });

  it('include setting a fence and revoking a lease of another principal, but not revoking an own lease', () => {
    const node = new Node();
    const waitQueue = bytes('~lock/x#');
    const fence = node.do(OPS, { type: 'fenceSet', prefix: bytes('k/'), waitQueue });
    expect(fence).toMatchObject([{ audit: 'admin', operation: 'fenceSet', keys: ['k/*'] }]);
    for (const id of [1n, 2n]) node.do(APP, { type: 'leaseGrant', id, ttlMs: 10_000 });
    expect(node.do(APP, { type: 'leaseRevoke', id: 1n })).toEqual([]);
    expect(node.do(OPS, { type: 'leaseRevoke', id: 2n })).toMatchObject([
      { audit: 'admin', operation: 'leaseRevoke', target: 'lease 2 of user:app', outcome: 'applied' },
    ]);
    expect(node.do(APP, { type: 'leaseRevoke', id: 3n })).toEqual([]);
  });

  it('do not include a cancelled lease revocation by a principal without the permission `all`', () => {
    const node = new Node();
    node.say(APP, write(1, { type: 'leaseRevoke', id: 3n }));
    node.fixture.loop.turn(600);
    node.say(APP, { type: 'cancel', id: 1 });
    node.fixture.settle(600);
    expect(node.fixture.audited).toEqual([]);
  });

  it('are recorded as unknown if the client disconnects before the response', () => {
    const node = new Node();
    node.say(OPS, write(1, compact(1)));
    node.fixture.loop.turn(600);
    node.fixture.loop.step({ type: 'clientClosed', connection: 2 }, 600);
    node.fixture.settle(600);
    expect(node.fixture.audited).toMatchObject([{ ...OPS, operation: 'compact', outcome: 'unknown' }]);
  });
});

describe('writes without a response', () => {
  it('are recorded once, as unknown, if the node stops or restarts from a snapshot', () => {
    const node = new Node();
    node.say(OPS, write(1, compact(1)));
    node.fixture.loop.turn(600);
    for (let count = 0; count < 2; count += 1) node.fixture.loop.onHalted();
    expect(node.fixture.audited).toEqual([
      { audit: 'admin', ...OPS, operation: 'compact', target: 'revision 1', outcome: 'unknown' },
    ]);
  });
});

describe('rejections', () => {
  it('are recorded with the keys that the principal must not use', () => {
    const node = new Node();
    const rejected = { audit: 'rejected', ...APP, outcome: 'not-applied', code: 'PERMISSION_DENIED' };
    expect(node.do(APP, put('config/db', 'secret'))).toEqual([
      { ...rejected, operation: 'put', keys: ['config/db'] },
    ]);
    expect(node.do(APP, compact(1))).toEqual([{ ...rejected, operation: 'compact' }]);
    const at = { timeoutMs: 1_000, level: 'local', minRevision: 0 } as const;
    node.say(APP, { type: 'read', id: 90, ...at, query: { type: 'get', keys: [bytes('config/db')] } });
    const range = between('config/', 'config0');
    const told = { from: 1, filter: 'all', previous: false, progressMs: 0, creditBytes: 1 } as const;
    node.fixture.settle(600);
    node.say(APP, { type: 'watch', id: 91, range, ...told });
    expect(node.fixture.audited.slice(2)).toEqual([
      { ...rejected, operation: 'get', keys: ['config/db'] },
      { ...rejected, operation: 'watch', keys: ['config/*'] },
    ]);
  });

  it('are recorded when a principal tries to revoke the lease of another principal and gets LEASE_NOT_FOUND', () => {
    const node = new Node();
    node.do(OPS, { type: 'leaseGrant', id: 1n, ttlMs: 10_000 });
    expect(node.do(APP, { type: 'leaseRevoke', id: 1n })).toMatchObject([
      { audit: 'rejected', ...APP, target: 'lease 1 of user:ops', code: 'LEASE_NOT_FOUND' },
    ]);
  });

  it('do not include the allowed revocation of a shared lease, which is a write', () => {
    const node = new Node();
    node.do(OPS, { type: 'leaseGrant', id: 1n, ttlMs: 10_000, shared: true });
    expect(node.do(APP, { type: 'leaseRevoke', id: 1n })).toMatchObject([
      { audit: 'write', ...APP, target: 'lease 1 of user:ops', outcome: 'applied' },
    ]);
  });
});

describe('sessions', () => {
  it('cannot be closed by another principal, and the attempt is recorded', () => {
    const node = new Node();
    node.do(APP, { type: 'sessionOpen', ttlMs: 10_000 });
    const [session] = node.fixture.toClient.flatMap((message) =>
      message.type === 'writeResponse' && message.response.type === 'sessionOpen'
        ? [message.response.session]
        : [],
    );
    if (session === undefined) expect.unreachable('it was opened');
    expect(node.do(OPS, { type: 'sessionClose', id: session })).toMatchObject([
      { audit: 'rejected', ...OPS, operation: 'sessionClose', code: 'SESSION_NOT_OWNED' },
    ]);
  });
});

describe('writes', () => {
  it('are not recorded by default', () => {
    expect(new Node().do(APP, put('builds/1', 'x'))).toEqual([]);
  });

  it('are recorded without their values if they touch an audited key range', () => {
    const node = new Node(['builds/*', 'config/db']);
    const done = { audit: 'write', ...APP, outcome: 'applied' };
    expect(node.do(APP, put('builds/1', 'secret'))).toEqual([
      { ...done, operation: 'put', keys: ['builds/1'], revision: 2 },
    ]);
    expect(node.do(APP, put('builds/1', 'x', { conditions: [{ type: 'absent' }] }))).toMatchObject([
      { operation: 'put', outcome: 'not-applied', code: 'CONFLICT', revision: 2 },
    ]);
    expect(node.do(OPS, put('config/dbs', 'x'))).toEqual([]);
    const all = { type: 'delete', target: between('', ''), conditions: [], returnPrevious: false } as const;
    expect(node.do(OPS, all)).toMatchObject([{ ...OPS, operation: 'delete', keys: ['*'], revision: 4 }]);
  });

  it('include every audited key of a transaction, however long it is', () => {
    const node = new Node(['builds/*']);
    const long = `builds/${'x'.repeat(1_000)}`;
    const keys = ['builds/1', 'other', long];
    const steps = keys.map((key): TxnStep => ({ type: 'increment', key: bytes(key), by: 1n }));
    expect(node.do(OPS, { type: 'txn', when: [], do: steps, otherwise: [] })).toMatchObject([
      { operation: 'txn', keys: ['builds/1', long], outcome: 'applied' },
    ]);
  });
});

const longKey = (place: number): string => `builds/${place}${'\u0001'.repeat(4_000)}`;
const bytesOf = (records: readonly AuditRecord[]): number => Buffer.byteLength(JSON.stringify(records));
const puts = (keys: readonly string[]): readonly TxnStep[] =>
  keys.map((key) => ({
    type: 'put',
    key: bytes(key),
    value: bytes(''),
    conditions: [],
    returnPrevious: false,
  }));

const hundredPuts = (at: number): readonly TxnStep[] =>
  puts(Array.from({ length: 100 }, (_, place) => `builds/${at + place}${'é'.repeat(50)}`));

const nestedPuts = (at: number): TxnStep => ({
  type: 'txn',
  when: [],
  do: hundredPuts(at),
  otherwise: hundredPuts(at + 100),
});

describe('a line of the audit log', () => {
  it('has a bounded size, and shows a short key among 188 long ones', () => {
    const keys = Array.from({ length: 188 }, (_, place) => longKey(place));
    const first = puts([...keys.slice(0, 94), 'builds/short']);
    const second = puts(keys.slice(94));
    const records = new Node(['*']).do(APP, { type: 'txn', when: [], do: first, otherwise: second });
    expect(bytesOf(records)).toBeLessThan(9 * 1_024);
    expect(records[0]?.keys).toHaveLength(189);
    expect(records[0]?.keys).toContain('builds/short');
  });

  it('counts the keys of nested transactions for which it has no room', () => {
    const records = new Node(['*']).do(APP, {
      type: 'txn',
      when: [],
      do: [nestedPuts(0)],
      otherwise: [nestedPuts(200)],
    });
    expect(bytesOf(records)).toBeLessThan(9 * 1_024);
    expect((records[0]?.keys?.length ?? 0) + (records[0]?.keysOmitted ?? Number.NaN)).toBe(400);
  });

  it('has a bounded size for a fence, too', () => {
    const records = new Node().do(OPS, { type: 'fenceRemove', prefix: bytes(longKey(0)) });
    expect(records).toHaveLength(1);
    expect(bytesOf(records)).toBeLessThan(9 * 1_024);
  });

  it('is never dropped for an administrative write: the write is rejected while too many lines wait', () => {
    const node = new Node(['*']);
    node.fixture.trail.adminWaitingBytes = 3 * 1_024 * 1_024;
    expect(node.do(OPS, compact(1))).toEqual([]);
    expect(node.do(OPS, put('a', ''))).toMatchObject([{ outcome: 'applied' }]);
    node.fixture.trail.adminWaitingBytes = 0;
    expect(node.do(OPS, compact(1))).toMatchObject([{ audit: 'admin' }]);
  });
});
