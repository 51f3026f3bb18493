/**
 * Decides whether two nodes may communicate. Each side checks the other's hello against what it knows itself, and the
 * connection is used when both have accepted. Pure functions. The first matching row decides:
 *
 *   | the other's hello                                        | decision            |
 *   |----------------------------------------------------------|---------------------|
 *   | no feature level that both support                       | PROTOCOL_MISMATCH   |
 *   | another cluster name                                     | WRONG_CLUSTER       |
 *   | a cluster id that differs from ours                      | WRONG_CLUSTER       |
 *   | a node id that is not the one in its certificate         | WRONG_NODE          |
 *   | our own node id: ourselves, or a copy of this node       | WRONG_NODE          |
 *   | expects a different node                                 | WRONG_NODE          |
 *   | is not the node that we connected to                     | WRONG_NODE          |
 *   | we have no cluster, and it is not in our list of peers   | WRONG_NODE          |
 *   | connected to us, although the smaller id must connect    | PROTOCOL_MISMATCH   |
 *   | its data directory is not a member of our cluster: it    |                     |
 *   |   must ask to join (place-seeker.ts)                     | INCARNATION_FENCED  |
 *   | it does not support the feature level of our cluster     | PROTOCOL_MISMATCH   |
 *   | neither has a cluster, and the lists of voters differ    | WRONG_CLUSTER       |
 *   | a different value for a setting that must be equal       | CONFIG_INVALID      |
 *   | any other setting differs                                | accept, and warn    |
 *   | a known incarnation without a cluster id: it missed the  |                     |
 *   |   genesis record and gets it again (server/cluster/bootstrap.ts) | accept              |
 *   | a cluster id, and we have none: it checks us against its |                     |
 *   |   record, and refuses us if we are not in it             | accept              |
 *
 * The feature level is checked first, because it defines the meaning of all other fields of the hello.
 */
import type { ErrorCode } from '../../wire/errors.ts';
import type { Genesis, PeerHello } from '../../wire/messages/peer-protocol.ts';
import { FIRST_LEVEL, negotiate, versionFor, versionOf, type VersionRange } from '../../wire/versions.ts';

/** What a node sends about itself to every other node. */
export type PeerIdentity = Omit<PeerHello, 'type' | 'expects' | 'clusterId'>;

export interface OwnSide {
  readonly self: PeerIdentity;
  /** The record with which this node's cluster was founded; null while the node belongs to no cluster. */
  readonly genesis: Genesis | null;
  /** @default the members in the genesis record */
  readonly members?: Members | null;
  /**
   * The feature level of our cluster.
   * @default FIRST_LEVEL
   */
  readonly level?: number;
  /** The node that we connected to; null if the other node connected to us. */
  readonly dialled: string | null;
  /**
   * The node id in the peer's certificate. null without TLS, and for outgoing connections, whose certificate was
   * checked while connecting (secure-dials.ts).
   */
  readonly certified?: string | null;
}

/** The incarnations of each member, by node name. A name has two while a new data directory replaces an old one. */
export type Members = ReadonlyMap<string, readonly string[]>;

export type Verdict = Accepted | Refused;

interface Accepted {
  readonly accept: true;
  /** One warning for each setting that differs between the two nodes but does not prevent the connection. */
  readonly warnings: readonly string[];
}

export interface Refused {
  readonly accept: false;
  readonly code: ErrorCode;
  /** What is wrong and what to do about it. Both nodes log this text, so it refers to each by name. */
  readonly message: string;
}

/**
 * Settings that must be equal for a working connection. A node ends a connection after a number of its own heartbeats
 * without a message, so a node with slower heartbeats would be disconnected again and again. And a node that accepts
 * larger requests would send frames that others refuse.
 */
export const SETTINGS_MUST_BE_EQUAL: readonly string[] = ['heartbeatMs', 'requestBytesMax'];

/** Whether node `from` opens the connection to node `to`. Each pair has one connection, opened by the smaller id. */
export function dials(from: string, to: string): boolean {
  return from < to;
}

export function ownHello(side: Pick<OwnSide, 'self' | 'genesis'>, expects: string): PeerHello {
  const clusterId = side.genesis?.clusterId ?? null;
  return { type: 'hello', ...side.self, clusterId, voters: founders(side), expects };
}

/**
 * Returns the founding voters, or the configured voters before the cluster is founded. The hello carries this list
 * because, unlike the current members and their addresses, it never changes.
 */
function founders({ self, genesis }: Pick<OwnSide, 'self' | 'genesis'>): readonly string[] {
  return genesis?.voters.map(({ id }) => id) ?? self.voters;
}

function membersOf({ genesis, members }: OwnSide): Members | null {
  if (members !== undefined && members !== null) return members;
  return genesis === null ? null : new Map(genesis.voters.map(({ id, incarnation }) => [id, [incarnation]]));
}

export function judgeHello(own: OwnSide, other: PeerHello): Verdict {
  const { self } = own;
  const refused =
    noCommonLevel(self, other) ??
    otherCluster(own, other) ??
    otherCertificate(own.certified ?? null, other.nodeId) ??
    otherNode(own, other) ??
    otherIncarnation(own, other) ??
    otherLevel(own, other) ??
    otherVoters(own, other) ??
    unequalSettings(self, other);
  return refused ?? { accept: true, warnings: settingsWarnings(self, other) };
}

function refuse(code: ErrorCode, what: string, advice: string): Refused {
  return { accept: false, code, message: `${what}; ${advice}` };
}

function levelsOf({ levelMin: min, levelMax: max }: PeerIdentity): VersionRange {
  return { min, max };
}

function named({ min, max }: VersionRange): string {
  return `${versionOf(min)} to ${versionOf(max)}`;
}

function noCommonLevel(self: PeerIdentity, other: PeerHello): Refused | null {
  const [own, theirs] = [levelsOf(self), levelsOf(other)];
  if (negotiate(own, theirs) !== null) return null;
  return refuse(
    'PROTOCOL_MISMATCH',
    `${self.nodeId} supports the feature levels ${named(own)}, ${other.nodeId} ${named(theirs)}`,
    'run versions of Quorate that have a level in common on all nodes',
  );
}

function otherLevel({ self, genesis, level = FIRST_LEVEL }: OwnSide, other: PeerHello): Refused | null {
  if (genesis === null) return null;
  const needed = versionFor(level, levelsOf(other));
  if (needed === null) return null;
  return refuse(
    'PROTOCOL_MISMATCH',
    `cluster "${self.clusterName}" has the feature level ${versionOf(level)}, which ${other.nodeId} does not support`,
    `run ${needed} on ${other.nodeId}`,
  );
}

function otherCluster({ self, genesis }: OwnSide, other: PeerHello): Refused | null {
  if (other.clusterName !== self.clusterName) {
    return refuse(
      'WRONG_CLUSTER',
      `${self.nodeId} belongs to cluster "${self.clusterName}", ${other.nodeId} to "${other.clusterName}"`,
      'give both nodes the same cluster name, or each the addresses of its own cluster',
    );
  }
  if (genesis === null || other.clusterId === null || other.clusterId === genesis.clusterId) return null;
  return refuse(
    'WRONG_CLUSTER',
    `two clusters are named "${self.clusterName}": ${self.nodeId} belongs to ${genesis.clusterId}, ` +
      `${other.nodeId} to ${other.clusterId}`,
    'give each node the addresses of its own cluster, and its own data directory',
  );
}

export function otherCertificate(certified: string | null, nodeId: string): Refused | null {
  if (certified === null || certified === nodeId) return null;
  return refuse(
    'WRONG_NODE',
    `a node with the id ${nodeId} uses the certificate of ${certified}`,
    'give every node the certificate that was made for its id',
  );
}

function otherNode(own: OwnSide, other: PeerHello): Refused | null {
  const { self, dialled } = own;
  if (other.nodeId === self.nodeId) {
    const who =
      other.incarnation === self.incarnation
        ? `${self.nodeId} has connected to itself, or to a process with a copy of its data directory`
        : `two nodes have the id ${self.nodeId}`;
    return refuse('WRONG_NODE', who, 'give every node an id, an address and a data directory of its own');
  }
  if (other.expects !== self.nodeId) {
    return refuse(
      'WRONG_NODE',
      `${other.nodeId} expected ${other.expects} at the address of ${self.nodeId}`,
      `correct the address of ${other.expects} in the list of peers of ${other.nodeId}`,
    );
  }
  if (dialled !== null && other.nodeId !== dialled) {
    return refuse(
      'WRONG_NODE',
      `${self.nodeId} expected ${dialled} at the address of ${other.nodeId}`,
      `correct the address of ${dialled} in the list of peers of ${self.nodeId}`,
    );
  }
  if (own.genesis === null && !self.voters.includes(other.nodeId)) {
    return refuse(
      'WRONG_NODE',
      `${other.nodeId} is not in the list of peers of ${self.nodeId} (${self.voters.join(', ')})`,
      'give all nodes the same list of peers',
    );
  }
  if (dialled !== null || dials(other.nodeId, self.nodeId)) return null;
  return refuse(
    'PROTOCOL_MISMATCH',
    `${other.nodeId} has connected to ${self.nodeId}, but the node with the smaller id has to open the connection`,
    'run the same version of Quorate on both nodes',
  );
}

/** Refuses the peer if neither node has a cluster yet and their lists of voters differ. */
function otherVoters(side: OwnSide, other: PeerHello): Refused | null {
  const { self, genesis } = side;
  if (genesis !== null || other.clusterId !== null) return null;
  const own = founders(side).toSorted();
  const theirs = other.voters.toSorted();
  if (own.length === theirs.length && own.every((id, place) => id === theirs[place])) return null;
  return refuse(
    'WRONG_CLUSTER',
    `${self.nodeId} has the voters ${own.join(', ')}; ${other.nodeId} has ${theirs.join(', ')}`,
    'give all nodes the same list of peers',
  );
}

function otherIncarnation(own: OwnSide, other: PeerHello): Refused | null {
  const { genesis } = own;
  if (genesis === null) return null;
  if (membersOf(own)?.get(other.nodeId)?.includes(other.incarnation) === true) return null;
  const message = `${other.nodeId} with its data directory is not a member of cluster "${genesis.clusterName}" and has to ask to join`;
  // The message gives the operator no advice, because the refused node asks to join automatically.
  return { accept: false, code: 'INCARNATION_FENCED', message };
}

function unequalSettings(self: PeerIdentity, other: PeerHello): Refused | null {
  const unequal = SETTINGS_MUST_BE_EQUAL.filter((name) => {
    const [own, theirs] = [self.settings[name], other.settings[name]];
    // If the other version does not know a setting, the setting is not compared.
    return own !== undefined && theirs !== undefined && own !== theirs;
  });
  if (unequal.length === 0) return null;
  return refuse(
    'CONFIG_INVALID',
    unequal.map((name) => differs(name, self, other)).join('; '),
    `give ${unequal.join(', ')} the same value on all nodes`,
  );
}

function settingsWarnings(self: PeerIdentity, other: PeerHello): readonly string[] {
  const names = new Set([...Object.keys(self.settings), ...Object.keys(other.settings)]);
  return [...names]
    .toSorted()
    .filter((name) => self.settings[name] !== other.settings[name])
    .map((name) => differs(name, self, other));
}

function differs(name: string, self: PeerIdentity, other: PeerHello): string {
  const printed = ({ settings }: PeerIdentity): string => settings[name] ?? 'unset';
  return `${name} is ${printed(self)} on ${self.nodeId} and ${printed(other)} on ${other.nodeId}`;
}
