/**
 * The identity file records which node and cluster a data directory belongs to. It is JSON with a checksum, so that an
 * operator can read it. Its format version applies to the whole directory, and is checked before anything is written.
 * The file is written when the directory is created, when the node joins a cluster, and when the members change.
 */
import type { MemberRecord, MembershipAt } from '../../raft/contract/membership.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type {
  Genesis,
  FoundingVoter,
  LogTail,
  NamedAddress,
  Succession,
} from '../../wire/messages/peer-protocol.ts';
import { corruptError, unsupportedFormatError } from '../contract/errors.ts';
import {
  isHexId,
  isObject,
  type JsonObject,
  parseChecksummedJson,
  encodeChecksummedJson,
} from '../contract/checksummed-json.ts';
import { verifyChecksumHeader } from '../contract/checksum-header.ts';
import { isMembership, isRoster, isTermRun } from '../snapshots/manifest.ts';

export const IDENTITY_FILE = 'quorate.identity';
export const DIRECTORY_VERSION = 4;
const INCARNATION_BYTES = 16;

export interface IdentityRecord {
  readonly nodeId: string;
  /** The random id of this directory, as 32 hex digits. A node with a new directory counts as a new member. */
  readonly incarnation: string;
  /** The record with which the cluster was founded: its id and initial voters. Null until the node has joined. */
  readonly genesis: Genesis | null;
  /** The log index of the committed membership with which this node joined the cluster; 0 for a founding member. */
  readonly memberSince: LogIndex;
  /**
   * Describes this node's previous data directory, if that was discarded as unusable. Reset to null when the node has
   * rejoined its cluster.
   */
  readonly replaces: ReplacedDirectory | null;
  /**
   * Normally null. If this node's state was found to differ from the majority's state, this field holds the reason, and
   * the directory's snapshots must not be used.
   */
  readonly distrusted: string | null;
  /** Normally null. Set when this node has found that it has another history than its cluster. It then never serves. */
  readonly forked: ForkPoint | null;
  /** Normally null. Set by a recovery: the node never runs its log again. */
  readonly retired: Retirement | null;
  /** The newest committed membership that this node knows; null until members first change. */
  readonly membership: MembershipAt | null;
  /** The client address that each other member had when it was last connected. `quorate recover` asks there. */
  readonly lastClients: readonly NamedAddress[];
}

export interface ForkPoint {
  /** The name of the node whose history goes on. */
  readonly peer: string;
  /** The first index at which the two logs differ. */
  readonly index: LogIndex;
}

export type Retirement =
  /** `quorate recover` has stopped this node. Its log may become the beginning of a successor cluster. */
  | SurvivorRecord
  /** This node has met the successor of its cluster, and is about to move its data to `lost/`. */
  | {
      readonly kind: 'succeeded';
      readonly successor: Genesis;
      readonly roster: readonly MemberRecord[];
      /** How its log ends; null if the log is damaged. */
      readonly log: LogTail | null;
    };

/** What a survivor remembers, so that an interrupted recovery can go on. Times are in milliseconds since 1970. */
export interface SurvivorRecord {
  readonly kind: 'survivor';
  /** The client addresses of all survivors. */
  readonly clients: readonly string[];
  /** The survivor that was chosen to found the successor; null until one is. */
  readonly founder: MemberRecord | null;
  /** The log has every write that was acknowledged before this time; null if no such time is known. */
  readonly completeUntilMs: number | null;
  /** When the node lost its leader; null if it had seen none since it started. */
  readonly leaderLostAtMs: number | null;
  /** Set when the node returns to its old cluster, if the leader's log has all of its entries. */
  readonly isLogCovered?: true;
}

/** Describes an earlier data directory that was given up and replaced. */
export interface ReplacedDirectory {
  /** Why the old directory's data could not be used. */
  readonly reason: string;
  /** The old directory's random id; null if its identity file was unreadable too. */
  readonly incarnation: string | null;
  readonly clusterId: string | null;
  /** The members and addresses recorded in the old directory. The node asks these members to let it rejoin. */
  readonly roster: readonly MemberRecord[];
  /** The cluster that has replaced that of the old directory, and which the node asks instead; absent if none has. */
  readonly successor?: Genesis;
}

/** Returns the identity of a new directory. */
export function newIdentity(
  nodeId: string,
  randomBytes: (count: number) => Uint8Array,
  replaces: ReplacedDirectory | null = null,
): IdentityRecord {
  const incarnation = Buffer.from(randomBytes(INCARNATION_BYTES)).toString('hex');
  const marks = { replaces, distrusted: null, forked: null, retired: null };
  return { nodeId, incarnation, genesis: null, membership: null, memberSince: 0, lastClients: [], ...marks };
}

export function encodeIdentity({
  nodeId,
  incarnation,
  genesis,
  memberSince,
  replaces,
  distrusted,
  forked,
  retired,
  membership,
  lastClients,
}: IdentityRecord): Uint8Array {
  const marks = {
    ...(memberSince === 0 ? {} : { memberSince }),
    ...(replaces === null ? {} : { replaces }),
    ...(distrusted === null ? {} : { distrusted }),
    ...(forked === null ? {} : { forked }),
    ...(retired === null ? {} : { retired }),
    ...(membership === null ? {} : { membership }),
    ...(lastClients.length === 0 ? {} : { lastClients }),
  };
  return encodeChecksummedJson({ nodeId, incarnation, genesis, ...marks }, DIRECTORY_VERSION);
}

/** Decodes the content of an identity file. Throws CORRUPT or FORMAT_UNSUPPORTED. */
export function decodeIdentity(record: Uint8Array, path: string): IdentityRecord {
  const state = verifyChecksumHeader(record, DIRECTORY_VERSION);
  if (state.kind === 'unsupported') throw unsupportedFormatError(path, state.version, DIRECTORY_VERSION);
  const identity = state.kind === 'valid' ? parseIdentity(parseChecksummedJson(record)) : null;
  if (identity === null) throw corruptError(`the identity file of ${path} fails its checks`);
  return identity;
}

function parseIdentity(parsed: JsonObject | null): IdentityRecord | null {
  if (parsed === null) return null;
  const { nodeId, incarnation, genesis, memberSince = 0, membership = null, lastClients = [] } = parsed;
  if (typeof nodeId !== 'string' || !isHexId(incarnation) || !isIndex(memberSince)) return null;
  if (membership !== null && !isMembershipAt(membership)) return null;
  if (genesis !== null && !isGenesis(genesis)) return null;
  const marks = parseMarks(parsed);
  return marks === null || !isAddressList(lastClients)
    ? null
    : { nodeId, incarnation, genesis, memberSince, membership, lastClients, ...marks };
}

function parseMarks(
  parsed: JsonObject,
): Pick<IdentityRecord, 'replaces' | 'distrusted' | 'forked' | 'retired'> | null {
  const { replaces = null, distrusted = null, forked = null, retired = null } = parsed;
  if (distrusted !== null && typeof distrusted !== 'string') return null;
  if (replaces !== null && !isReplacedDirectory(replaces)) return null;
  if (forked !== null && !isForkPoint(forked)) return null;
  if (retired !== null && !isRetirement(retired)) return null;
  return { replaces, distrusted, forked, retired };
}

function isRetirement(value: unknown): value is Retirement {
  if (!isObject(value)) return false;
  const { kind, successor, roster, clients, founder, completeUntilMs, leaderLostAtMs } = value;
  if (kind === 'succeeded')
    return isGenesis(successor) && isRoster(roster) && (value['log'] === null || isLogTail(value['log']));
  return (
    kind === 'survivor' &&
    isTextList(clients) &&
    (founder === null || isRoster([founder])) &&
    [completeUntilMs, leaderLostAtMs].every((time) => time === null || typeof time === 'number')
  );
}

function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string');
}

function isAddressList(value: unknown): value is readonly NamedAddress[] {
  return (
    Array.isArray(value) && value.every((each) => isObject(each) && isTextList([each['id'], each['address']]))
  );
}

function isIndex(value: unknown): value is LogIndex {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isMembershipAt(value: unknown): value is MembershipAt {
  return isObject(value) && isIndex(value['index']) && isMembership(value['membership']);
}

function isForkPoint(value: unknown): value is ForkPoint {
  return isObject(value) && typeof value['peer'] === 'string' && isIndex(value['index']);
}

function isReplacedDirectory(value: unknown): value is ReplacedDirectory {
  if (!isObject(value)) return false;
  const { reason, incarnation, clusterId, roster, successor } = value;
  if (successor !== undefined && !isGenesis(successor)) return false;
  const ids = [incarnation, clusterId];
  return typeof reason === 'string' && ids.every((id) => id === null || isHexId(id)) && isRoster(roster);
}

function isGenesis(value: unknown): value is Genesis {
  if (!isObject(value)) return false;
  const { clusterId, clusterName, voters, succession, firstRules } = value;
  if (firstRules !== undefined && typeof firstRules !== 'string') return false;
  if (!isHexId(clusterId) || typeof clusterName !== 'string' || !Array.isArray(voters)) return false;
  return voters.every(isVoter) && (succession === undefined || isSuccession(succession));
}

function isSuccession(value: unknown): value is Succession {
  if (!isObject(value)) return false;
  const { predecessors, earlier, survivors, formerPeers } = value;
  if (!isAddressList(formerPeers)) return false;
  if (!isTextList(predecessors) || !isTextList(survivors) || !Array.isArray(earlier)) return false;
  return [value, ...earlier].every((each: unknown) => isLogTail(each) && isIndex(each['revision']));
}

function isLogTail(value: unknown): value is JsonObject {
  if (!isObject(value)) return false;
  const { lastIndex, terms } = value;
  return isIndex(lastIndex) && Array.isArray(terms) && terms.every(isTermRun);
}

/** Copies the cluster's founding record with its fields in a fixed order, so that records can be compared as JSON. */
export function normalizeGenesis({
  clusterId,
  clusterName,
  voters,
  succession,
  firstRules,
}: Genesis): Genesis {
  const founders = voters.map(({ id, incarnation }) => ({ id, incarnation }));
  return {
    clusterId,
    clusterName,
    voters: founders,
    ...(succession === undefined ? {} : { succession }),
    ...(firstRules === undefined ? {} : { firstRules }),
  };
}

function isVoter(value: unknown): value is FoundingVoter {
  return isObject(value) && typeof value['id'] === 'string' && isHexId(value['incarnation']);
}
