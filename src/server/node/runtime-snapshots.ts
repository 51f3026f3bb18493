/** Connects the snapshots of a runtime to its loop, its log and its peers. */
import type { LogPosition } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { ActiveRuntime } from '../contract/active-runtime.ts';
import { createDecisionLogger } from '../host/logger.ts';
import { randomUint32 } from '../host/node-host.ts';
import type { NodeLoop } from '../loop/node-loop.ts';
import { BackgroundRateLimiter } from '../maintenance/snapshots/background-rate-limiter.ts';
import type { AppliedLogState } from '../maintenance/snapshots/builder.ts';
import { Snapshots } from '../maintenance/snapshots/snapshots.ts';
import { isDiskLow, maxSnapshotBytes } from '../maintenance/space/disk-thresholds.ts';
import type { RuntimeDeps, RuntimeStores } from './runtime-types.ts';

export function createSnapshots(
  runtime: ActiveRuntime & { readonly loop: NodeLoop },
  stores: RuntimeStores,
  { settings, host, log, peers, disk, report }: RuntimeDeps,
  diskFailed: (error: unknown) => void,
): Snapshots {
  const { raft, machine, loop, meters } = runtime;
  const { snapshotLogBytes, diskReserveBytes } = settings;
  const explain = createDecisionLogger('debug', log);
  return new Snapshots(
    {
      timers: loop.timers,
      appliedState: () => appliedStateOf(raft, loop.applier.applied),
      appliedBytes: () => loop.applier.bytes,
      connectedFollowers: () => raft.status().peers.filter(({ id }) => peers.linked.has(id)),
      store: stores.snapshots,
      machine,
      clock: host.clock,
      writeLimiter: new BackgroundRateLimiter(host.clock, () => loop.applier.bytes),
      stages: meters.stages,
      clusterId: stores.genesis.clusterId,
      committedAtStart: stores.log.recovered.commitHint,
      everyLogBytes: snapshotLogBytes,
      installer: stores.installer,
      explain,
      randomSuffix: () => randomUint32(host).toString(16).padStart(8, '0'),
      spaceFor: (freesBytes) => maxSnapshotBytes(freesBytes, disk.freeBytes, diskReserveBytes),
      // Disk pressure begins below one threshold of free space and clears above a higher one. Passing `true`
      // compares with the higher one, so that the node keeps deleting old snapshots and log entries until the
      // pressure has cleared.
      isLowOnDisk: () => isDiskLow(disk.freeBytes ?? Infinity, diskReserveBytes, true),
      isLowOnMemory: () => loop.space.isLowOnMemory,
      durableTerm: () => raft.durableTerm,
      comparison: peers.states,
    },
    {
      send: peers.sendNow,
      made: ({ id, bytes }) => log.info({ id, bytes }, 'created a snapshot'),
      fetching: ({ id, bytes }, there) => log.info({ id, bytes, there }, 'fetching a snapshot'),
      compact: (through) => {
        explain?.({ about: 'snapshots' }, `compacted the log through entry ${through}`);
        stores.log.compact(through, (base) => runtime.post({ type: 'compacted', base }));
      },
      fetched: (manifest) => report({ type: 'snapshotFetched', manifest }),
      warn: (message) => log.warn({}, message),
      failed: diskFailed,
    },
  );
}

function appliedStateOf(raft: Raft, last: LogPosition): AppliedLogState {
  const { membership, index: membershipIndex } = raft.membershipAt(last.index);
  return {
    last,
    term: raft.status().term,
    membership,
    membershipIndex,
    terms: raft.termsThrough(last.index),
  };
}
