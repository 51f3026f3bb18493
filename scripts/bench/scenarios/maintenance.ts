/**
 * Runs routine maintenance while one client of all nodes makes calls at a fixed rate. Each phase is a
 * procedure followed by a pause. A call belongs to the phase in which it ends, so no call is left out.
 */
import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

import { waitFor } from '../../../test/support/harness/wait-for.ts';
import { percentile } from '../../../test/support/trials/figures.ts';
import type { Backups, Instance, Members, Server } from '../contenders/contract.ts';
import { ask } from '../contenders/etcd.ts';
import { COMMAND_TIMEOUT_MS } from '../contenders/servers.ts';
import { type Figures, MAINTENANCE_PHASES } from '../figure-names.ts';
import { epochMs, generate } from '../generator.ts';
import type { Call } from '../load-protocol.ts';
import { cpuBetween, readCpu } from '../processes.ts';
import type { Trial } from './contract.ts';
import { fill } from './fill.ts';

interface Cluster extends Instance {
  readonly backups: Backups;
  readonly members: Members;
}

interface Roles {
  readonly leader: Server;
  readonly follower: Server;
}

type Phase = (typeof MAINTENANCE_PHASES)[number]['phase'];

/**
 * The times of a phase, in milliseconds since the epoch. The procedure ends at `doneAt`, and the pause at
 * `endedAt`.
 */
interface Timing {
  readonly phase: Phase;
  readonly begunAt: number;
  readonly doneAt: number;
  readonly endedAt: number;
}

const KEYS = 500_000;
/** etcd 3.5 truncates its log after this many entries. Until then, a new member would replay all of it. */
const ETCD_SNAPSHOT_COUNT = 100_000;
/** The timeout is the default of `etcdctl`. */
const LOAD = { perSecond: 1_000, operation: 'get', putShare: 0.2, timeoutMs: 5_000 } as const;
/** etcd rejects a membership change until its members have been connected for this long. */
const ETCD_HEALTH_INTERVAL_MS = 5_000;
/** Lets delayed calls end in their own phase, and keeps etcd's wait out of the next phase. */
const PAUSE_MS = Math.max(LOAD.timeoutMs, ETCD_HEALTH_INTERVAL_MS) + 1_000;

const PROCEDURES: Readonly<Record<Phase, (cluster: Cluster, nodes: Roles) => Promise<unknown>>> = {
  steady: () => Promise.resolve(),
  backup: (cluster, { follower }) => cluster.backups.save(follower, `${follower.dataDir}.backup`),
  async followerRestart(cluster, { follower }) {
    await follower.stop();
    follower.launch();
    await untilRejoined(cluster, follower);
  },
  async leaderKill(cluster, { leader }) {
    await leader.kill9();
    await cluster.leader();
    leader.launch();
    await untilRejoined(cluster, leader);
  },
  async replacement(cluster, { follower }) {
    await follower.kill9();
    await rm(follower.dataDir, { recursive: true });
    await cluster.members.replace(follower);
    await untilRejoined(cluster, follower);
  },
};

export async function maintenance(trial: Trial): Promise<Figures> {
  const { contender, name, instance, warmupMs, scale } = trial;
  const { servers, backups, members } = instance;
  if (backups === undefined || members === undefined) throw new Error('this contender has no maintenance');
  const cluster = { ...instance, backups, members };
  const keySpace = Math.ceil(KEYS * scale);
  await fill(trial, keySpace);
  await trial.generator.measure(contender, [instance.addressOf(await instance.leader())], {
    keys: 'sequential',
    count: Math.ceil(ETCD_SNAPSHOT_COUNT * scale),
    outstanding: 256,
  });
  for (const server of servers) await untilRejoined(cluster, server);

  const targets = servers.map((server) => instance.addressOf(server));
  const generator = await generate(contender, name, targets, { ...LOAD, keySpace, recordsCalls: true });
  try {
    // Background CPU is measured in the warm-up, because the procedures start and stop processes.
    const pids = servers.map((server) => server.pid);
    const before = readCpu(pids, generator.pid);
    await sleep(warmupMs);
    const { othersPercent } = cpuBetween(before, readCpu(pids, generator.pid));
    const timings = await runPhases(cluster);
    const { result } = await generator.end();
    if (result.lastError !== '') process.stderr.write(`  last failed call: ${result.lastError}\n`);
    return { ...figuresOf(timings, result.calls ?? []), othersPercent };
  } finally {
    await generator.end();
  }
}

async function runPhases(cluster: Cluster) {
  const timings: Timing[] = [];
  let begunAt = epochMs();
  let nodes = await rolesIn(cluster);
  for (const { phase, about } of MAINTENANCE_PHASES) {
    process.stderr.write(`  ${Math.round(process.uptime())} s: ${about}\n`);
    await PROCEDURES[phase](cluster, nodes);
    const doneAt = epochMs();
    await sleep(PAUSE_MS);
    nodes = await rolesIn(cluster);
    const endedAt = epochMs();
    timings.push({ phase, begunAt, doneAt, endedAt });
    begunAt = endedAt;
  }
  return timings;
}

async function rolesIn(cluster: Cluster) {
  const leader = await cluster.leader();
  const follower = cluster.servers.find((server) => server.id !== leader.id);
  if (follower === undefined) throw new Error('there is no follower');
  return { leader, follower };
}

/** Waits until the node reports that it is a voter, and has then applied a new write. */
async function untilRejoined(cluster: Cluster, server: Server) {
  await until(`${server.id} as a voter`, () => cluster.members.isVoter(server));
  const key = `marker-${randomUUID()}`;
  await until(`a put of ${key}`, async () => {
    // Both systems serve etcd's JSON gateway.
    await ask((await cluster.leader()).ports?.[0], 'kv/put', { key: btoa(key) }, LOAD.timeoutMs);
    return true;
  });
  await until(`${server.id} with ${key}`, () => cluster.holds(server, key));
}

async function until(what: string, isMet: () => Promise<boolean>) {
  await waitFor(what, async () => (await isMet()) || undefined, COMMAND_TIMEOUT_MS);
}

function figuresOf(timings: readonly Timing[], calls: readonly Call[]) {
  const figures: Figures = {};
  for (const { phase, begunAt, doneAt, endedAt } of timings) {
    const ended = calls.filter((call) => call.endedAt >= begunAt && call.endedAt < endedAt);
    if (ended.length === 0) throw new Error(`no call ended in the phase ${phase}`);
    const latenciesMs = ended.map(({ latencyMs }) => latencyMs);
    if (phase !== 'steady') figures[`${phase}Seconds`] = (doneAt - begunAt) / 1_000;
    figures[`${phase}P99Ms`] = percentile(latenciesMs, 0.99);
    figures[`${phase}MaxMs`] = percentile(latenciesMs, 1);
    figures[`${phase}Failed`] = ended.filter((call) => !call.isOk || call.latencyMs > LOAD.timeoutMs).length;
  }
  return figures;
}
