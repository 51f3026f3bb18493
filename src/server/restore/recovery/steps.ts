/** The requests that `quorate recover` sends to a node, and the report with which the node answers each of them. */
import type { LogIndex, LogPosition } from '../../../raft/contract/types.ts';
import { isHexId, isObject, type JsonObject } from '../../../storage/contract/checksummed-json.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { NamedAddress, Succession } from '../../../wire/messages/peer-protocol.ts';
import { isName, MAX_MEMBERS } from '../../config/setting-kinds.ts';
import { isAddress } from '../../cluster/members/peer-address.ts';

/**
 * `timeOfDayMs` is the clock of the command, in milliseconds since 1970. All times of a recovery are by that clock. A
 * node refuses a step unless it belongs to the cluster `clusterId`.
 */
export type RecoveryRequest = { readonly timeOfDayMs: number } & RecoveryStep;

export type RecoveryStep =
  /** Changes nothing. With `asksPeers` the node first asks its peers, which takes up to 2 s. */
  | { readonly step: 'survey'; readonly asksPeers?: boolean }
  /** Stops the node for good, unless it finds a working majority. `clients` are the client addresses of all survivors. */
  | { readonly step: 'retire'; readonly clusterId: string; readonly clients: readonly string[] }
  /** Records the founder, if the one on record is still `replaces`. So two commands cannot choose different ones. */
  | {
      readonly step: 'choose';
      readonly clusterId: string;
      readonly founder: Founder;
      readonly replaces: string | null;
    }
  | FoundStep;

/** Founds the successor on the node that was chosen, unless it finds a working majority. */
export interface FoundStep extends Outlook {
  readonly step: 'found';
  readonly clusterId: string;
  /** The other survivors. */
  readonly invited: readonly { readonly id: string; readonly zone: string | null }[];
  readonly bumpRevision: number | null;
}

/** What the survivors together know about the loss. */
export interface Outlook {
  /** True if the chosen log has every committed entry, and the old cluster can commit no further one. */
  readonly isLossless: boolean;
  /** The log has every write that was acknowledged before this time; null if no such time is known. */
  readonly completeUntilMs: number | null;
  /** When the leader was lost; null if none was seen since the last start. */
  readonly leaderLostAtMs: number | null;
}

/** The member id and the peer address of the survivor with the chosen log. */
export interface Founder {
  readonly id: string;
  readonly address: string;
}

export interface SurvivorReport {
  /** The node's name. */
  readonly id: string;
  readonly member: string;
  readonly zone: string | null;
  /** The address of its peer port. */
  readonly peer: string;
  /** The client addresses at which the command that has retired this node reached the survivors. */
  readonly clients: readonly string[];
  /** The last known client addresses of the other members. */
  readonly lastClients: readonly NamedAddress[];
  /** What its peers have just said; null unless it has asked them for this report. */
  readonly peers: PeerFindings | null;
  /** The cluster that it belongs to or asks to join; null if it knows of none. */
  readonly clusterId: string | null;
  /** null unless that cluster is a successor. */
  readonly succession: Succession | null;
  readonly state: SurvivorState;
}

export interface PeerFindings {
  /** The names of the nodes that run at their peer address. */
  readonly running: readonly string[];
  /** Why the cluster must not be replaced, such as "n1 leads it"; null if no peer has given a reason. */
  readonly obstacle: string | null;
}

export type SurvivorState =
  /** The node is starting, or is in the middle of a step. */
  | { readonly kind: 'busy'; readonly reason: string }
  /** The node has no log, and joins a cluster that invites it. */
  | { readonly kind: 'empty' }
  /** The node has a log that must not be used, because it is damaged or has another history. */
  | { readonly kind: 'unusable'; readonly reason: string }
  | {
      readonly kind: 'running';
      readonly log: LogSummary;
      readonly leader: string | null;
      /** True if no change of members is under way: no node is invited, and all that should vote do. */
      readonly isSettled: boolean;
    }
  /** `founder` is a member id. */
  | { readonly kind: 'retired'; readonly log: LogSummary; readonly founder: string | null };

export interface LogSummary extends Omit<Outlook, 'isLossless'> {
  readonly last: LogPosition;
  readonly committedIndex: LogIndex;
  /** The revision of the node's state, which may be behind its log; 0 on a retired node. */
  readonly revision: number;
  /** False if the node's state is known to be wrong or damaged. Its log still counts, but cannot be chosen. */
  readonly isTrusted: boolean;
  /** The memberships from the last committed one on. Each has one list of voters' member ids, or two if it is joint. */
  readonly voterLists: readonly (readonly (readonly string[])[])[];
  /** The names of the members and invited nodes in the last membership. */
  readonly names: readonly string[];
}

/** Returns the error with which both the command and a node refuse to replace a cluster that works. */
export function notNeededError(obstacle: string): QuorateError {
  const hint =
    'quorate doctor, with all nodes in --endpoints, shows what is wrong. A retired node joins again by itself once it ' +
    'reaches the leader. No flag overrides this: to give up the nodes that run, and their newer writes, stop them first';
  return new QuorateError('RECOVERY_REJECTED', `the cluster needs no recovery: ${obstacle}`, {
    details: { hint },
  });
}

/** Parses the name of a step and the JSON of its other fields. Throws INVALID_ARGUMENT. */
export function parseRecoveryRequest(step: string | null, json: string | null): RecoveryRequest {
  const request = { ...parseObject(json ?? ''), step };
  if (isRecoveryRequest(request)) return request;
  const details = { hint: 'run quorate recover of the same version as the nodes' };
  throw new QuorateError('INVALID_ARGUMENT', 'this is not a valid step of a recovery', { details });
}

function parseObject(json: string): JsonObject {
  try {
    const value: unknown = JSON.parse(json);
    return isObject(value) ? value : {};
  } catch {
    return {};
  }
}

function isRecoveryRequest(value: JsonObject): value is JsonObject & RecoveryRequest {
  const { step, timeOfDayMs, clusterId, clients, founder, replaces } = value;
  if (!isTime(timeOfDayMs)) return false;
  if (step === 'survey') return true;
  if (!isHexId(clusterId)) return false;
  if (step === 'retire') return isShortList(clients, isValidAddress);
  if (step === 'choose') return isFounder(founder) && (replaces === null || typeof replaces === 'string');
  return step === 'found' && isFoundStep(value);
}

function isFoundStep({
  invited,
  bumpRevision,
  isLossless,
  completeUntilMs,
  leaderLostAtMs,
}: JsonObject): boolean {
  return (
    isShortList(invited, isInvitation) &&
    (bumpRevision === null || (Number.isSafeInteger(bumpRevision) && Number(bumpRevision) > 0)) &&
    typeof isLossless === 'boolean' &&
    [completeUntilMs, leaderLostAtMs].every((time) => time === null || isTime(time))
  );
}

function isTime(value: unknown): boolean {
  return Number.isSafeInteger(value) && !Number.isNaN(new Date(Number(value)).getTime());
}

function isShortList(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.length <= 2 * MAX_MEMBERS && value.every(isItem);
}

function isValidAddress(value: unknown): boolean {
  return typeof value === 'string' && isAddress(value);
}

function isFounder(value: unknown): boolean {
  if (!isObject(value) || typeof value['id'] !== 'string') return false;
  const [name, incarnation, ...rest] = value['id'].split('#');
  return isName(name) && isHexId(incarnation) && rest.length === 0 && isValidAddress(value['address']);
}

function isInvitation(value: unknown): boolean {
  return isObject(value) && isName(value['id']) && (value['zone'] === null || isName(value['zone']));
}
