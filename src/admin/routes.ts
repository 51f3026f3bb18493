/** The table of all HTTP routes. `route.ts` explains the fields of a row, and the README how to add one. */
import * as v from 'valibot';

import { MAX_TIMER_MS } from '../base/clock.ts';
import { REPLACE_AFTER_RANGE_MS } from '../wire/names/zones.ts';
import { clientsSchema, eventsSchema } from './activity.ts';
import { eventLogSchema, startedDrillSchema } from './event-log.ts';
import { FAULT_DURATION_MS, FAULTS } from './faults.ts';
import { fields, list, strings } from './json.ts';
import { KEY_ROUTES } from './key-routes.ts';
import { choice, duration, flag, integer, type ParamsOutput, text, timeoutMs } from './params.ts';
import { PROBE_ROUTES } from './probe-routes.ts';
import { route } from './route.ts';
import { startProblemSchema, statusSchema } from './status.ts';
import { survivorReportSchema } from './survivor-report.ts';

const { members, invited, registrations, placement } = statusSchema.entries;

const everyMs = v.optional(
  duration('backup interval. The cluster raises an alert after three missed runs', 1),
);

const node = v.optional(
  text('name of a connected member to relay the request to. Requires the `observe` permission'),
);

/** The handler or the node's event loop writes the record, or the request completes one that has a record. */
const auditedElsewhere = (): null => null;

export const ROUTES = {
  ...PROBE_ROUTES,
  ...KEY_ROUTES,

  metrics: route({
    method: 'GET',
    path: '/metrics',
    permission: 'observe',
    to: 'node',
    about: 'Prometheus metrics',
    params: {},
    response: 'text/plain',
    isRaw: true,
  }),
  status: route({
    method: 'GET',
    path: '/v1/status',
    permission: 'observe',
    to: 'node',
    about: 'node status as JSON',
    params: { node },
    response: statusSchema,
  }),
  nextStart: route({
    method: 'GET',
    path: '/v1/next-start',
    permission: 'observe',
    to: 'node',
    about: 'problems that would prevent this node from restarting',
    params: { timeoutMs, node },
    response: fields({ problems: list(startProblemSchema) }),
  }),
  events: route({
    method: 'GET',
    path: '/v1/events',
    permission: 'observe',
    to: 'node',
    about: 'recent events and load of this node',
    params: { sinceMs: v.optional(duration('the `uptimeMs` of the previous response', 0), 0), node },
    response: eventsSchema,
  }),
  clients: route({
    method: 'GET',
    path: '/v1/clients',
    permission: 'observe',
    to: 'node',
    about: 'connected clients and their resource usage',
    params: { node },
    response: clientsSchema,
  }),
  permissions: route({
    method: 'GET',
    path: '/v1/permissions',
    permission: 'any',
    to: 'any',
    about: 'the principal and permissions of the caller, with key ranges in Base64',
    params: {},
    response: fields({
      principal: v.string(),
      permissions: list(
        fields({ permission: v.string(), start: v.optional(v.string()), end: v.nullish(v.string()) }),
      ),
    }),
  }),
  ages: route({
    method: 'GET',
    path: '/v1/ages',
    permission: 'any',
    to: 'node',
    about: 'the age of each revision and the cluster time, excluding outages; null if unknown',
    params: {
      revisions: v.pipe(
        text('up to 100 comma-separated revisions'),
        v.regex(/^\d{1,15}(?:,\d{1,15}){0,99}$/, 'must be 1 to 100 comma-separated revisions'),
      ),
      node,
    },
    response: fields({
      ages: list(v.nullable(fields({ minMs: v.number(), maxMs: v.number() }))),
      clusterTimeMs: v.nullable(v.number()),
    }),
  }),
  members: route({
    method: 'GET',
    path: '/v1/members',
    permission: 'observe',
    to: 'any',
    about: 'the member list, including all acknowledged changes',
    params: { timeoutMs },
    response: fields({ members, invited, registrations, placement }),
  }),
  eventLog: route({
    method: 'GET',
    path: '/v1/event-log',
    permission: 'observe',
    to: 'any',
    about: 'the event log of failovers, drills and backups, oldest first',
    params: { timeoutMs },
    response: eventLogSchema,
  }),

  init: route({
    method: 'POST',
    path: '/v1/init',
    permission: 'all',
    to: 'node',
    about:
      'bootstraps a new cluster; never use it after data loss. The body may contain the initial access rules',
    params: {
      timeoutMs: v.optional(duration('how long to wait for the nodes', 0, MAX_TIMER_MS)),
      minUptimeMs: v.optional(
        duration('minimum node uptime, to allow time to discover an existing cluster', 0),
      ),
    },
    response: fields({ clusterId: v.string(), isNew: v.boolean() }),
    body: 'text/plain',
    unknownHint: 'rerun init to complete the bootstrap',
    auditTarget: auditedElsewhere,
  }),
  changeMembers: route({
    method: 'POST',
    path: '/v1/members',
    permission: 'all',
    to: 'any',
    about: 'changes one member, and responds once the change is committed',
    params: {
      add: v.optional(text('allows the node with this name to join')),
      remove: v.optional(text('removes this member')),
      promote: v.optional(text('promotes this replica to voter')),
      update: v.optional(text('changes the peer address of this member to `peer`')),
      peer: v.optional(
        text('`HOST:PORT`. Without `update`, lets the first node with this peer address join under any name'),
      ),
      replica: flag('adds the node as a non-voting replica'),
      timeoutMs,
    },
    response: fields({ hasChanged: v.boolean(), id: v.string(), members, invited, registrations }),
    isRepeatable: ({ add, remove }) => add !== undefined || remove !== undefined,
    unknownHint: 'run quorate member list to check whether the membership changed',
    auditTarget: auditedElsewhere,
  }),
  place: route({
    method: 'POST',
    path: '/v1/placement',
    permission: 'all',
    to: 'any',
    about: 'sets or clears the placement policy, and responds once the change is committed',
    params: {
      voters: v.optional(text('the number of voters in each zone: `a=2,b=1`')),
      leader: v.optional(text('leader zones in order of preference: `a,b`')),
      replaceAfterMs: v.optional(
        duration(
          'how long a voter may be unresponsive before a spare replaces it',
          REPLACE_AFTER_RANGE_MS.min,
          REPLACE_AFTER_RANGE_MS.max,
        ),
      ),
      clear: flag('removes the placement policy'),
      dryRun: flag('returns the resulting voters without applying the placement policy'),
      timeoutMs,
    },
    response: fields({ hasChanged: v.boolean(), placement, voters: v.optional(strings) }),
    isRepeatable: () => true,
    unknownHint: 'run quorate placement to check whether the placement policy changed',
  }),
  transfer: route({
    method: 'POST',
    path: '/v1/transfer',
    permission: 'all',
    to: 'leader',
    about: 'transfers leadership to another node',
    params: { to: v.optional(text('the new leader; selected automatically by default')), timeoutMs },
    response: fields({
      leader: v.string(),
      previous: v.string(),
      term: v.number(),
      leaderlessMs: v.number(),
    }),
    isForConsole: true,
    unknownHint: 'run quorate status to see the current leader',
    auditTarget: ({ to }) => to ?? 'any node',
  }),
  access: route({
    method: 'GET',
    path: '/v1/access',
    permission: 'all',
    to: 'any',
    about: 'users, roles, tokens and revocations, as a list of changes',
    params: { timeoutMs },
    response: fields({ revision: v.number(), changes: list(v.unknown()) }),
    isRaw: true,
  }),
  changeAccess: route({
    method: 'POST',
    path: '/v1/access',
    permission: 'all',
    to: 'any',
    about: 'applies the list of changes in the body atomically',
    params: { ifRevision: v.optional(integer('only if the access rules have this revision', 1)), timeoutMs },
    response: fields({ revision: v.number() }),
    body: 'application/json',
    unknownHint: 'run quorate access export --credentials to see the current rules',
    auditTarget: auditedElsewhere,
  }),
  compact: route({
    method: 'POST',
    path: '/v1/compact',
    permission: 'all',
    to: 'any',
    about: 'compacts the history before ?revision=N',
    params: { revision: integer('the oldest revision to retain', 1), timeoutMs },
    response: fields({ compactRevision: v.number(), revision: v.number() }),
    auditTarget: auditedElsewhere,
  }),
  snapshot: route({
    method: 'GET',
    path: '/v1/snapshot',
    permission: 'snapshot',
    to: 'node',
    about: 'a backup of all data, as a file',
    params: {
      local: flag("uses this node's local state, which requires no quorum and may be stale"),
      confirms: flag('records the backup only after the client confirms that it was saved'),
      everyMs,
      timeoutMs,
    },
    response: 'application/octet-stream',
    isRaw: true,
    isForConsole: true,
  }),
  reportBackup: route({
    method: 'POST',
    path: '/v1/backup',
    permission: 'snapshot',
    to: 'node',
    about: 'reports the backup status; used internally by quorate snapshot save',
    params: {
      outcome: text(
        '`saved`: a backup was saved. `archiving`: the job needs the log after `archivedIndex`. An error code: the backup directory is unusable. `usable`: the error has cleared',
      ),
      everyMs,
      archivesLog: flag('whether the backup job uses continuous archiving'),
      archivedIndex: v.optional(integer('the last log index in the archive', 0), 0),
      timeoutMs,
    },
    response: fields({}),
    auditTarget: auditedElsewhere,
  }),
  log: route({
    method: 'GET',
    path: '/v1/log',
    permission: 'snapshot',
    to: 'node',
    about: 'the committed log entries after ?after=INDEX, for continuous archiving',
    params: { after: integer('returns the entries after this log index', 0), timeoutMs },
    response: 'application/octet-stream',
    isRaw: true,
  }),
  drill: route({
    method: 'POST',
    path: '/v1/drill',
    permission: 'all',
    to: 'leader',
    about: 'injects a temporary leader fault, if drills are enabled',
    params: {
      fault: choice('the fault to inject', FAULTS),
      forMs: v.optional(
        duration('the duration of the fault', FAULT_DURATION_MS.min, FAULT_DURATION_MS.max),
        FAULT_DURATION_MS.default,
      ),
      dryRun: flag('only checks whether a drill is possible'),
      timeoutMs,
    },
    response: startedDrillSchema,
    unknownHint: 'the fault clears automatically; run quorate report to check whether the drill started',
    auditTarget: ({ fault }) => fault,
  }),
  measureDrill: route({
    method: 'POST',
    path: '/v1/event-log',
    permission: 'all',
    to: 'any',
    about: 'adds measurements to a drill; used internally by quorate drill',
    params: { drill: integer('the `atMs` of the recorded drill', 0), timeoutMs },
    response: fields({}),
    body: 'application/json',
    isRepeatable: () => true,
    unknownHint: 'the drill completed; run quorate report to check whether its results were saved',
    auditTarget: auditedElsewhere,
  }),
  recover: route({
    method: 'POST',
    path: '/v1/recover',
    permission: 'all',
    to: 'node',
    about: 'one step of quorate recover; internal use only',
    params: { step: text('the name of the step'), request: text('step arguments, as JSON') },
    response: survivorReportSchema,
    operation: (query) => (query.get('step') === 'survey' ? 'survey' : 'recover'),
    isReadOnly: ({ step }) => step === 'survey',
    unknownHint: 'rerun recover to complete the recovery',
    auditTarget: ({ step }) => step,
  }),
  import: route({
    method: 'POST',
    path: '/v1/import',
    permission: 'all',
    to: 'any',
    about: 'one step of quorate import etcd; internal use only',
    params: { timeoutMs },
    response: fields({ type: v.string(), wasRunning: v.optional(v.boolean()) }),
    body: 'application/octet-stream',
    isRepeatable: () => true,
    unknownHint: 'run quorate doctor to check for an incomplete import',
    auditTarget: auditedElsewhere,
  }),
};

export type Routes = typeof ROUTES;
export type RouteName = keyof Routes;

/** The routes whose handlers write the HTTP response themselves. */
export type RawRouteName = {
  [Name in RouteName]: true extends Routes[Name]['isRaw'] ? Name : never;
}[RouteName];

/** The parameters as a handler gets them, with their defaults. */
export type ParamsOf<Name extends RouteName> = ParamsOutput<Routes[Name]['params']>;

export type ResponseOf<Name extends RouteName> =
  Routes[Name]['response'] extends v.GenericSchema<unknown, infer Json> ? Json : string;

export const ROUTE_NAMES = Object.keys(ROUTES).filter((name): name is RouteName => name in ROUTES);
