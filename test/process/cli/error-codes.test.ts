/** @module-tag long */
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { connect, json, QuorateError } from '../../../src/client/index.ts';
import { writeChecksumHeader } from '../../../src/storage/contract/checksum-header.ts';
import { IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { ERROR_CODES } from '../../../src/wire/errors.ts';
import { type Database, startCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';

type Calls = Readonly<Record<string, (db: Database) => Promise<unknown>>>;

const MIB = 1024 * 1024;

/** Codes that a call of the SDK can cause in a healthy cluster. */
const REJECTED: Calls = {
  CONFLICT: (db) => db.put('text', 'x', { ifAbsent: true }),
  INVALID_ARGUMENT: (db) => db.put('', 'x'),
  KEY_TOO_LARGE: (db) => db.get('k'.repeat(2 * MIB)),
  VALUE_TOO_LARGE: (db) => db.put('x', new Uint8Array(2 * MIB)),
  REQUEST_TOO_LARGE: (db) => db.txn({ do: ['a', 'b'].map((put) => ({ put, value: new Uint8Array(MIB) })) }),
  RESULT_TOO_LARGE: (db) => db.txn({ do: Array.from({ length: 9 }, () => ({ get: 'large' })) }),
  NOT_A_COUNTER: (db) => db.increment('text'),
  COUNTER_OVERFLOW: (db) => db.increment('full', 1n),
  COMPACTED: (db) => db.get('text', { atRevision: 1 }),
  FUTURE_REVISION: (db) => db.get('text', { atRevision: 1_000_000 }),
  DUPLICATE_KEY: (db) => db.txn({ do: ['x', 'y'].map((value) => ({ put: 'twice', value })) }),
  TOO_MANY_OPERATIONS: (db) =>
    db.txn({ do: Array.from({ length: 129 }, (_, at) => ({ put: `${at}`, value: 'x' })) }),
  FENCED: (db) => db.put('x', 'x', { fence: { lock: 'nobody has it', token: 1 } }),
  VALUE_INVALID: async (db) => (await db.withCodec(json()).get('text'))?.value,
  LEASE_NOT_FOUND: (db) => db.leases.renew(99n),
  LEASE_EXISTS: (db) => db.leases.grant({ id: 7n, ttlMs: 60_000 }),
  SESSION_EXPIRED: (db) => db.resolve('1/1'),
  ABORTED: (db) => db.get('text', { signal: AbortSignal.abort() }),
};

/**
 * Where the other codes are tested. For example, a node that does not start has no clients that could get an
 * error.
 */
const ELSEWHERE: Readonly<Record<string, string>> = {
  NOT_FOUND: 'test/process/cli/keys.test.ts',
  LOCK_LOST: 'test/process/cli/lock.test.ts',
  DRILL_REJECTED: 'test/process/cli/drill.test.ts',
  INIT_REJECTED: 'test/process/node/second-cluster.test.ts',
  RECOVERY_REJECTED: 'test/process/cli/recover.test.ts',
  NOT_BOOTSTRAPPED: 'test/process/cli/init.test.ts',
  TRANSFER_REJECTED: 'test/process/cli/transfer.test.ts',
  NO_QUORUM: 'test/faults/minority.test.ts',
  NO_SPACE: 'test/process/node/disk-space.test.ts',
  IO_FAILED: 'test/process/node/exit-output.test.ts',
  OUT_OF_ORDER: 'test/unit/kv/session-order.test.ts',
  SESSION_NOT_OWNED: 'test/unit/kv/session-owners.test.ts',
  SHUTTING_DOWN: 'test/unit/client/websocket.test.ts',
  TOO_MANY_FENCES: 'test/unit/kv/principal-quotas.test.ts',
  TOO_MANY_SESSIONS: 'test/unit/kv/principal-quotas.test.ts',
  TOO_STALE: 'test/unit/server/loop/reads/read-levels.test.ts',
  TOO_MANY_LEASES: 'test/unit/client/sessions.test.ts',
  PROTOCOL_MISMATCH: 'test/unit/client/websocket.test.ts',
  FRAME_INVALID: 'test/unit/client/websocket.test.ts',
  INTERNAL: 'test/unit/client/scan.test.ts',
  UNAUTHENTICATED: 'test/process/node/access.test.ts',
  PERMISSION_DENIED: 'test/process/node/access.test.ts',
  IMPORTING: 'test/etcd/import.test.ts',
  IMPORT_REJECTED: 'test/etcd/import.test.ts',
  ACCESS_CHANGE_REJECTED: 'test/process/node/access.test.ts',
  HISTORY_FORKED: 'test/unit/client/engine-histories.test.ts',
  WRONG_NODE: 'test/process/cli/start.test.ts',
  MEMBER_RUNNING: 'test/unit/server/cluster/join-scheduler.test.ts',
  MEMBER_UNKNOWN: 'test/unit/transport/handshake.test.ts',
  MEMBER_REPLACED: 'test/unit/server/cluster/cluster-members.test.ts',
  CONFIG_INVALID: 'test/process/cli/start.test.ts',
  RESOURCE_UNAVAILABLE: 'test/process/node/host-environment.test.ts',
  ADDRESS_IN_USE: 'test/process/cli/start.test.ts',
  DATA_LOCKED: 'test/process/cli/start.test.ts',
  DATA_DIR_UNUSABLE: 'test/process/cli/start.test.ts',
};

/** The codes of the tests below. */
const HERE = new Set<string>();

test('every rejection of a healthy cluster reaches the principal under its own code', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await db.put('text', 'x');
  await db.put('full', String(2n ** 63n - 1n));
  await db.put('large', new Uint8Array(MIB - 1));
  await db.leases.grant({ id: 7n, ttlMs: 60_000 });
  const { revision } = await db.put('text', 'y');
  await db.compact(revision);
  for (const [code, call] of Object.entries(REJECTED)) {
    expect(await codeOf(call(db)), code).toBe(code);
    HERE.add(code);
  }
  await db.close();
  await expectCode('CLOSED', db.get('text'));
  const foreign = connect(cluster.endpoints, { clusterId: 'another' });
  await expectCode('WRONG_CLUSTER', foreign);
  expect((await failureOf(foreign)).details.hint).toMatch(/backup/);
  for (const node of cluster.nodes) await node.kill9();
  await expectCode('UNAVAILABLE', connect(cluster.endpoints, { timeoutMs: 300 }));
});

// Guarantees: WRITE-3
test('if a node hangs, sent requests are unknown and unsent ones are not, and both can be resolved', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  const [node] = cluster.nodes;
  await db.increment('n');
  node?.pause();
  const unheard = await failureOf(db.increment('n', 1n, { timeoutMs: 300 }));
  expect(unheard).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
  HERE.add('TIMEOUT');
  const crowd = Array.from({ length: 17_000 }, () => codeOf(db.get('n', { timeoutMs: 500 })));
  expect(await Promise.all(crowd)).toContain('OVERLOADED');
  HERE.add('OVERLOADED');
  node?.resume();

  const [session, sequence] = (unheard.details.operation ?? '').split('/');
  expect(['applied', 'not-applied']).toContain((await db.resolve(unheard)).outcome);
  expect(await db.resolve(`${session}/${Number(sequence) + 1}`)).toMatchObject({ outcome: 'not-applied' });
  await expectCode('WRITE_CANCELED', db.increment('n'));
  await db.increment('n');
  await expectCode('SEQUENCE_ACKNOWLEDGED', db.resolve(`${session}/1`));
  await expectCode('TOO_MANY_UNACKNOWLEDGED', db.resolve(`${session}/100000`));
});

// Guarantees: SAFETY-8
test('a node that exits because of a corrupt or failing disk reports that', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await db.put('a', 'b');
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error('a cluster of one has a node');
  await node.stop();
  const corruptions = {
    FORMAT_UNSUPPORTED: async (dir: string) =>
      await rewrite(path.join(dir, IDENTITY_FILE), (record) => writeChecksumHeader(record, 99)),
    REPAIRING: async (dir: string) => await rewrite(path.join(dir, WATERMARK_FILE), (slots) => slots.fill(0)),
    CORRUPT: async (dir: string) => await rm(path.join(dir, 'log', 'CURRENT')),
  };
  for (const [code, corruption] of Object.entries(corruptions)) {
    await using copy = await copyOf(node.dataDir);
    await corruption(copy.dir);
    const args = node.args.map((each) => (each === node.dataDir ? copy.dir : each));
    const { err } = await quorate(['start', ...args]);
    expect(err).toContain(`"code":"${code}"`);
    HERE.add(code);
  }
});

test('a sync that fails terminates the node with IO_FAILED', { tags: ['cc'] }, async () => {
  await using cluster = await Cluster.start(withFaults({ nodes: 1 }));
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error('a cluster of one has a node');
  const db = await cluster.connect();
  await cluster.failSync(node);
  await failureOf(db.put('a', 'b', { timeoutMs: 1_000 }));
  await waitFor('the node says why', async () => {
    const said = await cluster.logLines(node);
    return said.some((line) => line.includes('IO_FAILED')) ? true : undefined;
  });
});

test('every code of the table has a test', async () => {
  for (const [code, file] of Object.entries(ELSEWHERE)) {
    expect(await readFile(file, 'utf8'), file).toContain(code);
  }
  expect([...HERE, ...Object.keys(ELSEWHERE)].toSorted()).toEqual(Object.keys(ERROR_CODES).toSorted());
});

async function expectCode(code: string, call: Promise<unknown>): Promise<void> {
  expect(await codeOf(call)).toBe(code);
  HERE.add(code);
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  return (await failureOf(call)).code;
}

async function failureOf(call: Promise<unknown>): Promise<QuorateError> {
  const error: unknown = await call.then(
    () => null,
    (thrown: unknown) => thrown,
  );
  if (QuorateError.is(error)) return error;
  throw new Error('the call did not fail');
}

async function copyOf(dir: string): Promise<AsyncDisposable & { readonly dir: string }> {
  const copy = await mkdtemp(path.join(tmpdir(), 'quorate-corrupt-'));
  await cp(dir, copy, { recursive: true });
  return { dir: copy, [Symbol.asyncDispose]: () => rm(copy, { recursive: true }) };
}

async function rewrite(file: string, change: (bytes: Uint8Array) => unknown): Promise<void> {
  const bytes = await readFile(file);
  change(bytes);
  await writeFile(file, bytes);
}
