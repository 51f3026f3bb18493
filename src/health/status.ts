/**
 * The fields of `/v1/status` that the commands and the console read. src/server/status/node-status.ts describes them.
 * A newer node may send more fields, which are kept. A field that an older node lacks gets a default that leads to no
 * finding.
 */
import * as v from 'valibot';

const strings = v.optional(v.array(v.string()), []);
const numberOrNull = v.nullish(v.number(), null);
const flag = v.optional(v.boolean(), false);

export const memberSchema = v.looseObject({
  id: v.string(),
  client: v.string(),
  peer: v.optional(v.string(), ''),
  role: v.optional(v.string(), 'voter'),
  zone: v.nullish(v.string(), null),
  linked: v.optional(v.boolean(), true),
  isStalled: v.optional(v.boolean()),
});

export const registrationSchema = v.looseObject({
  number: v.string(),
  name: v.nullable(v.string()),
  peerUrls: v.array(v.string()),
  isReplica: v.boolean(),
});

const timesSchema = v.looseObject({ count: v.number(), medianMs: v.number(), slowestMs: v.number() });

const tableSchema = v.looseObject({
  count: v.number(),
  max: v.number(),
  largest: v.nullable(v.looseObject({ principal: v.string(), count: v.number() })),
});

export const placementSchema = v.looseObject({
  voters: v.array(v.looseObject({ zone: v.string(), count: v.number() })),
  leaderZones: v.array(v.string()),
  replaceAfterMs: v.number(),
});

const statusSchema = v.looseObject({
  id: v.string(),
  zone: v.nullish(v.string(), null),
  version: v.optional(v.string()),
  nodejs: v.nullish(v.string(), null),
  brokenHooks: v.optional(v.array(v.string()), []),
  phase: v.string(),
  waitingFor: v.string(),
  awaitsInit: flag,
  cluster: v.string(),
  clusterId: v.nullable(v.string()),
  incarnation: v.optional(v.string()),
  role: v.string(),
  term: v.number(),
  leader: v.nullable(v.string()),
  ledForMs: v.optional(v.number(), -1),
  commitWaitMs: numberOrNull,
  stateAgeMs: numberOrNull,
  commitIndex: v.number(),
  appliedIndex: v.number(),
  isBehind: flag,
  snapshotFailure: v.nullish(v.string(), null),
  hasVote: v.optional(v.boolean()),
  isVoter: v.optional(v.boolean()),
  isReplica: flag,
  revision: v.number(),
  keyCount: v.number(),
  isImporting: flag,
  integrity: v.optional(v.looseObject({ undecided: v.nullable(v.string()), damaged: strings }), {
    undecided: null,
  }),
  keptFolders: v.optional(v.array(v.looseObject({ path: v.string(), fromIndex: numberOrNull })), []),
  oldNodesWithLostWrites: v.optional(v.array(v.looseObject({ id: v.string(), address: v.string() })), []),
  freeBytes: numberOrNull,
  reserveBytes: v.optional(v.number(), 0),
  shortOfSpace: strings,
  heap: v.nullish(v.looseObject({ liveBytes: v.number(), limitBytes: v.number() }), null),
  shortOfMemory: strings,
  rejectsGrowth: flag,
  values: v.optional(v.looseObject({ memoryBytes: v.number(), coldBytes: v.number() }), {
    memoryBytes: 0,
    coldBytes: 0,
  }),
  tables: v.nullish(
    v.looseObject({
      sessions: tableSchema,
      leases: tableSchema,
      fences: tableSchema,
      lastFencedWrite: v.nullable(
        v.looseObject({ prefix: v.string(), principal: v.string(), msAgo: v.number() }),
      ),
    }),
    null,
  ),
  members: v.array(memberSchema),
  invited: v.optional(v.array(v.string())),
  registrations: v.optional(v.array(registrationSchema)),
  placement: v.nullish(placementSchema, null),
  membersIndex: v.optional(v.number(), 0),
  recent: v.nullish(v.looseObject({ syncs: timesSchema, timerDelays: timesSchema }), null),
  busyShare: numberOrNull,
  leaderChanges: v.optional(
    v.array(
      v.looseObject({ leader: v.string(), term: v.number(), msAgo: v.number(), leaderlessMs: v.number() }),
    ),
    [],
  ),
  settings: v.optional(v.record(v.string(), v.string()), {}),
  settingMismatches: strings,
  rejectedPeers: v.optional(
    v.array(v.looseObject({ peer: v.string(), code: v.string(), message: v.string() })),
    [],
  ),
  duplicateIds: strings,
  copies: v.optional(v.array(v.looseObject({ id: v.string(), address: v.string() })), []),
  forks: v.optional(v.array(v.looseObject({ stopped: v.nullable(v.string()), message: v.string() })), []),
  insecure: flag,
  certificateValidMs: numberOrNull,
  uptimeMs: v.optional(v.number(), 0),
  backupMsAgo: numberOrNull,
  backupEveryMs: numberOrNull,
  backupFailure: v.nullish(v.string(), null),
  archiveMsAgo: numberOrNull,
  predecessors: strings,
  wallClock: v.nullish(v.looseObject({ nowMs: v.number(), adjustedByMs: v.number() }), null),
});

export type ParsedStatus = v.InferOutput<typeof statusSchema>;
export type StatusMember = ParsedStatus['members'][number];

/** Returns null if the JSON is not the status of a node. */
export function parseStatus(json: unknown): ParsedStatus | null {
  const parsed = v.safeParse(statusSchema, json);
  return parsed.success ? parsed.output : null;
}

/** Whether the node reports a connection to member `to`. */
export function isLinked({ members }: ParsedStatus, to: string): boolean {
  return members.some(({ id, linked }) => id === to && linked);
}

export function isLowOnDisk({ id, shortOfSpace }: ParsedStatus): boolean {
  return shortOfSpace.includes(id);
}
