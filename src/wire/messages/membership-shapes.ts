/** Wire schemas for a membership, and for the changes of it that a follower forwards to the leader. */
import type {
  MemberRecord,
  Membership,
  Placement,
  Registration,
  ZoneCount,
} from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import {
  bool,
  enumShape,
  list,
  nullable,
  record,
  refine,
  SchemaMismatchError,
  type Shape,
  text,
  unionByTypeShape,
} from '../frames/shape.ts';
import { isWellFormedPlacement, memberRecord, usesZones } from '../log/membership-codec.ts';
import { asMemberId } from '../names/member-id.ts';
import { areWellFormedRegistrations } from '../names/registrations.ts';
import { MEMBER_REJECTIONS } from './member-change.ts';
import {
  type AdminResult,
  type AdminTask,
  MAX_RELAYED_BYTES,
  MAX_ROUTE_TEXT_LENGTH,
  type RouteCall,
} from './peer-protocol.ts';
import { count, errorCode, errorDetails, freeText, name, outcome } from './shared-shapes.ts';

export const memberId: Shape<MemberId> = {
  toWire: (id) => id,
  read: (from) => {
    const id = name.read(from);
    if (id !== '') return asMemberId(id);
    throw new SchemaMismatchError('member ID cannot be empty');
  },
};

export const ids = list(memberId);
const roster = list(record<Omit<MemberRecord, 'zone'>>({ id: memberId, address: name }));

const invited = list(name);

const removedNames = refine(
  list(name),
  (names) => names.length > 0,
  'the list of removed nodes cannot be empty',
);

export const zoneName = refine(name, (zone) => zone !== '', 'a zone cannot be empty');

const placementFields = record<Placement>({
  voters: list(record<ZoneCount>({ zone: zoneName, count })),
  leaderZones: list(zoneName),
  replaceAfterMs: count,
});

const placementShape = refine(
  placementFields,
  isWellFormedPlacement,
  'placement zones must be sorted and have voters',
);

/** The zone of each member of the roster, and the placement. */
const zoning = record<{ zones: readonly (string | null)[]; placement: Placement | null }>({
  zones: list(nullable(zoneName)),
  placement: nullable(placementShape),
});

const peerUrls = list(name);
const registrationList = refine(
  list(record<Registration>({ number: name, name: nullable(name), peerUrls, isReplica: bool })),
  (registrations) => registrations.length > 0 && areWellFormedRegistrations(registrations),
  'registrations must be non-empty, valid and sorted',
);

const featureLevel = nullable(count);

/**
 * The schema of a cluster membership, sent as [voters, outgoing voters, learners]. After the first membership
 * change, the members' addresses and the names of invited nodes are appended. The cluster's feature level
 * (its format version) is appended once it has been raised. If zones are in use, they follow the level, which
 * may then be nil. Registrations follow the zones, and the names of removed nodes come last. An unused
 * part before them is nil too.
 */
export const membership: Shape<Membership> = {
  toWire: (value) => {
    const lists = [value.voters, value.outgoing, value.learners].map((each) => ids.toWire(each));
    if (value.roster === undefined) return lists;
    const { level = null, placement = null, registrations = [], removed = [] } = value;
    const parts = [...lists, roster.toWire(value.roster), invited.toWire(value.invited ?? [])];
    const zones = value.roster.map(({ zone = null }) => zone);
    const zoned = usesZones(value) ? zoning.toWire({ zones, placement }) : null;
    const registered = registrations.length > 0 ? registrationList.toWire(registrations) : null;
    if (removed.length > 0) return [...parts, level, zoned, registered, removedNames.toWire(removed)];
    if (registered !== null) return [...parts, level, zoned, registered];
    if (zoned !== null) return [...parts, level, zoned];
    return level === null ? parts : [...parts, level];
  },
  read: (from) => {
    const length = from.enterList();
    if (length !== 3 && (length < 5 || length > 9)) {
      throw new SchemaMismatchError('invalid membership: unexpected number of fields');
    }
    const lists = { voters: ids.read(from), outgoing: ids.read(from), learners: ids.read(from) };
    const listed =
      length === 3
        ? lists
        : withInvitedNodeNames({ ...lists, roster: roster.read(from) }, invited.read(from));
    const level = length < 6 ? null : (length === 6 ? count : featureLevel).read(from);
    const zones = length < 7 ? null : (length === 7 ? zoning : nullable(zoning)).read(from);
    const zoned = zones === null ? listed : withZones(listed, zones);
    const registrations =
      length < 8 ? null : (length === 8 ? registrationList : nullable(registrationList)).read(from);
    const registered = registrations === null ? zoned : { ...zoned, registrations };
    const value = length === 9 ? { ...registered, removed: removedNames.read(from) } : registered;
    from.leaveList();
    return level === null ? value : { ...value, level };
  },
};

function withZones(value: Membership, { zones, placement }: ReturnType<typeof zoning.read>): Membership {
  const { roster: addresses = [] } = value;
  const records = addresses.map(({ id, address }, at) => memberRecord(id, address, zones[at] ?? null));
  const zoned = { ...value, roster: records, ...(placement === null ? {} : { placement }) };
  if (zones.length !== addresses.length || !usesZones(zoned)) {
    throw new SchemaMismatchError('invalid membership: zone list is empty or does not match the member list');
  }
  return zoned;
}

function withInvitedNodeNames(value: Membership, names: readonly string[]): Membership {
  return names.length === 0 ? value : { ...value, invited: names };
}

const route = { tag: 7, fields: { name, query: text(MAX_ROUTE_TEXT_LENGTH) } };

export const adminTask: Shape<AdminTask> = unionByTypeShape<AdminTask>({
  add: { tag: 1, fields: { id: name, isReplica: bool } },
  register: { tag: 2, fields: { id: name, peerUrls, isReplica: bool } },
  remove: { tag: 3, fields: { id: name } },
  promote: { tag: 4, fields: { id: name } },
  update: { tag: 5, fields: { id: name, peerUrls } },
  place: { tag: 6, fields: { placement: nullable(placementShape) } },
  route,
  report: { tag: 8, fields: { call: unionByTypeShape<RouteCall>({ route }) } },
});

export const adminResult: Shape<AdminResult> = unionByTypeShape<AdminResult>({
  committed: { tag: 1, fields: { hasChanged: bool, index: count } },
  notLeader: { tag: 2, fields: {} },
  failed: {
    tag: 3,
    fields: {
      code: errorCode,
      message: freeText,
      outcome,
      reason: nullable(enumShape(...MEMBER_REJECTIONS)),
      details: errorDetails,
    },
  },
  responded: { tag: 4, fields: { json: text(MAX_ROUTE_TEXT_LENGTH) } },
  report: { tag: 5, fields: { json: text(MAX_RELAYED_BYTES) } },
});
