/** Says why a node does not serve: its phase, and what it waits for. */
import type { IdentityRecord, KeptFolder } from '../../storage/index.ts';
import type { Peers } from '../cluster/peers.ts';
import type { NodeSettings } from '../config/settings.ts';
import { describeRetirement } from '../restore/recovery/survivor.ts';
import type { NodeCondition } from '../status/node-status.ts';
import type { CoreLifecycle } from './core-lifecycle.ts';

export interface ConditionSources {
  readonly settings: NodeSettings;
  /** The phase if nothing is wrong with the node: starting, serving or stopping. */
  readonly phase: NodeCondition['phase'];
  readonly identity: IdentityRecord | null;
  readonly keptFolders: readonly KeptFolder[];
  readonly lifecycle: Pick<CoreLifecycle, 'core' | 'repairReason' | 'stallReason'> | null;
  readonly peers: Pick<Peers, 'forks' | 'waitingFor'> | null;
  readonly disk: { readonly waitingFor: string | null };
}

export function conditionOf(sources: ConditionSources): NodeCondition {
  const { settings, phase, identity, lifecycle, peers, disk } = sources;
  const { core = null, repairReason = null, stallReason = null } = lifecycle ?? {};
  if (core !== null) return { phase, waitingFor: '' };
  const retirement = identity === null ? null : describeRetirement(identity, sources.keptFolders);
  if (retirement !== null) return { phase: 'retired', waitingFor: retirement };
  const fork = peers?.forks.list.find(({ stopped }) => stopped === settings.id);
  if (fork !== undefined) return { phase: 'forked', waitingFor: fork.message };
  if (stallReason !== null) return { phase: 'stalled', waitingFor: repairReason ?? stallReason };
  if (repairReason !== null) return { phase: 'repairing', waitingFor: repairReason };
  const waitingFor = disk.waitingFor ?? peers?.waitingFor ?? 'opening the data directory';
  return { phase: (identity?.replaces ?? null) === null ? phase : 'repairing', waitingFor };
}
