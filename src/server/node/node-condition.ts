/** Says why a node does not serve: its phase, and what it waits for. */

import type { NodeCondition } from '../../admin/status.ts';
import { describeRetirement } from '../recovery/survivor.ts';
import type { NodeRuntime } from './node-runtime.ts';
import { directoryOf, isStopping, type NodeState, peersOf } from './node-state.ts';

export function nodeConditionOf(
  state: NodeState,
  runtime: NodeRuntime | null,
  self: string,
  disk: { readonly waitingFor: string | null },
): NodeCondition {
  const { isServing = false, repairReason = null, stallReason = null } = runtime ?? {};
  if (isServing) return { phase: isStopping(state) ? 'stopping' : 'serving', waitingFor: '' };
  const directory = directoryOf(state);
  const peers = peersOf(state);
  const retirement =
    directory === null ? null : describeRetirement(directory.identity, directory.retainedDirectories);
  if (retirement !== null) return { phase: 'retired', waitingFor: retirement };
  const fork = peers?.forks.list.find(({ stopped }) => stopped === self);
  if (fork !== undefined) return { phase: 'forked', waitingFor: fork.message };
  if (stallReason !== null) return { phase: 'stalled', waitingFor: repairReason ?? stallReason };
  if (repairReason !== null) return { phase: 'repairing', waitingFor: repairReason };
  const waitingFor = disk.waitingFor ?? peers?.search.waitingFor ?? 'opening the data directory';
  if ((directory?.identity.replaces ?? null) !== null) return { phase: 'repairing', waitingFor };
  return { phase: isStopping(state) ? 'stopping' : 'starting', waitingFor };
}
