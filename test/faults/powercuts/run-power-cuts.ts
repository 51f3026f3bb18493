/** Simulates power cuts under load in sequence, and checks the data after each. */
import { createHash } from 'node:crypto';
import { setTimeout as pass } from 'node:timers/promises';
import { connect } from 'quorate-kv';

import { buildMachineFaults } from '../../support/faults/machine-faults.mjs';
import { PowerCutsUnsupported } from './missing.mjs';
import { Site } from './site.mjs';
import { findLostWrites, Writers } from './writers.mjs';

/**
 * @typedef {import('./disks.mjs').MachineRoom} MachineRoom
 *
 * @typedef {object} Plan
 * @property {number} cuts
 * @property {number} nodes
 * @property {number} seed of when the power goes; what the nodes do then is up to them
 * @property {boolean} [noFsync] every sync of the nodes is skipped and said to have worked
 *
 * @typedef {object} Verdict
 * @property {number} cut from 1
 * @property {number} afterMs under load
 * @property {number | null} againAfterMs while the nodes came back the power failed once more; null: it did
 *   not
 * @property {number} acknowledged writes before the cut, from the first round on
 * @property {number} lost of those: not there, or not with their revision and value
 * @property {readonly string[]} complaints about each of them, and about nodes that do not serve or do not
 *   agree
 */

const MAX_LOAD_MS = 1_500;
/**
 * On an idle machine, nodes start faster than this. So some power cuts happen while the nodes open their
 * logs, and some later.
 */
const MAX_RETURN_MS = 1_000;
const AGAIN_SHARE = 0.3;

/**
 * @param {MachineRoom} room
 * @param {Plan} plan
 * @param {(verdict: Verdict) => void} tell each, once it is known
 */
export async function runPowerCuts(room, { cuts, nodes, seed, noFsync = false }, tell) {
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

/** @param {Site} site @param {Writers} writers @param {(what: string) => number} draw */
async function playRound(site, writers, draw) {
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

/** @param {Site} site @param {Writers} writers @param {number} afterMs */
async function cutUnderLoad(site, writers, afterMs) {
  try {
    await writers.begin();
    await pass(afterMs);
    const notes = writers.notes();
    return { notes, left: await site.afterPowerCut() };
  } finally {
    await writers.rest();
  }
}

/** @param {Site} site @param {number} afterMs */
async function cutOnReturn(site, afterMs) {
  try {
    for (const node of site.cluster.nodes) node.launch();
    await pass(afterMs);
    return await site.afterPowerCut();
  } finally {
    await site.dispose();
  }
}

/**
 * Starts the nodes and compares their data with the notes.
 * @param {Site} site
 * @param {import('./writers.mjs').Notes}
 * notes
 */
async function verify(site, notes) {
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

/** @template T @param {Site} site @param {(db: import('./writers.mjs').Database) => Promise<T>} use */
async function withClient({ cluster }, use) {
  const db = await connect(cluster.endpoints);
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** @param {string} dir for what has to be built */
function neverSyncing(dir) {
  const faults = buildMachineFaults(dir);
  if ('why' in faults) throw new PowerCutsUnsupported(`The library for faults is missing: ${faults.why}.`);
  return { LD_PRELOAD: faults.library, QUORATE_TEST_SYNC: 'lies' };
}

/** Returns a number from 0 to below 1 that depends only on the name. @param {string} name */
function drawn(name) {
  return createHash('sha256').update(name).digest().readUInt32BE() / 2 ** 32;
}
