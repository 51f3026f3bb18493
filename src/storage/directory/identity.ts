/**
 * The identity file records which node and cluster a data directory belongs to. It is JSON with a checksum,
 * so that an operator can read it. Its format version applies to the whole directory, and is checked before
 * anything is written. The file is written when the directory is created, when the node joins a cluster, and
 * when the members change.
 */
import * as v from 'valibot';

import type { MemberRecord, MembershipAt } from '../../raft/contract/membership.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { Genesis, LogTail, NamedAddress } from '../../wire/messages/peer-protocol.ts';
import { intactVersionOf } from '../contract/checksum-header.ts';
import { encodeChecksummedJson, parseChecksummedJson } from '../contract/checksummed-json.ts';
import { EARLIER_FORMATS, type EarlierLog, earlierLogOf } from '../contract/earlier-formats.ts';
import { corruptError, unsupportedFormatError } from '../contract/errors.ts';
import { count, hexId, memberSchema, membershipSchema, termRunSchema } from '../contract/schemas.ts';

export const IDENTITY_FILE = 'quorate.identity';
export const DIRECTORY_VERSION = 10;
/** The version of a directory with `earlierLog`, which 0.3.0 would replay by the wrong rules. */
const UPGRADED_DIRECTORY_VERSION = 11;
export const READABLE_DIRECTORY_VERSIONS: readonly number[] = [
  ...EARLIER_FORMATS.map(({ directory }) => directory),
  DIRECTORY_VERSION,
  UPGRADED_DIRECTORY_VERSION,
];
const INCARNATION_BYTES = 16;

export interface IdentityRecord {
  readonly nodeId: string;
  /**
   * The random id of this directory, as 32 hex digits. A node with a new directory counts as a new member.
   */
  readonly incarnation: string;
  /**
   * The record with which the cluster was bootstrapped: its id and initial voters. Null until the node has
   * joined.
   */
  readonly genesis: Genesis | null;
  /**
   * The log index of the committed membership with which this node joined the cluster; 0 for an initial
   * member.
   */
  readonly memberSince: LogIndex;
  /**
   * Describes this node's previous data directory, if that was discarded as unusable. Reset to null when the
   * node has rejoined its cluster.
   */
  readonly replaces: ReplacedDirectory | null;
  /**
   * Normally null. If this node's state was found to differ from the majority's state, this field holds the
   * reason, and the directory's snapshots must not be used.
   */
  readonly distrusted: string | null;
  /**
   * Normally null. Set when this node has found that it has another history than its cluster. It then never
   * serves.
   */
  readonly forked: ForkPoint | null;
  /** Normally null. Set by a recovery: the node never runs its log again. */
  readonly retired: Retirement | null;
  /** The newest committed membership that this node knows; null until members first change. */
  readonly membership: MembershipAt | null;
  /**
   * The client address that each other member had when it was last connected. `quorate recover` asks there.
   */
  readonly lastClients: readonly NamedAddress[];
  /** Present if the node joined its cluster in an earlier directory format. */
  readonly earlierLog?: EarlierLog;
}

export interface ForkPoint {
  /** The name of the node whose history goes on. */
  readonly peer: string;
  /** The first index at which the two logs differ. */
  readonly index: LogIndex;
}

export type Retirement =
  /** `quorate recover` has stopped this node. Its log may become the beginning of a recovered cluster. */
  | SurvivorRecord
  /** This node has met the recovered cluster of its cluster, and is about to move its data to `lost/`. */
  | {
      readonly kind: 'superseded';
      readonly recoveredCluster: Genesis;
      readonly roster: readonly MemberRecord[];
      /** How its log ends; null if the log is corrupt. */
      readonly log: LogTail | null;
    };

/**
 * What a survivor remembers, so that an interrupted recovery can go on. Times are in milliseconds since 1970.
 */
export interface SurvivorRecord {
  readonly kind: 'survivor';
  /** The client addresses of all survivors. */
  readonly clients: readonly string[];
  /** The survivor that was chosen to bootstrap the recovered cluster; null until one is. */
  readonly initialMember: MemberRecord | null;
  /** The log has every write that was acknowledged before this time; null if no such time is known. */
  readonly completeUntilMs: number | null;
  /** When the node lost its leader; null if it had seen none since it started. */
  readonly leaderLostAtMs: number | null;
  /** How long the node had been without a leader when it retired; absent if unknown. */
  readonly outageMs?: number;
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
  /**
   * The members and addresses recorded in the old directory. The node asks these members to let it rejoin.
   */
  readonly roster: readonly MemberRecord[];
  /**
   * The cluster that has replaced that of the old directory, and which the node asks instead; absent if none
   * has.
   */
  readonly recoveredCluster?: Genesis;
}

const addressesSchema = v.array(v.object({ id: v.string(), address: v.string() }));
const logTailSchema = v.object({ lastIndex: count, terms: v.array(termRunSchema) });
const takenOverSchema = v.object({ ...logTailSchema.entries, revision: count });

const genesisSchema = v.object({
  clusterId: hexId,
  clusterName: v.string(),
  voters: v.array(v.object({ id: v.string(), incarnation: hexId })),
  recoveryOrigin: v.exactOptional(
    v.object({
      ...takenOverSchema.entries,
      originalClusters: v.array(v.string()),
      earlier: v.array(takenOverSchema),
      survivors: v.array(v.string()),
      formerPeers: addressesSchema,
    }),
  ),
  firstRules: v.exactOptional(v.string()),
});

const retirementSchema = v.variant('kind', [
  v.object({
    kind: v.literal('survivor'),
    clients: v.array(v.string()),
    initialMember: v.nullable(memberSchema),
    completeUntilMs: v.nullable(v.number()),
    leaderLostAtMs: v.nullable(v.number()),
    outageMs: v.exactOptional(count),
    isLogCovered: v.exactOptional(v.literal(true)),
  }),
  v.object({
    kind: v.literal('superseded'),
    recoveredCluster: genesisSchema,
    roster: v.array(memberSchema),
    log: v.nullable(logTailSchema),
  }),
]);

const replacedSchema = v.object({
  reason: v.string(),
  incarnation: v.nullable(hexId),
  clusterId: v.nullable(hexId),
  roster: v.array(memberSchema),
  recoveredCluster: v.exactOptional(genesisSchema),
});

export const identitySchema: v.GenericSchema<IdentityRecord> = v.object({
  nodeId: v.string(),
  incarnation: hexId,
  genesis: v.nullable(genesisSchema),
  memberSince: count,
  replaces: v.nullable(replacedSchema),
  distrusted: v.nullable(v.string()),
  forked: v.nullable(v.object({ peer: v.string(), index: count })),
  retired: v.nullable(retirementSchema),
  membership: v.nullable(v.object({ index: count, membership: membershipSchema })),
  lastClients: addressesSchema,
  earlierLog: v.exactOptional(
    v.object({ format: v.picklist(EARLIER_FORMATS.map(({ directory }) => directory)), lastTerm: count }),
  ),
});

/** The file leaves out the fields that have these values. */
const DEFAULTS = {
  memberSince: 0,
  replaces: null,
  distrusted: null,
  forked: null,
  retired: null,
  membership: null,
  lastClients: [],
} as const;

/** Returns the identity of a new directory. */
export function newIdentity(
  nodeId: string,
  randomBytes: (bytes: number) => Uint8Array,
  replaces: ReplacedDirectory | null = null,
): IdentityRecord {
  const incarnation = Buffer.from(randomBytes(INCARNATION_BYTES)).toString('hex');
  return { nodeId, incarnation, genesis: null, ...DEFAULTS, replaces };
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
  earlierLog,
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
  const version = earlierLog === undefined ? DIRECTORY_VERSION : UPGRADED_DIRECTORY_VERSION;
  return encodeChecksummedJson({ nodeId, incarnation, genesis, ...marks, earlierLog }, version);
}

/** Decodes the content of an identity file. Throws CORRUPT or FORMAT_UNSUPPORTED. */
export function decodeIdentity(record: Uint8Array, path: string): IdentityRecord {
  const version = intactVersionOf(record);
  if (version !== null && !READABLE_DIRECTORY_VERSIONS.includes(version)) {
    throw unsupportedFormatError(path, version, DIRECTORY_VERSION, 'directory');
  }
  const stored = version === null ? null : parseChecksummedJson(record);
  const identity: unknown = { ...DEFAULTS, ...stored };
  if (!v.is(identitySchema, identity)) throw corruptError(`the identity file in ${path} failed verification`);
  // A node without a cluster has no entries, and may join a cluster of any format.
  const earlierLog = identity.genesis === null ? undefined : earlierLogOf('directory', version);
  return earlierLog === undefined ? identity : { ...identity, earlierLog };
}

/**
 * Copies the cluster's bootstrapping record with its fields in a fixed order, so that records can be compared
 * as JSON.
 */
export function normalizeGenesis({
  clusterId,
  clusterName,
  voters,
  recoveryOrigin,
  firstRules,
}: Genesis): Genesis {
  const initialMembers = voters.map(({ id, incarnation }) => ({ id, incarnation }));
  return {
    clusterId,
    clusterName,
    voters: initialMembers,
    ...(recoveryOrigin === undefined ? {} : { recoveryOrigin }),
    ...(firstRules === undefined ? {} : { firstRules }),
  };
}
