/** The requests that `quorate recover` sends to a node. admin/survivor-report.ts has its response. */
import * as v from 'valibot';

import { MAX_TTL_MS } from '../../wire/defaults.ts';
import { errorWithHint, invalidArgumentError, type QuorateError } from '../../wire/errors.ts';
import { isAddress } from '../cluster/members/peer-address.ts';
import { isName, MAX_MEMBERS } from '../config/setting-kinds.ts';

const name = v.custom<string>(isName);
const address = v.pipe(v.string(), v.check(isAddress));
const clusterId = v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/u));
const memberId = v.pipe(
  v.string(),
  v.check((id) => isName(/^(.*)#[0-9a-f]{32}$/u.exec(id)?.[1])),
);
const time = v.pipe(
  v.number(),
  v.safeInteger(),
  v.check((ms) => !Number.isNaN(new Date(ms).getTime())),
);

function shortList<Item>(item: v.GenericSchema<Item>): v.GenericSchema<readonly Item[]> {
  return v.pipe(v.array(item), v.maxLength(2 * MAX_MEMBERS));
}

/** The member id and the peer address of the survivor with the chosen log. */
const initialMemberSchema = v.object({ id: memberId, address });

/** What the survivors together know about the loss. */
const lossEstimateSchema = v.object({
  /** True if the chosen log has every committed entry, and the old cluster can commit no further one. */
  isLossless: v.boolean(),
  /** The log has every write that was acknowledged before this time; null if no such time is known. */
  completeUntilMs: v.nullable(time),
  /** When the leader was lost; null if none was seen since the last start. */
  leaderLostAtMs: v.nullable(time),
  /** A lower bound of the outage, which is subtracted from TTLs and job delays; null if unknown. */
  outageMs: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(MAX_TTL_MS))),
});

/** A node rejects a step unless it belongs to the cluster `clusterId`. */
const stepSchema = v.variant('step', [
  // Changes nothing. With `asksPeers` the node first asks its peers, which takes up to 2 s.
  v.object({ step: v.literal('survey'), asksPeers: v.optional(v.boolean()) }),
  // Stops the node permanently, unless it finds a working majority. `clients` are the client addresses of all
  // survivors.
  v.object({ step: v.literal('retire'), clusterId, clients: shortList(address) }),
  // Records the initial member, if the one on record is still `replaces`. So two commands cannot choose
  // different ones.
  v.object({
    step: v.literal('choose'),
    clusterId,
    initialMember: initialMemberSchema,
    replaces: v.nullable(v.string()),
  }),
  // Bootstraps the recovered cluster on the node that was chosen, unless it finds a working majority.
  v.object({
    step: v.literal('bootstrap'),
    clusterId,
    ...lossEstimateSchema.entries,
    /** The other survivors. */
    invited: shortList(v.object({ id: name, zone: v.nullable(name) })),
    bumpRevision: v.nullable(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
  }),
]);

/**
 * `timeOfDayMs` is the clock of the command, in milliseconds since 1970. All times of a recovery are by that
 * clock.
 */
const requestSchema = v.intersect([v.object({ timeOfDayMs: time }), stepSchema]);

export type LossEstimate = v.InferOutput<typeof lossEstimateSchema>;
export type RecoveryStep = v.InferOutput<typeof stepSchema>;
export type BootstrapStep = Extract<RecoveryStep, { step: 'bootstrap' }>;
export type RecoveryRequest = v.InferOutput<typeof requestSchema>;

/** Returns the error with which both the command and a node reject the recovery of a working cluster. */
export function recoveryNotNeededError(blocker: string): QuorateError {
  const hint =
    'run quorate doctor with all nodes in --endpoints. A retired node rejoins automatically once it ' +
    'reaches the leader. This check cannot be overridden. To discard the running nodes and their newer writes, stop them first';
  return errorWithHint('RECOVERY_REJECTED', `the cluster does not need recovery: ${blocker}`, hint);
}

/** Parses the name of a step and the JSON of its other fields. Throws INVALID_ARGUMENT. */
export function parseRecoveryRequest(step: string | null, json: string | null): RecoveryRequest {
  const others = v.safeParse(v.pipe(v.string(), v.parseJson(), v.looseObject({})), json);
  const request = v.safeParse(requestSchema, others.success ? { ...others.output, step } : null);
  if (request.success) return request.output;
  const hint = 'run quorate recover with the same version as the nodes';
  throw invalidArgumentError('invalid recovery step', hint);
}
