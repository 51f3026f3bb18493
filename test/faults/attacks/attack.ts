/**
 * Runs an attack of test/faults/attacks/kinds/ against three real nodes with honest clients, and measures
 * its effect on both.
 * @typedef {{ readonly id: string, readonly client: string, readonly peer: string }} Target a node's
 *   addresses, as `host:port`
 *
 * @typedef {object} AttackContext
 * @property {{ readonly nodes: readonly Target[], readonly endpoints: string }} cluster
 * @property {Target} leader when the attack begins
 * @property {any} size `full` or `small` of the attack
 * @property {string} localAddress what the attacker connects from; honest clients use 127.0.0.1
 * @property {AbortSignal} signal
 *
 * @typedef {object} Attack
 * @property {string} title
 * @property {Readonly<Record<string, unknown>>} full the size that ended a node or blocked other clients
 *   before the fix
 * @property {Readonly<Record<string, unknown>>} [small] a size that did the same to nodes with a small heap;
 *   absent where it takes a minute
 * @property {readonly string[]} [nodeArgs] more arguments of `quorate start`, for the small size
 * @property {number} [heapMiB] of each node, for the small size; HEAP_MIB unless given
 * @property {boolean} [fillsStore] all writes are rejected for a while, and a leader without space transfers
 *   its leadership, so throughput and leader changes are not checked
 * @property {boolean} [isHonest] some of its clients are honest, so the attack does not run at low priority
 * @property {(context: AttackContext) => Promise<void>} run resolves when the attack has done all it can
 *
 * @typedef {object} Outcome
 * @property {readonly string[]} ended nodes whose process is gone
 * @property {number} elections terms that began meanwhile
 * @property {number} longestTurnMs of the event loop of any node, in processor time
 * @property {number} peakMiB resident memory of the largest node
 * @property {number} unauthenticated requests that the nodes rejected for lack of credentials
 * @property {number} share honest clients' throughput during the attack, as a share of that before
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { constants, setPriority, tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { connect } from 'quorate-kv';

import { Cluster } from '../../support/harness/cluster.mjs';
import { waitFor } from '../../support/harness/wait-for.mjs';

const ATTACKS = fileURLToPath(new URL('kinds/', import.meta.url));
const PROBE = pathToFileURL(fileURLToPath(new URL('loop-probe.mjs', import.meta.url))).href;
const ATTACKER = fileURLToPath(new URL('attack-process.mjs', import.meta.url));
const ANONYMOUS_ATTACKER = fileURLToPath(new URL('anonymous-attack-process.mjs', import.meta.url));
/** How long each attack runs without credentials. */
const ANONYMOUS_MS = { full: 20_000, small: 500 };
const ATTACKER_ADDRESS = '127.0.0.2';
/** Small enough for an attack to fill in seconds, and large enough for a small cluster. */
const HEAP_MIB = 192;
const HONEST_CLIENTS = 4;
/**
 * The time before the throughput of honest clients is measured. V8 needs some 15 s to compile the nodes'
 * code. Small attacks do not wait for that, so their share is relative to a slower node, and too high by a
 * factor of up to three.
 */
const WARM_UP_MS = { full: 15_000, small: 1_000 };
const BEFORE_MS = 2_000;

/** Limits that no attack may exceed (docs/reference/limits.md). */
const MAX_TURN_MS = 100;
const MIN_SHARE = 1 / 3;
const MAX_PEAK_MIB = 1_536;

/**
 * Describes each violated limit of docs/reference/limits.md that must hold on a machine of any speed.
 * @param {Outcome} outcome
 */
export function violationsOf({ ended, peakMiB }) {
  return [
    ...ended.map((each) => `a node ended: ${each}`),
    ...(peakMiB > MAX_PEAK_MIB ? [`a node used ${peakMiB} MiB of memory`] : []),
  ];
}

/**
 * Describes each missed bound on elections, time and throughput. A busy machine can also cause these.
 * @param {Outcome} outcome @param {Pick<Attack, 'fillsStore'>} attack
 */
export function missesOf({ elections, longestTurnMs: turnMs, share }, { fillsStore = false }) {
  return [
    ...(elections > 0 && !fillsStore ? [`the leader changed: ${elections} new terms`] : []),
    ...(turnMs > MAX_TURN_MS ? [`a turn of the event loop took ${turnMs} ms of processor time`] : []),
    ...(share < MIN_SHARE && !fillsStore
      ? [`honest clients kept ${Math.round(100 * share)} % of their throughput`]
      : []),
  ];
}

/** The names of all attacks. */
export async function attackNames() {
  const files = await readdir(ATTACKS);
  return files.filter((file) => file.endsWith('.mjs')).map((file) => path.basename(file, '.mjs'));
}

/** @param {string} name @returns {Promise<Attack>} */
export async function attackNamed(name) {
  const { attack } = await import(pathToFileURL(path.join(ATTACKS, `${name}.mjs`)).href);
  return attack;
}

/**
 * `change` replaces parts of the attack's size, such as `forMs`.
 * @param {string} name @param {'full' | 'small'} size @param {Readonly<Record<string, unknown>>} [change]
 * @returns {Promise<Outcome>}
 */
export async function runAttack(name, size, change = {}) {
  const attack = await attackNamed(name);
  return await measure(attack, { size, tls: false }, (cluster, leader) => {
    const target = { cluster, leader, size: { ...attack[size], ...change }, localAddress: ATTACKER_ADDRESS };
    return [ATTACKER, path.join(ATTACKS, `${name}.mjs`), JSON.stringify(target)];
  });
}

/**
 * Runs attacks one after another against nodes with TLS, without a certificate or token.
 * @param {readonly string[]} names @param {'full' | 'small'} size @returns {Promise<Outcome>}
 */
export async function runAnonymously(names, size) {
  return await measure({}, { size, tls: true }, ({ nodes }, { id: leader }) => {
    const plan = { names, size, eachMs: ANONYMOUS_MS[size], nodes, leader, localAddress: ATTACKER_ADDRESS };
    return [ANONYMOUS_ATTACKER, JSON.stringify(plan)];
  });
}

/**
 * @param {Pick<Attack, 'heapMiB' | 'nodeArgs' | 'fillsStore'>} attack
 * @param {{ size: 'full' | 'small', tls: boolean }} setup
 * @param {(cluster: AttackContext['cluster'], leader: Target) => readonly string[]} attacker returns the
 *   arguments of its process
 * @returns {Promise<Outcome>}
 */
async function measure(attack, { size, tls }, attacker) {
  const isSmall = size === 'small';
  const heap = isSmall ? ` --max-old-space-size=${attack.heapMiB ?? HEAP_MIB}` : '';
  const turns = await mkdtemp(path.join(tmpdir(), 'quorate-turns-'));
  const cluster = await Cluster.plan({
    tls,
    args: isSmall ? (attack.nodeArgs ?? []) : [],
    env: { NODE_OPTIONS: `--import ${PROBE}${heap}`, QUORATE_LOOP_PROBE: turns },
  });
  /** @type {HonestClients | null} */
  let honest = null;
  try {
    await cluster.startAll();
    const leader = await cluster.leader();
    const { term } = await leader.status();
    honest = await HonestClients.start(cluster.endpoints, cluster.backend.clientKeys);
    await pause(WARM_UP_MS[size]);
    honest.takeRate();
    await pause(BEFORE_MS);
    const before = honest.takeRate();
    const beganAt = Date.now();
    const nodes = cluster.nodes.map(({ id, client, peer }) => ({ id, client, peer }));
    const target = { id: leader.id, client: leader.client, peer: leader.peer };
    await attackWith(attacker({ nodes, endpoints: cluster.endpoints }, target));
    const during = honest.takeRate();
    const ended = cluster.nodes.filter((node) => !node.alive).map((node) => `${node.id}:\n${node.tail(20)}`);
    const peaks = await Promise.all(cluster.alive.map(({ pid }) => peakResidentMiB(pid)));
    const statuses = ended.length > 0 ? [] : await cluster.fullyRecovered();
    const rejections = statuses.flatMap((status) => Object.values(status.unauthenticated));
    if (ended.length === 0 && attack.fillsStore !== true) await honest.served();
    return {
      ended,
      elections: Math.max(term, ...statuses.map((status) => status.term)) - term,
      longestTurnMs: await longestTurnMs(turns, beganAt),
      peakMiB: Math.round(Math.max(...peaks)),
      unauthenticated: rejections.reduce((sum, count) => sum + count, 0),
      share: during / before,
    };
  } finally {
    await honest?.stop();
    await cluster.dispose();
    await rm(turns, { recursive: true });
  }
}

/** @param {readonly string[]} args */
async function attackWith(args) {
  const child = spawn(process.execPath, args, {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  // A real attacker has its own CPUs. Lower the priority of this one, so that it does not take CPU time from
  // the honest clients.
  if (child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL);
  const [code, signal] = await once(child, 'exit');
  if (code !== 0) throw new Error(`the attack itself failed: exit code ${code}, signal ${signal}`);
}

/** Clients that each write values in sequence, and count the acknowledged ones. */
class HonestClients {
  #acknowledged = 0;
  #sinceMs = performance.now();
  #isStopped = false;
  /** @type {readonly Promise<void>[]} */
  #loops;

  /** @param {readonly Awaited<ReturnType<typeof connect>>[]} clients */
  constructor(clients) {
    this.#loops = clients.map((db, place) => this.#write(db, place));
  }

  /** @param {string} endpoints @param {string | null} tls the directory with a client's certificates */
  static async start(endpoints, tls) {
    const options = tls === null ? {} : { tls };
    return new HonestClients(
      await Promise.all(Array.from({ length: HONEST_CLIENTS }, () => connect(endpoints, options))),
    );
  }

  /** Returns the acknowledged writes per second since the last call. */
  takeRate() {
    const nowMs = performance.now();
    const rate = (this.#acknowledged * 1_000) / (nowMs - this.#sinceMs);
    this.#acknowledged = 0;
    this.#sinceMs = nowMs;
    return rate;
  }

  /** Resolves when a further write is acknowledged. */
  async served() {
    const before = this.#acknowledged;
    await waitFor('a write of an honest client', () => this.#acknowledged > before || undefined);
  }

  async stop() {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /**
   * Writes until stopped. A rejected write is not an error; it only lowers the measured throughput.
   * @param {Awaited<ReturnType<typeof connect>>} db @param {number} place
   */
  async #write(db, place) {
    for (let count = 0; !this.#isStopped; count += 1) {
      const written = await db.put(`honest/${place}`, String(count)).catch(() => null);
      if (written === null) await pause(10);
      else this.#acknowledged += 1;
    }
    await db.close();
  }
}

/** @param {number} pid */
async function peakResidentMiB(pid) {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Number(/^VmHWM:\s+(\d+) kB$/mu.exec(status)?.[1] ?? 0) / 1_024;
}

/**
 * Turns before the attack do not count: to load its code, a node needs more than a tenth of a second.
 *
 * @param {string} dir @param {number} beganAt
 */
async function longestTurnMs(dir, beganAt) {
  const files = await readdir(dir);
  const texts = await Promise.all(files.map((file) => readFile(path.join(dir, file), 'utf8')));
  const turns = texts.flatMap((text) => text.trim().split('\n')).map((line) => line.split(' ').map(Number));
  return Math.round(Math.max(0, ...turns.map(([at = 0, ms = 0]) => (at < beganAt ? 0 : ms))));
}
