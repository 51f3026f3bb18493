/**
 * Schemas of the values that several JSON files share. Check a file with `v.is`, which leaves it as it is:
 * `v.parse` would drop the fields that a schema does not name, and reorder the others.
 */
import * as v from 'valibot';

import type { MemberRecord, Membership } from '../../raft/contract/membership.ts';
import type { MemberId, TermRun } from '../../raft/contract/types.ts';

export const integer = v.pipe(v.number(), v.safeInteger());
export const count = v.pipe(integer, v.minValue(0));
export const hexId = v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/u));
const name = v.pipe(v.string(), v.nonEmpty());
const memberId = v.custom<MemberId>((value) => v.is(name, value));

export const termRunSchema: v.GenericSchema<TermRun> = v.object({ from: count, term: count, id: count });

export const memberSchema: v.GenericSchema<MemberRecord> = v.object({
  id: memberId,
  address: name,
  zone: v.exactOptional(name),
});

const placementSchema = v.object({
  voters: v.pipe(v.array(v.object({ zone: name, count })), v.nonEmpty()),
  leaderZones: v.array(name),
  replaceAfterMs: count,
});

const registrationSchema = v.object({
  number: name,
  name: v.nullable(name),
  peerUrls: v.array(name),
  isReplica: v.boolean(),
});

export const membershipSchema: v.GenericSchema<Membership> = v.object({
  voters: v.array(memberId),
  outgoing: v.array(memberId),
  learners: v.array(memberId),
  roster: v.exactOptional(v.array(memberSchema)),
  invited: v.exactOptional(v.array(name)),
  level: v.exactOptional(count),
  placement: v.exactOptional(placementSchema),
  registrations: v.exactOptional(v.array(registrationSchema)),
  removed: v.exactOptional(v.array(name)),
});
