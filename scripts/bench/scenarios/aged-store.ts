/**
 * Measures the footprint of one node whose few keys were overwritten many times: after a burst, and at steady
 * state.
 */
import { cp, rename, rm, stat } from 'node:fs/promises';

import type { Server } from '../contenders/contract.ts';
import { etcdGenerator } from '../contenders/etcd.ts';
import type { Figures } from '../figure-names.ts';
import { keyOf } from '../keys.ts';
import type { Order } from '../load-protocol.ts';
import { anonymousRssMib, cpuBetween, diskMib, readCpu } from '../processes.ts';
import { startAndAwaitKey } from './catch-up.ts';
import type { Trial } from './contract.ts';

const KEYS = 5_000;
/** Each phase ends with a new key. A restarted node that has it has replayed the whole log. */
const BURST_LAST_KEY = KEYS;
const QUIET_LAST_KEY = KEYS + 1;
const BURST_PUTS = 1_300_000;
const QUIET_MS = 15 * 60_000;
const QUIET_PER_SECOND = 50;
/** About 32 MiB of these puts, which is what Quorate retains by default. */
const RETAINED_REVISIONS = 100_000;
const MIB = 2 ** 20;

export async function agedStore(trial: Trial): Promise<Figures> {
  const { instance, scale } = trial;
  const node = await instance.leader();

  await put(trial, node, { keySpace: KEYS, count: Math.ceil(BURST_PUTS * scale) });
  await put(trial, node, { firstKey: BURST_LAST_KEY, count: 1, outstanding: 1 });
  // A restart now would release memory before the quiet phase, so it is timed later, on a copy. The copy
  // precedes the backup, whose snapshot would shorten the replay.
  const burstDir = `${node.dataDir}.burst`;
  process.kill(node.pid, 'SIGSTOP');
  await cp(node.dataDir, burstDir, { recursive: true }).finally(() => process.kill(node.pid, 'SIGCONT'));
  const burst = await footprint(trial, node);

  await put(trial, node, { keySpace: KEYS, perSecond: QUIET_PER_SECOND, measureMs: QUIET_MS * scale });
  await put(trial, node, { firstKey: QUIET_LAST_KEY, count: 1, outstanding: 1 });
  const steady = await footprint(trial, node);
  await node.kill9();
  const steadyRestart = await restart(trial, node, keyOf(QUIET_LAST_KEY));
  const compacted = await afterCompaction(trial, node);

  await node.kill9();
  await rm(node.dataDir, { recursive: true });
  await rename(burstDir, node.dataDir);
  const burstRestart = await restart(trial, node, keyOf(BURST_LAST_KEY));
  return {
    ...steady,
    ...steadyRestart,
    ...compacted,
    burstRestartSeconds: burstRestart.restartSeconds,
    burstRestartCpuSeconds: burstRestart.restartCpuSeconds,
    burstAnonymousMib: burst.anonymousMib,
    burstBackupMib: burst.backupMib,
    burstDiskMib: burst.diskMib,
  };
}

/** Returns no figures for a contender that compacts by default. */
async function afterCompaction(trial: Trial, node: Server): Promise<Figures> {
  if (trial.instance.compact === undefined) return {};
  await trial.instance.compact(node, Math.ceil(RETAINED_REVISIONS * trial.scale));
  await node.kill9();
  const { restartSeconds, restartCpuSeconds } = await restart(trial, node, keyOf(QUIET_LAST_KEY));
  const sizes = await footprint(trial, node);
  return {
    compactedRestartSeconds: restartSeconds,
    compactedRestartCpuSeconds: restartCpuSeconds,
    compactedAnonymousMib: sizes.anonymousMib,
    compactedBackupMib: sizes.backupMib,
    compactedDiskMib: sizes.diskMib,
  };
}

async function put({ contender, generator, instance }: Trial, node: Server, order: Partial<Order>) {
  const { result } = await generator.measure(
    { ...contender, generator: etcdGenerator },
    [instance.addressOf(node)],
    { keys: 'sequential', ...order },
  );
  if (result.failed > 0) throw new Error(`${result.failed} puts failed`);
}

/** Saves the backup last, because that can change the other figures. */
async function footprint({ instance: { backups } }: Trial, node: Server) {
  if (backups === undefined) throw new Error('this contender has no backups');
  const sizes = { anonymousMib: anonymousRssMib(node.pid), diskMib: await diskMib(node.dataDir) };
  const file = `${node.dataDir}.backup`;
  await backups.save(node, file);
  const { size } = await stat(file);
  await rm(file);
  return { ...sizes, backupMib: size / MIB };
}

/** Times the start of a killed node, until it is the leader and has `key`. */
async function restart({ instance }: Trial, node: Server, key: string) {
  const before = { ...readCpu([], process.pid), servers: [0] };
  const startedAtMs = performance.now();
  await startAndAwaitKey(instance, node, key);
  await instance.leader();
  const restartSeconds = (performance.now() - startedAtMs) / 1_000;
  const { serversMs, othersPercent } = cpuBetween(before, readCpu([node.pid], process.pid));
  return {
    restartSeconds,
    restartCpuSeconds: serversMs / 1_000,
    restartedAnonymousMib: anonymousRssMib(node.pid),
    othersPercent,
  };
}
