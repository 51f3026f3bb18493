/**
 * Decides whether two nodes may communicate. Each node checks the hello message of the other node, and the
 * connection is used once both have accepted. All functions are pure. The first matching row decides:
 *
 *   | condition                                                             | decision           |
 *   |-----------------------------------------------------------------------|--------------------|
 *   | nothing shows that the peer's certificate is a node's                 | MEMBER_UNKNOWN     |
 *   | the nodes support no common feature level (protocol version)          | FORMAT_UNSUPPORTED |
 *   | the cluster names differ, or both have a cluster id and these differ  | WRONG_CLUSTER      |
 *   | the peer's node id differs from the id in its certificate             | WRONG_NODE         |
 *   | the peer has our own node id                                          | WRONG_NODE         |
 *   | the peer meant to reach a different node                              | WRONG_NODE         |
 *   | we meant to reach a different node                                    | WRONG_NODE         |
 *   | only the peer has a cluster, and it is not in our list of peers       | MEMBER_UNKNOWN     |
 *   | we have no cluster yet, and the peer is not in our list of peers      | WRONG_NODE         |
 *   | the peer connected to us, although the smaller node id must connect   | PROTOCOL_MISMATCH  |
 *   | the peer, with its current data directory, is not a cluster member    | MEMBER_UNKNOWN     |
 *   | the peer does not support our cluster's feature level                 | FORMAT_UNSUPPORTED |
 *   | neither node has a cluster yet, and their lists of voters differ      | WRONG_CLUSTER      |
 *   | a setting differs that must be equal                                  | CONFIG_INVALID     |
 *   | any other setting differs                                             | accept, and warn   |
 *   | the peer is a member but has no cluster id yet                        | accept             |
 *   | the peer has a cluster id, and we have none                           | accept             |
 *
 * A peer that gets MEMBER_UNKNOWN must ask to join (join-requester.ts). A member without a cluster id has
 * missed the cluster's bootstrapping record, and is sent the record again
 * (server/cluster/bootstrap/bootstrap.ts). In the last row the decision is left to the peer, which rejects us
 * if we are not a member of its cluster.
 *
 * The feature level is checked first, because it defines the meaning of all other fields of the hello.
 */

import { REPEATED_RESTORE_HINT } from '../../network/restore-hints.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import type { Genesis, PeerHello } from '../../wire/messages/peer-protocol.ts';
import {
  describeRequiredRelease,
  INITIAL_FEATURE_LEVEL,
  negotiateVersion,
  releaseForFeatureLevel,
  type VersionRange,
} from '../../wire/versions.ts';

/** The fields of the hello message that describe the sending node and are the same for every peer. */
export type PeerIdentity = Omit<PeerHello, 'type' | 'expects' | 'clusterId'>;

export interface HandshakeContext {
  readonly self: PeerIdentity;
  /**
   * The record with which this node's cluster was bootstrapped; null while the node belongs to no cluster.
   */
  readonly genesis: Genesis | null;
  /** @default the members in the genesis record */
  readonly members?: MemberIncarnations | null;
  /**
   * The feature level (version of the wire and storage formats) that our cluster uses.
   * @default INITIAL_FEATURE_LEVEL
   */
  readonly level?: number;
  /** The node that we connected to; null if the other node connected to us. */
  readonly dialed: string | null;
  /**
   * The node id in the peer's certificate. It is null without TLS. It is also null for outgoing connections,
   * because their certificate was already checked while connecting (tls-dialer.ts).
   */
  readonly certified?: string | null;
  /** True if nothing shows that the peer's certificate is a node's. The rejection then reveals nothing. */
  readonly isUnverified?: true;
}

/**
 * Maps each member's node name to its incarnations (the ids of its data directories). A name has two
 * incarnations while a node with a new data directory replaces the old member of that name.
 */
export type MemberIncarnations = ReadonlyMap<string, readonly string[]>;

export type HandshakeResult = HandshakeAccepted | HandshakeRejected;

interface HandshakeAccepted {
  readonly accept: true;
  /** One warning for each setting that differs between the two nodes but does not prevent the connection. */
  readonly warnings: readonly string[];
}

export interface HandshakeRejected {
  readonly accept: false;
  readonly code: ErrorCode;
  /**
   * What is wrong and how to fix it. The text refers to both nodes by name, because it appears in the logs of
   * both.
   */
  readonly message: string;
}

/**
 * The settings that must be equal on both nodes of a connection.
 *
 * `heartbeatMs`: a node's idle timeout is a multiple of its own heartbeat interval, so it would keep
 * disconnecting a peer that sends heartbeats much less often.
 *
 * `maxRequestBytes`: the node with the larger value would send frames that the other node rejects as too
 * large.
 */
export const CLUSTER_WIDE_SETTINGS: readonly string[] = ['heartbeatMs', 'maxRequestBytes'];

/** A member gets this from a node that has missed its joining. The code makes both ask for the membership. */
const UNVERIFIED_PEER_REJECTION: HandshakeRejected = {
  accept: false,
  code: 'MEMBER_UNKNOWN',
  message: 'the certificate name does not match a known member',
};

/**
 * Whether node `from` dials node `to`. Two nodes share one connection, which the node with the smaller id
 * opens, so that message order, liveness and backpressure are decided in one place. A second connection for
 * heartbeats would not help on a slow link, which both would share.
 */
export function shouldDial(from: string, to: string): boolean {
  return from < to;
}

export function createHello(side: Pick<HandshakeContext, 'self' | 'genesis'>, expects: string): PeerHello {
  const clusterId = side.genesis?.clusterId ?? null;
  return { type: 'hello', ...side.self, clusterId, voters: initialVoters(side), expects };
}

/**
 * Returns the voters with which the cluster was bootstrapped, or the configured voters if it is not
 * bootstrapped yet. The hello message carries this list instead of the current members, because this list
 * never changes.
 */
function initialVoters({ self, genesis }: Pick<HandshakeContext, 'self' | 'genesis'>): readonly string[] {
  return genesis?.voters.map(({ id }) => id) ?? self.voters;
}

function membersOf({ genesis, members }: HandshakeContext): MemberIncarnations | null {
  if (members !== undefined && members !== null) return members;
  return genesis === null ? null : new Map(genesis.voters.map(({ id, incarnation }) => [id, [incarnation]]));
}

export function checkHello(own: HandshakeContext, other: PeerHello): HandshakeResult {
  const { self } = own;
  if (own.isUnverified === true) return UNVERIFIED_PEER_REJECTION;
  const rejected =
    checkCommonFeatureLevel(self, other.nodeId, featureLevelRangeOf(other)) ??
    checkSameCluster(own, other) ??
    checkCertificateNodeId(own.certified ?? null, other.nodeId) ??
    checkNodeIds(own, other) ??
    checkPeerIsMember(own, other) ??
    checkClusterFeatureLevel(own, other) ??
    checkSameVoters(own, other) ??
    checkEqualSettings(self, other);
  return rejected ?? { accept: true, warnings: settingsWarnings(self, other) };
}

function handshakeRejection(code: ErrorCode, what: string, advice: string): HandshakeRejected {
  return { accept: false, code, message: `${what}; ${advice}` };
}

function featureLevelRangeOf({ minLevel: min, maxLevel: max }: PeerIdentity): VersionRange {
  return { min, max };
}

function formatLevelRange({ min, max }: VersionRange): string {
  return `${releaseForFeatureLevel(min)} to ${releaseForFeatureLevel(max)}`;
}

export function checkCommonFeatureLevel(
  self: PeerIdentity,
  peer: string,
  theirs: VersionRange,
): HandshakeRejected | null {
  const own = featureLevelRangeOf(self);
  if (negotiateVersion(own, theirs) !== null) return null;
  return handshakeRejection(
    'FORMAT_UNSUPPORTED',
    `${self.nodeId} supports feature levels ${formatLevelRange(own)}, but ${peer} supports ${formatLevelRange(theirs)}`,
    'run Quorate versions with a common feature level on all nodes',
  );
}

function checkClusterFeatureLevel(
  { self, genesis, level = INITIAL_FEATURE_LEVEL }: HandshakeContext,
  other: PeerHello,
): HandshakeRejected | null {
  if (genesis === null) return null;
  const needed = describeRequiredRelease(level, featureLevelRangeOf(other));
  if (needed === null) return null;
  return handshakeRejection(
    'FORMAT_UNSUPPORTED',
    `cluster "${self.clusterName}" has feature level ${releaseForFeatureLevel(level)}, which ${other.nodeId} does not support`,
    `run ${needed} on ${other.nodeId}`,
  );
}

function checkSameCluster({ self, genesis }: HandshakeContext, other: PeerHello): HandshakeRejected | null {
  if (other.clusterName !== self.clusterName) {
    return handshakeRejection(
      'WRONG_CLUSTER',
      `${self.nodeId} belongs to cluster "${self.clusterName}", ${other.nodeId} to "${other.clusterName}"`,
      'use the same cluster name on both nodes, or correct their peer addresses',
    );
  }
  if (genesis === null || other.clusterId === null || other.clusterId === genesis.clusterId) return null;
  return handshakeRejection(
    'WRONG_CLUSTER',
    `two clusters are named "${self.clusterName}": ${self.nodeId} belongs to ${genesis.clusterId}, ` +
      `${other.nodeId} to ${other.clusterId}`,
    `check that each node uses its own cluster's peer addresses and its own data directory. ${REPEATED_RESTORE_HINT}`,
  );
}

export function checkCertificateNodeId(certified: string | null, nodeId: string): HandshakeRejected | null {
  if (certified === null || certified === nodeId) return null;
  return handshakeRejection(
    'WRONG_NODE',
    `node ${nodeId} presented a certificate issued to ${certified}`,
    'configure each node with the certificate issued for its ID',
  );
}

function checkNodeIds(own: HandshakeContext, other: PeerHello): HandshakeRejected | null {
  const { self, dialed } = own;
  if (other.nodeId === self.nodeId) {
    const who =
      other.incarnation === self.incarnation
        ? `${self.nodeId} has connected to itself, or to a process with a copy of its data directory`
        : `duplicate node ID ${self.nodeId}`;
    return handshakeRejection('WRONG_NODE', who, 'use a unique ID, address and data directory for each node');
  }
  if (other.expects !== self.nodeId) {
    return handshakeRejection(
      'WRONG_NODE',
      `${other.nodeId} expected ${other.expects} at the address of ${self.nodeId}`,
      `correct the address of ${other.expects} in ${other.nodeId}'s peer list`,
    );
  }
  if (dialed !== null && other.nodeId !== dialed) {
    return handshakeRejection(
      'WRONG_NODE',
      `${self.nodeId} expected ${dialed} at the address of ${other.nodeId}`,
      `correct the address of ${dialed} in ${self.nodeId}'s peer list`,
    );
  }
  if (own.genesis === null && !self.voters.includes(other.nodeId)) {
    // The list need not be corrected: the member greets this node, which then asks to join.
    if (other.clusterId !== null) return notMemberRejection(self.nodeId, self.clusterName);
    return handshakeRejection(
      'WRONG_NODE',
      `${other.nodeId} is not in ${self.nodeId}'s peer list (${self.voters.join(', ')})`,
      'use the same peer list on all nodes',
    );
  }
  if (dialed !== null || shouldDial(other.nodeId, self.nodeId)) return null;
  return handshakeRejection(
    'PROTOCOL_MISMATCH',
    `${other.nodeId} connected to ${self.nodeId}, but the node with the lower ID must initiate the connection`,
    'run the same version of Quorate on both nodes',
  );
}

/** Rejects the peer if neither node has a cluster yet and their lists of voters differ. */
function checkSameVoters(side: HandshakeContext, other: PeerHello): HandshakeRejected | null {
  const { self, genesis } = side;
  if (genesis !== null || other.clusterId !== null) return null;
  const own = initialVoters(side).toSorted();
  const theirs = other.voters.toSorted();
  if (own.length === theirs.length && own.every((id, at) => id === theirs[at])) return null;
  return handshakeRejection(
    'WRONG_CLUSTER',
    `${self.nodeId} has the voters ${own.join(', ')}; ${other.nodeId} has ${theirs.join(', ')}`,
    'use the same peer list on all nodes',
  );
}

function checkPeerIsMember(own: HandshakeContext, other: PeerHello): HandshakeRejected | null {
  const { genesis } = own;
  if (genesis === null) return null;
  if (membersOf(own)?.get(other.nodeId)?.includes(other.incarnation) === true) return null;
  return notMemberRejection(other.nodeId, genesis.clusterName);
}

function notMemberRejection(nodeId: string, clusterName: string): HandshakeRejected {
  const message = `${nodeId} (with its current data directory) is not a member of cluster "${clusterName}" and must request to join`;
  // The message gives the operator no advice, because the rejected node asks to join automatically.
  return { accept: false, code: 'MEMBER_UNKNOWN', message };
}

function checkEqualSettings(self: PeerIdentity, other: PeerHello): HandshakeRejected | null {
  const unequal = CLUSTER_WIDE_SETTINGS.filter((name) => {
    const own = self.settings[name];
    const theirs = other.settings[name];
    // Skip a setting that one of the nodes does not report, because that node's version does not have it.
    return own !== undefined && theirs !== undefined && own !== theirs;
  });
  if (unequal.length === 0) return null;
  return handshakeRejection(
    'CONFIG_INVALID',
    unequal.map((name) => describeSettingMismatch(name, self, other)).join('; '),
    `set ${unequal.join(', ')} to the same value on all nodes`,
  );
}

function settingsWarnings(self: PeerIdentity, other: PeerHello): readonly string[] {
  const names = new Set([...Object.keys(self.settings), ...Object.keys(other.settings)]);
  return [...names]
    .toSorted()
    .filter((name) => self.settings[name] !== other.settings[name])
    .map((name) => describeSettingMismatch(name, self, other));
}

function describeSettingMismatch(name: string, self: PeerIdentity, other: PeerHello): string {
  const printed = ({ settings }: PeerIdentity): string => settings[name] ?? 'unset';
  return `${name} is ${printed(self)} on ${self.nodeId} and ${printed(other)} on ${other.nodeId}`;
}
