/** Rows 36 to 43, 53 and 54: corruption to the files of one follower while the clients continue. */
import { cp, open, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';

import { LOCAL_DISK } from '../../../src/storage/disk/local-disk.ts';
import { FIRST_KEY, LAST_KEY } from '../../../src/storage/log/keys.ts';
import type { LocalNode } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { newestWal, tearLastRecord, usedBytes } from '../../support/wal-files.ts';
import { processesOf } from './operators.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const BACK_WITHIN_MS = 10_000;
/** The smallest allowed value. The other nodes keep their whole logs for the audit. */
const SNAPSHOTS_OFTEN = ['--snapshot-log-bytes', '65536'];
const INTERRUPTIONS = 5;

const usual = { nodes: 3, minOperations: 40 } as const;
const needs = ['kill9', 'restart'] as const;
/** Writes 64 KiB of log quickly. */
const load = { valueBytes: 8_000 };

export const lyingDisk: Scenario = {
  ...usual,
  row: 36,
  name: "a follower's disk ignores fsync, then loses power",
  guarantee: 'the follower fetches the lost entries from its peers',
  needs: ['lieAboutSync', 'powerCut', 'restart'],
  async run(context) {
    const [follower] = context.take((await context.roles()).followers, 1);
    await context.cluster.lieAboutSync(follower);
    await context.sleep(500);
    await context.cluster.powerCut(follower);
    context.proveFaults(2);
    const sinceMs = context.now;
    await context.cluster.restart(follower);
    context.measureMs('the node served again after', context.now - sinceMs, { atMost: BACK_WITHIN_MS });
  },
};

export const tornWrite: Scenario = {
  ...usual,
  row: 37,
  name: 'torn write: the last log record of a killed follower is incomplete',
  guarantee: 'the follower restarts and fetches the lost entries',
  needs,
  run: (context) => corruptAndRestart(context, { corruption: tearLog }),
};

export const corruptedLog: Scenario = {
  ...usual,
  row: 38,
  name: "a bit flips in a follower's log",
  guarantee: 'the follower detects the corruption at startup and repairs itself from its peers',
  needs,
  run: (context) => corruptAndRestart(context, { corruption: flipInLog, says: 'REPAIRING' }),
};

export const corruptedSnapshot: Scenario = {
  ...usual,
  row: 40,
  name: "a bit flips in a follower's newest snapshot",
  guarantee: 'the follower detects the corruption and falls back to an older snapshot',
  needs,
  load,
  async run(context) {
    const follower = await snapshotting(context);
    await corruptAndRestart(context, {
      follower,
      corruption: flipInSnapshot,
      says: 'falling back to an older snapshot',
    });
  },
};

export const corruptedVote: Scenario = {
  ...usual,
  row: 41,
  name: "a bit flips in a follower's stored term and vote",
  guarantee:
    'the follower detects the corruption at startup, and serves requests within 10000 ms without an operator',
  needs,
  run: (context) => corruptAndRestart(context, { corruption: flipInVote, says: 'the hard state' }),
};

export const directoryDeleted: Scenario = {
  ...usual,
  row: 42,
  name: "a follower's data directory is deleted",
  guarantee: 'the follower rejoins when restarted with the same ID and flags',
  needs: ['wipe'],
  async run(context) {
    const cluster = processesOf(context);
    const [follower] = context.take((await context.roles()).followers, 1);
    const node = cluster.node(follower.id);
    await cluster.wipe(follower);
    context.proveFaults(1);
    const sinceMs = context.now;
    await node.start();
    context.measureMs('the node served again after', context.now - sinceMs, { atMost: BACK_WITHIN_MS });
  },
};

export const olderCopy: Scenario = {
  ...usual,
  row: 43,
  name: "a follower's data directory is replaced with an older copy",
  guarantee: 'its peers detect the lost entries, and it fetches them again',
  needs: ['stop', 'restart'],
  async run(context) {
    const cluster = processesOf(context);
    const [follower] = context.take((await context.roles()).followers, 1);
    const node = cluster.node(follower.id);
    const copy = `${node.dataDir}.copy`;
    await cluster.stop(follower);
    await cp(node.dataDir, copy, { recursive: true });
    await cluster.restart(follower);
    await context.sleep(1_000);
    await corruptAndRestart(context, {
      follower: node,
      async corruption(dataDir) {
        await rm(dataDir, { recursive: true });
        await rename(copy, dataDir);
      },
    });
    await waitFor('the follower logs that its data is an older copy', () =>
      says(node, 'is an older copy') ? true : undefined,
    );
  },
};

export const snapshotInterrupted: Scenario = {
  ...usual,
  row: 53,
  name: `a follower is killed ${INTERRUPTIONS} times while it takes frequent snapshots`,
  guarantee: 'every restart succeeds',
  needs,
  load,
  async run(context) {
    const follower = await snapshotting(context);
    for (let time = 0; time < INTERRUPTIONS; time += 1) {
      await follower.kill9();
      await follower.startWith(SNAPSHOTS_OFTEN);
      await context.sleep(100 * time);
    }
    context.proveKills(INTERRUPTIONS);
  },
};

export const compactionUnderReads: Scenario = {
  ...usual,
  row: 54,
  name: 'a follower takes a snapshot and compacts its Raft log under load',
  guarantee: 'writes stall for at most 600 ms',
  needs,
  load,
  async run(context) {
    const follower = await snapshotting(context);
    const before = (await follower.status()).logBaseIndex;
    const sinceMs = context.now;
    // The larger the state, the more must be written before the next snapshot.
    const compactedTo = await waitFor(
      'the log is compacted again',
      async () => {
        const { logBaseIndex } = await follower.status();
        return logBaseIndex > before ? logBaseIndex : undefined;
      },
      30_000,
    );
    context.prove('the log was compacted', () => compactedTo > before);
    await context.sleep(1_000);
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
  },
};

interface DirectoryCorruption {
  /** @default the first one */
  readonly follower?: LocalNode;
  readonly corruption: (dataDir: string) => Promise<void>;
  /** A text that the node logs when it starts. */
  readonly says?: string;
}

/**
 * Kills the node, corrupts its files and starts it again. It must recover by itself, without delaying the
 * clients.
 */
async function corruptAndRestart(
  context: ScenarioContext,
  { follower, corruption, says: sentence }: DirectoryCorruption,
): Promise<void> {
  const [first] = context.take((await context.roles()).followers, 1);
  const node = follower ?? processesOf(context).node(first.id);
  const sinceMs = context.now;
  await node.kill9();
  await corruption(node.dataDir);
  node.wasFaulted();
  context.proveFaults(1);
  const startedMs = context.now;
  await node.start();
  context.measureMs('the node served again after', context.now - startedMs, { atMost: BACK_WITHIN_MS });
  context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
  if (sentence !== undefined) context.prove(`the node logged: ${sentence}`, () => says(node, sentence));
}

/** Returns a follower that has two snapshots and takes more. */
async function snapshotting(context: ScenarioContext): Promise<LocalNode> {
  const [first] = context.take((await context.roles()).followers, 1);
  const node = processesOf(context).node(first.id);
  await node.kill9();
  await node.startWith(SNAPSHOTS_OFTEN);
  await waitFor(
    'a compacted log',
    async () => ((await node.status()).logBaseIndex > 0 ? true : undefined),
    30_000,
  );
  return node;
}

function says({ log }: LocalNode, sentence: string): boolean {
  return log.some((line) => line.includes(sentence));
}

async function tearLog(dataDir: string): Promise<void> {
  await tearLastRecord(path.join(dataDir, 'log'));
}

async function flipInLog(dataDir: string): Promise<void> {
  await flipHalfWay(await newestWal(path.join(dataDir, 'log')));
}

async function flipInSnapshot(dataDir: string): Promise<void> {
  const dir = path.join(dataDir, 'snapshots');
  const ids = (await readdir(dir))
    .filter((name) => name.endsWith('.manifest'))
    .map((name) => name.slice(0, -9));
  const newest = ids.toSorted((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10))[0];
  await flipHalfWay(path.join(dir, newest ?? 'none'));
}

async function flipHalfWay(name: string): Promise<void> {
  const file = await open(name, 'r+');
  const at = usedBytes(name, await file.readFile()) >> 1;
  const { buffer } = await file.read(new Uint8Array(1), 0, 1, at);
  await file.write(Uint8Array.of((buffer[0] ?? 0) ^ 1), 0, 1, at);
  await file.close();
}

/** In a place where LevelDB itself detects no error. */
async function flipInVote(dataDir: string): Promise<void> {
  const engine = await LOCAL_DISK.at(dataDir).openLog({ createIfMissing: false });
  const [record] = await engine.range(FIRST_KEY, LAST_KEY, 1, true);
  if (record === undefined) throw new Error('there is no record of term and vote');
  const value = Uint8Array.from(record.value);
  value[20] = (value[20] ?? 0) ^ 1;
  await new Promise<void>((resolve, reject) => {
    engine.write({ deletes: [], puts: [{ key: record.key, value }] }, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
  await engine.close();
}
