/** Builds the options for peer connections, including the identity that this node sends in the handshake. */
import type { IdentityRecord } from '../../../storage/index.ts';
import type { PeerIdentity, PeerLinksOptions } from '../../../transport/index.ts';
import { maxPeerFrameBytes } from '../../../wire/defaults.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import { DEFAULT_HISTORY } from '../../../wire/node-defaults.ts';
import { FEATURE_LEVELS } from '../../../wire/versions.ts';
import { historyBytesFor } from '../../config/memory-limits.ts';
import type { NodeSettings } from '../../config/settings.ts';
import { type NodeHost, randomUint32 } from '../../host/node-host.ts';

const MAX_SHOWN_LENGTH = 200;

/** The settings that should be the same on all nodes, by name. */
export function sharedSettings(settings: NodeSettings): Readonly<Record<string, string>> {
  const { heartbeatMs, minElectionTimeoutMs, maxElectionTimeoutMs, limits, history } = settings;
  const { maxKeyBytes, maxValueBytes, maxRequestBytes } = limits;
  const { auditWrites, auditReads } = settings;
  // Machines with different memory have different defaults, which deserves no warning.
  const isDefault = history.retainedBytes === historyBytesFor(settings.memoryBytes);
  const retainedBytes = isDefault ? DEFAULT_HISTORY.retainedBytes : history.retainedBytes;
  const shared = {
    heartbeatMs,
    minElectionTimeoutMs,
    maxElectionTimeoutMs,
    maxKeyBytes,
    maxValueBytes,
    maxRequestBytes,
    historyRetentionMs: history.retentionMs === Infinity ? 'unset' : history.retentionMs,
    historyRetentionRevisions: history.retainedRevisions,
    historyRetentionBytes: history.softLimit === undefined ? retainedBytes : 'unset',
    // A peer of 0.3 would warn of a setting that it lacks.
    ...(settings.preserveTtls && { preserveTtls: true }),
    // The text of `auditWrites` may be long, so only its beginning is sent to other nodes for comparison.
    ...(auditWrites.length === 0 ? {} : { auditWrites: auditWrites.join(' ').slice(0, MAX_SHOWN_LENGTH) }),
    ...(auditReads.length === 0 ? {} : { auditReads: auditReads.join(' ').slice(0, MAX_SHOWN_LENGTH) }),
  };
  return Object.fromEntries(Object.entries(shared).map(([name, value]) => [name, String(value)]));
}

/** What this node sends to every other node when it connects. */
function selfIdentity(settings: NodeSettings, incarnation: string, host: NodeHost): PeerIdentity {
  const { min: minLevel, max: maxLevel } = host.levels ?? FEATURE_LEVELS;
  return {
    minLevel,
    maxLevel,
    clusterName: settings.clusterName,
    nodeId: settings.id,
    incarnation,
    processId: host.newProcessId(),
    voters: settings.peers.map(({ id }) => id).toSorted(),
    client: formatEndpoint(settings.clientAdvertise),
    zone: settings.zone,
    settings: sharedSettings(settings),
  };
}

/** Returns the options for the connections to other nodes. */
export function linkOptions(
  settings: NodeSettings,
  identity: IdentityRecord,
  host: NodeHost,
): PeerLinksOptions {
  return {
    self: selfIdentity(settings, identity.incarnation, host),
    genesis: identity.genesis,
    peers: settings.peers,
    heartbeatMs: settings.heartbeatMs,
    maxFrameBytes: maxPeerFrameBytes(settings.limits.maxRequestBytes),
    random: () => randomUint32(host) / 2 ** 32,
    clock: host.clock,
    dial: host.dialPeer,
  };
}

/** Returns the address at which the other nodes reach this one, as `host:port`. */
export function localPeerAddress({ id, peers, peerListen }: NodeSettings): string {
  return formatEndpoint(peers.find((each) => each.id === id)?.address ?? peerListen);
}
