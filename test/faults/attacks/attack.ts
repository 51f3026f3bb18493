/**
 * Runs an attack of test/faults/attacks/kinds/ against three real nodes with honest clients, and measures
 * its effect on both.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { constants, setPriority, tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { connect, type Db } from 'quorate-kv';

import { Cluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

/** A node and its addresses, as `host:port`. */
export interface Target {
  readonly id: string;
  readonly client: string;
  readonly peer: string;
}

export interface TargetCluster {
  readonly nodes: readonly Target[];
  readonly endpoints: string;
}

export type SizeName = 'full' | 'small';

/** The parameters of any attack, such as its number of connections. */
type AnySize = Readonly<Record<string, unknown>>;

export interface AttackContext<Size = AnySize> {
  readonly cluster: TargetCluster;
  /** The leader when the attack begins. */
  readonly leader: Target;
  /** The attack's `full` or `small` parameters. */
  readonly size: Size;
  /** The address that the attacker connects from. Honest clients use 127.0.0.1. */
  readonly localAddress: string;
  readonly signal: AbortSignal;
}

export interface Attack<Size = AnySize> {
  readonly title: string;
  /** A size that would crash a node or block other clients if the node did not limit such requests. */
  readonly full: Size;
  /** A size that would do the same to nodes with a small heap. Absent if that takes a minute. */
  readonly small?: Size;
  /** Additional arguments of `quorate start`, for the small size. */
  readonly nodeArgs?: readonly string[];
  /** The heap limit of each node, for the small size. Defaults to `HEAP_MIB`. */
  readonly heapMiB?: number;
  /**
   * Whether the attack fills the store. All writes are then rejected for a while, and a leader without space
   * transfers its leadership, so throughput and leader changes are not checked.
   */
  readonly fillsStore?: boolean;
  /** Whether some of the attack's clients are honest. If so, it does not run at low priority. */
  readonly isHonest?: boolean;
  /** Resolves when the attack has done all it can. */
  readonly run: (context: AttackContext<Size>) => Promise<void>;
}

export interface Outcome {
  /** The id and the last output of each node that has exited. */
  readonly ended: readonly string[];
  /** The number of terms that began during the attack. */
  readonly elections: number;
  /** The longest event-loop turn of any node, in CPU time. */
  readonly longestTurnMs: number;
  /** The peak resident memory of the largest node. */
  readonly peakMiB: number;
  /** The number of requests that the nodes rejected for lack of credentials. */
  readonly unauthenticated: number;
  /** The throughput of honest clients during the attack, as a share of their throughput before it. */
  readonly share: number;
}

const ATTACKS = fileURLToPath(new URL('kinds/', import.meta.url));
const PROBE = pathToFileURL(fileURLToPath(new URL('loop-probe.mjs', import.meta.url))).href;
const ATTACKER = fileURLToPath(new URL('attack-process.ts', import.meta.url));
const ANONYMOUS_ATTACKER = fileURLToPath(new URL('anonymous-attack-process.ts', import.meta.url));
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

/** Describes each violated limit of docs/reference/limits.md that must hold on a machine of any speed. */
export function violationsOf({ ended, peakMiB }: Outcome): string[] {
  return [
    ...ended.map((each) => `a node ended: ${each}`),
    ...(peakMiB > MAX_PEAK_MIB ? [`a node used ${peakMiB} MiB of memory`] : []),
  ];
}

/** Describes each missed bound on elections, time and throughput. A busy machine can also cause these. */
export function missesOf(
  { elections, longestTurnMs: turnMs, share }: Outcome,
  { fillsStore = false }: Pick<Attack, 'fillsStore'>,
): string[] {
  return [
    ...(elections > 0 && !fillsStore ? [`the leader changed: ${elections} new terms`] : []),
    ...(turnMs > MAX_TURN_MS ? [`a turn of the event loop took ${turnMs} ms of CPU time`] : []),
    ...(share < MIN_SHARE && !fillsStore
      ? [`honest clients kept ${Math.round(100 * share)} % of their throughput`]
      : []),
  ];
}

/** Returns the names of all attacks. */
export async function attackNames(): Promise<string[]> {
  const files = await readdir(ATTACKS);
  return files.filter((file) => file.endsWith('.ts')).map((file) => path.basename(file, '.ts'));
}

export async function attackNamed(name: string): Promise<Attack> {
  const { attack } = await import(pathToFileURL(path.join(ATTACKS, `${name}.ts`)).href);
  return attack;
}

/** Runs one attack. `change` replaces parts of the attack's size, such as `forMs`. */
export async function runAttack(name: string, size: SizeName, change: AnySize = {}): Promise<Outcome> {
  const attack = await attackNamed(name);
  return await measure(attack, { size, tls: false }, (cluster, leader) => {
    const target = { cluster, leader, size: { ...attack[size], ...change }, localAddress: ATTACKER_ADDRESS };
    return [ATTACKER, path.join(ATTACKS, `${name}.ts`), JSON.stringify(target)];
  });
}

/** Runs attacks one after another against nodes with TLS, without a certificate or token. */
export async function runAnonymously(names: readonly string[], size: SizeName): Promise<Outcome> {
  return await measure({}, { size, tls: true }, ({ nodes }, { id: leader }) => {
    const plan = { names, size, eachMs: ANONYMOUS_MS[size], nodes, leader, localAddress: ATTACKER_ADDRESS };
    return [ANONYMOUS_ATTACKER, JSON.stringify(plan)];
  });
}

/** Measures an attack on a new cluster. `attacker` returns the arguments of the attacking process. */
async function measure(
  attack: Pick<Attack, 'heapMiB' | 'nodeArgs' | 'fillsStore'>,
  { size, tls }: { size: SizeName; tls: boolean },
  attacker: (cluster: TargetCluster, leader: Target) => readonly string[],
): Promise<Outcome> {
  const isSmall = size === 'small';
  const heap = isSmall ? ` --max-old-space-size=${attack.heapMiB ?? HEAP_MIB}` : '';
  const turns = await mkdtemp(path.join(tmpdir(), 'quorate-turns-'));
  const cluster = await Cluster.plan({
    tls,
    args: isSmall ? (attack.nodeArgs ?? []) : [],
    env: { NODE_OPTIONS: `--import ${PROBE}${heap}`, QUORATE_LOOP_PROBE: turns },
  });
  let honest: HonestClients | null = null;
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

async function attackWith(args: readonly string[]) {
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
  readonly #loops: readonly Promise<void>[];

  constructor(clients: readonly Db[]) {
    this.#loops = clients.map((db, place) => this.#write(db, place));
  }

  /** Connects the clients. `tls` is the directory with a client's certificates, or null without TLS. */
  static async start(endpoints: string, tls: string | null): Promise<HonestClients> {
    const options = tls === null ? {} : { tls };
    return new HonestClients(
      await Promise.all(Array.from({ length: HONEST_CLIENTS }, () => connect(endpoints, options))),
    );
  }

  /** Returns the acknowledged writes per second since the last call. */
  takeRate(): number {
    const nowMs = performance.now();
    const rate = (this.#acknowledged * 1_000) / (nowMs - this.#sinceMs);
    this.#acknowledged = 0;
    this.#sinceMs = nowMs;
    return rate;
  }

  /** Resolves when a further write is acknowledged. */
  async served(): Promise<void> {
    const before = this.#acknowledged;
    await waitFor('a write of an honest client', () => this.#acknowledged > before || undefined);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** Writes until stopped. A rejected write is not an error; it only lowers the measured throughput. */
  async #write(db: Db, place: number) {
    for (let count = 0; !this.#isStopped; count += 1) {
      const written = await db.put(`honest/${place}`, String(count)).catch(() => null);
      if (written === null) await pause(10);
      else this.#acknowledged += 1;
    }
    await db.close();
  }
}

async function peakResidentMiB(pid: number) {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Number(/^VmHWM:\s+(\d+) kB$/mu.exec(status)?.[1] ?? 0) / 1_024;
}

/** Turns before the attack do not count: to load its code, a node needs more than a tenth of a second. */
async function longestTurnMs(dir: string, beganAt: number) {
  const files = await readdir(dir);
  const texts = await Promise.all(files.map((file) => readFile(path.join(dir, file), 'utf8')));
  const turns = texts.flatMap((text) => text.trim().split('\n')).map((line) => line.split(' ').map(Number));
  return Math.round(Math.max(0, ...turns.map(([at = 0, ms = 0]) => (at < beganAt ? 0 : ms))));
}
