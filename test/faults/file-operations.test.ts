/**
 * Traces a standalone node to list the kinds of file operations that it performs, and then fails each kind
 * once. A kind is a system call, its caller (LevelDB or Node.js) and a file name without its numbers.
 * @module-tag long
 * @module-tag cc
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { compileLibrary } from '../support/faults/compile-library.ts';
import { type FileFault, TracedNode } from '../support/faults/file-faults.ts';
import { ProcessGroup } from '../support/harness/process-group.ts';
import { report } from '../support/report.ts';

const TIMEOUT = { timeout: 1_800_000 };
const CONCURRENT_CASES = 3;
const MAX_ROUNDS = 40;

let group: ProcessGroup;
let library: string;
/** Was killed with snapshots, tables and a write-ahead log on its disk. */
let used: TracedNode;

beforeAll(async () => {
  group = await ProcessGroup.create();
  library = await compileLibrary('file-faults', group.dir);
  used = await TracedNode.create(group, library);
  await used.start();
  await serveUntil(used, () => hasPerformed(used, SERVING_KINDS));
  await used.withClient((db) => used.putKeys(db, 50));
  await used.kill9();
}, TIMEOUT.timeout);

afterAll(() => group.close());

/** Returns the kind of a traced operation, as a glob. */
function kindOf(line: string): string {
  return line
    .replace(/lock-\w{6}/u, 'lock-??????')
    .replace(/\d+-[\da-f]{8}/u, '*-????????')
    .replace(/\d{6}/u, '??????');
}

async function hasPerformed(node: TracedNode, kinds: readonly string[]): Promise<boolean> {
  const performed = new Set((await node.trace()).map(kindOf));
  return kinds.every((kind) => performed.has(kind));
}

/**
 * Evidence that the workload has reached snapshots, a LevelDB compaction, and all uses of the scratch file.
 */
const SERVING_KINDS = [
  'write snapshots/*-????????',
  'unlink snapshots/*-????????',
  'unlink log/??????.ldb',
  'read quorate.scratch (deleted)',
  'truncate quorate.scratch (deleted)',
  'statfs .',
];

/** Repeats a workload that grows and shrinks the store, until `isDone` or until the node exits. */
async function serveUntil(node: TracedNode, isDone: () => Promise<boolean>): Promise<void> {
  await node.withClient(async (db) => {
    for (let round = 0; round < MAX_ROUNDS && !(await isDone()); round += 1) {
      await node.putKeys(db, 5);
      for (let puts = 0; puts < 6; puts += 1) await db.put('large', randomBytes(300_000));
      // The download of a backup forces a snapshot. It may fail with the injected error.
      await fetch(`http://${node.address}/v1/snapshot`)
        .then((response) => response.arrayBuffer())
        .catch(() => {});
      await db.compact((await db.put('large', '')).revision);
    }
    await node.putKeys(db, 1);
  });
}

/** Returns a fault for each error that a kind of operation is likely to get. */
function errorsIn(operation: string): readonly FileFault[] {
  const errors: FileFault['error'][] = [];
  if (/^(?:open|create)/u.test(operation)) errors.push('EMFILE');
  if (/^(?:create|write|mkdir|symlink)/u.test(operation)) errors.push('ENOSPC');
  if (!/^(?:create|mkdir|symlink)/u.test(operation)) errors.push('EIO');
  return errors.map((error) => ({ operation, error }));
}

/** Starts a node with the fault. If it serves, it must accept a write or exit. */
async function startWith(node: TracedNode, fault: FileFault): Promise<void> {
  await node.inject(fault);
  await node.start().catch((error: unknown) => {
    if (node.alive) throw error;
  });
  if (node.alive) await node.withClient((db) => node.putKeys(db, 1));
}

/** Runs `scenario` once for each fault, on a copy of `original` or on an empty directory. */
async function checkCases(
  faults: readonly FileFault[],
  scenario: (node: TracedNode, fault: FileFault) => Promise<void>,
  original?: TracedNode,
): Promise<void> {
  const pending = faults.values();
  const outcomes: Record<string, number> = {};
  const work = async (): Promise<void> => {
    for (const fault of pending) {
      await using node = await TracedNode.create(group, library, original);
      const failure = await scenario(node, fault).catch(String);
      const outcome = node.alive ? 'continued' : (node.errorCode ?? (await node.exit).signal ?? 'no code');
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
      const actual = {
        failure,
        outcome,
        wasInjected: await node.wasInjected(),
        lostKeys: await node.lostKeys().catch(String),
      };
      expect.soft(actual, `${JSON.stringify(fault)}\n${node.tail(5)}`).toEqual({
        outcome: fault.error === 'crash' ? 'SIGKILL' : expect.stringMatching(/^(?:continued|IO_FAILED)$/u),
        wasInjected: true,
        lostKeys: [],
      });
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_CASES }, work));
  const kinds = new Set(faults.map(({ operation }) => operation));
  report(`${kinds.size} kinds, ${faults.length} cases: ${JSON.stringify(outcomes)}`);
}

/** Returns the kind of each operation of a start, in order. */
async function traceStart(original?: TracedNode): Promise<readonly string[]> {
  await using node = await TracedNode.create(group, library, original);
  await node.start();
  return (await node.trace()).map(kindOf);
}

test('an error in the first start does not prevent the second', TIMEOUT, async () => {
  const kinds = new Set(await traceStart());
  expect(kinds).toContain('rename quorate.identity');
  await checkCases([...kinds].flatMap(errorsIn), startWith);
});

// Guarantees: SAFETY-8
test('an error during a restart loses no acknowledged write', TIMEOUT, async () => {
  const kinds = new Set(await traceStart(used));
  expect(kinds).toContain('read snapshots/*-????????');
  await checkCases([...kinds].flatMap(errorsIn), startWith, used);
});

test('a crash at any step of opening the log loses no acknowledged write', TIMEOUT, async () => {
  const trace = await traceStart(used);
  const crashes = trace
    .slice(0, trace.indexOf('create quorate.runs'))
    .filter((kind) => /^(?:create|write|mkdir|symlink|rename|unlink)/u.test(kind) && !kind.includes('/LOG'))
    .map((operation, at, all): FileFault => {
      const skip = all.slice(0, at).filter((earlier) => earlier === operation).length;
      return { operation, error: 'crash', skip };
    });
  expect(crashes).toContainEqual({ operation: 'rename log/CURRENT', error: 'crash', skip: 0 });
  await checkCases(crashes, startWith, used);
});

// Guarantees: SAFETY-8
test('an error while the node serves loses no acknowledged write', TIMEOUT, async () => {
  await using traced = await TracedNode.create(group, library);
  await traced.start();
  const start = (await traced.trace()).map(kindOf);
  await serveUntil(traced, () => hasPerformed(traced, SERVING_KINDS));
  expect(await hasPerformed(traced, SERVING_KINDS)).toBe(true);
  const kinds = new Set((await traced.trace()).slice(start.length).map(kindOf));
  await checkCases([...kinds].flatMap(errorsIn), async (node, fault) => {
    // Injected before the start, because some kinds occur only once, just after the node is ready.
    await startWith(node, { ...fault, skip: start.filter((kind) => kind === fault.operation).length });
    if (node.alive) await serveUntil(node, () => node.wasInjected());
  });
});
