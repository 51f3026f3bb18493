/** Builds the options of a runtime's Raft core and loop, from the settings and from the data on disk. */
import { KeyRangeSet } from '../../kv/access/key-ranges.ts';
import type { RaftOptions } from '../../raft/contract/io.ts';
import { QuorateError } from '../../wire/errors.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { leaderRankOf } from '../../wire/names/zones.ts';
import { parseKeyRange } from '../config/key-patterns.ts';
import { runtimeTuning } from '../config/runtime-tuning.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { NodeLoopOptions } from '../contract/loop-types.ts';
import { createDecisionLogger } from '../host/logger.ts';
import { type NodeHost, randomUint32 } from '../host/node-host.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { RuntimeDeps, RuntimeStores } from './runtime-types.ts';

export function buildRaftOptions({ self }: RuntimeStores, { settings, host, log }: RuntimeDeps): RaftOptions {
  return {
    id: self,
    heartbeatMs: settings.heartbeatMs,
    minElectionTimeoutMs: settings.minElectionTimeoutMs,
    maxElectionTimeoutMs: settings.maxElectionTimeoutMs,
    ...runtimeTuning(settings.memoryBytes, host.runtimeTuning),
    random: () => randomUint32(host),
    termId: randomUint32(host),
    explain: createDecisionLogger('debug', log),
    leaderRankOf,
    warn: createDecisionLogger('warn', log),
  };
}

export function buildLoopOptions(
  settings: NodeSettings,
  { self, genesis, log, restored }: RuntimeStores,
  { tap, extraPauseMs, runtimeTuning: changes }: NodeHost,
  meters: NodeMetrics,
): NodeLoopOptions {
  const { maxEntryBytes, minOpenLimit, initialOpenLimit, maxProposedBytes, maxOpenRequestBytes } =
    runtimeTuning(settings.memoryBytes, changes);
  return {
    identity: {
      self,
      clusterId: genesis.clusterId,
      originalClusters: genesis.recoveryOrigin?.originalClusters,
      client: formatEndpoint(settings.clientAdvertise),
    },
    limits: settings.limits,
    maxEntryBytes,
    minOpenLimit,
    initialOpenLimit,
    maxProposedBytes,
    maxOpenRequestBytes,
    history: settings.history,
    preserveTtls: settings.preserveTtls,
    extraPauseMs,
    clusterTimeMs: Math.max(log.clusterTimeMs, restored.machine.clusterTimeMs),
    restored: restored.last,
    heartbeatMs: settings.heartbeatMs,
    maxElectionTimeoutMs: settings.maxElectionTimeoutMs,
    meters,
    hasTls: settings.tls !== null,
    auditedWrites: auditedKeys('auditWrites', settings),
    auditedReads: auditedKeys('auditReads', settings),
    ...(tap === undefined ? {} : { tap }),
  };
}

function auditedKeys(setting: 'auditWrites' | 'auditReads', settings: NodeSettings): KeyRangeSet | null {
  const patterns = settings[setting] ?? [];
  if (patterns.length === 0) return null;
  return new KeyRangeSet(
    patterns.map((text) => {
      const keys = parseKeyRange(text);
      if (keys !== null) return keys;
      throw new QuorateError(
        'CONFIG_INVALID',
        `${setting} contains "${text}", which is not a key or a prefix`,
      );
    }),
  );
}
