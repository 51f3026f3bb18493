/** Simulates power cuts under load in sequence, and checks the data after each. */
import { createHash } from 'node:crypto';
import { setTimeout as pass } from 'node:timers/promises';
import { connect, type Db } from 'quorate-kv';

import { buildMachineFaults } from '../../support/faults/machine-faults.ts';
import type { MachineRoom } from './disks.ts';
import { PowerCutsUnsupported } from './missing.ts';
import { Site } from './site.ts';
import { findLostWrites, type Notes, Writers } from './writers.ts';

export interface Plan {
  readonly cuts: number;
  readonly nodes: number;
  /** Determines when the power is cut, but not what the nodes are doing at that moment. */
  readonly seed: number;
  /** Whether every sync of the nodes is skipped and reported as successful. */
  readonly noFsync?: boolean;
}

export interface Verdict {
  /** The number of the power cut, starting at 1. */
  readonly cut: number;
  /** The time under load before the power cut. */
  readonly afterMs: number;
  /** The time from the restart of the nodes to a second power cut. Null if there was none. */
  readonly againAfterMs: number | null;
  /** The number of writes acknowledged before the power cut, including those of earlier rounds. */
  readonly acknowledged: number;
  /** The number of acknowledged writes that are missing, or have another revision or value. */
  readonly lost: number;
  /** One line for each lost write, and for nodes that do not serve or do not agree. */
  readonly complaints: readonly string[];
}

const MAX_LOAD_MS = 1_500;
/**
 * On an idle machine, nodes start faster than this. So some power cuts happen while the nodes open their
 * logs, and some later.
 */
const MAX_RETURN_MS = 1_000;
const AGAIN_SHARE = 0.3;

/** Runs the power cuts of a plan, and calls `tell` with each verdict as soon as it is known. */
export async function runPowerCuts(
  room: MachineRoom,
  { cuts, nodes, seed, noFsync = false }: Plan,
  tell: (verdict: Verdict) => void,
): Promise<void> {
  const env = noFsync ? neverSyncing(room.dir) : {};
  const site = await Site.on(room, await room.newRack(nodes), env);
  try {
    await site.cluster.startAll();
    await withClient(site, async (db) => {
      const writers = new Writers(db);
      for (let cut = 1; cut <= cuts; cut += 1) {
        // Otherwise nothing would ever reach the disk, and every check would notice that.
        if (noFsync) await site.rack.writeOut();
        tell({ cut, ...(await playRound(site, writers, (what) => drawn(`${seed} ${cut} ${what}`))) });
      }
    });
  } finally {
    await site.dispose();
  }
}

async function playRound(site: Site, writers: Writers, draw: (what: string) => number) {
  const afterMs = Math.round(MAX_LOAD_MS * draw('load'));
  const againAfterMs = draw('again') < AGAIN_SHARE ? Math.round(MAX_RETURN_MS * draw('return')) : null;
  const { notes, left } = await cutUnderLoad(site, writers, afterMs);
  const after = againAfterMs === null ? left : await cutOnReturn(left, againAfterMs);
  try {
    return { afterMs, againAfterMs, acknowledged: notes.size, ...(await verify(after, notes)) };
  } finally {
    await after.dispose();
  }
}

async function cutUnderLoad(site: Site, writers: Writers, afterMs: number) {
  try {
    await writers.begin();
    await pass(afterMs);
    const notes = writers.notes();
    return { notes, left: await site.afterPowerCut() };
  } finally {
    await writers.rest();
  }
}

async function cutOnReturn(site: Site, afterMs: number) {
  try {
    for (const node of site.cluster.nodes) node.launch();
    await pass(afterMs);
    return await site.afterPowerCut();
  } finally {
    await site.dispose();
  }
}

/** Starts the nodes and compares their data with the notes. */
async function verify(site: Site, notes: Notes) {
  try {
    await site.cluster.startAll();
    const missed = await withClient(site, (db) => findLostWrites(db, notes));
    const digests = new Set((await site.cluster.fullyRecovered()).map(({ digest }) => digest));
    const differ = digests.size === 1 ? [] : [`the nodes do not agree: digests ${[...digests].join(', ')}`];
    return { lost: missed.length, complaints: [...missed, ...differ] };
  } catch (error) {
    return { lost: notes.size, complaints: [`the nodes do not serve: ${String(error)}`] };
  }
}

async function withClient<T>({ cluster }: Site, use: (db: Db) => Promise<T>) {
  const db = await connect(cluster.endpoints);
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** Returns the environment in which a node skips every sync. Builds the library for that in `dir`. */
function neverSyncing(dir: string) {
  const faults = buildMachineFaults(dir);
  if ('why' in faults) throw new PowerCutsUnsupported(`The library for faults is missing: ${faults.why}.`);
  return { LD_PRELOAD: faults.library, QUORATE_TEST_SYNC: 'lies' };
}

/** Returns a number from 0 to below 1 that depends only on the name. */
function drawn(name: string) {
  return createHash('sha256').update(name).digest().readUInt32BE() / 2 ** 32;
}
