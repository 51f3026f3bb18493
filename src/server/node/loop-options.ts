import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { KeyRanges } from '../authorization/key-ranges.ts';
import { parseKeys } from '../config/keys-text.ts';
import { coreTuning } from '../contract/core-tuning.ts';
import type { NodeHost } from '../contract/host.ts';
import type { CoreStores } from './core-io.ts';
import type { NodeLoopOptions } from '../contract/loop-io.ts';
import type { Meters } from '../metrics/meters.ts';
import type { NodeSettings } from '../config/settings.ts';

/** Builds the options of `NodeLoop` from the settings and from the data on disk. */
export function loopOptions(
  settings: NodeSettings,
  genesis: Genesis,
  { self, log, restored }: CoreStores,
  { tap, rules, coreTuning: changes }: NodeHost,
  meters: Meters,
): NodeLoopOptions {
  const { entryBytesMax, openMin, openAtFirst, proposedBytesMax, heldBytesMax } = coreTuning(
    settings.memoryBytes,
    changes,
  );
  return {
    facts: {
      self,
      clusterId: genesis.clusterId,
      client: formatEndpoint(settings.clientAdvertise),
    },
    limits: settings.limits,
    entryBytesMax,
    openMin,
    openAtFirst,
    proposedBytesMax,
    heldBytesMax,
    history: settings.history,
    clusterTimeMs: Math.max(log.clusterTimeMs, restored.machine.clusterTimeMs),
    restored: restored.last,
    heartbeatMs: settings.heartbeatMs,
    electionTimeoutMaxMs: settings.electionTimeoutMaxMs,
    meters,
    rules: rules?.rules ?? null,
    auditedWrites: auditedWrites(settings),
    ...(tap === undefined ? {} : { tap }),
  };
}

function auditedWrites({ auditWrites = [] }: NodeSettings): KeyRanges | null {
  if (auditWrites.length === 0) return null;
  return new KeyRanges(
    auditWrites.map((text) => {
      const keys = parseKeys(text);
      if (keys !== null) return keys;
      throw new QuorateError('CONFIG_INVALID', `auditWrites has "${text}", which is not a key or a prefix`);
    }),
  );
}
