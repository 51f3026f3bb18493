/** The table of all HTTP routes. `route.ts` explains the fields of a row, and the README how to add one. */
import * as v from 'valibot';
import { clientsSchema, eventsSchema } from './activity.ts';
import { FAULT_MS, FAULTS } from './faults.ts';
import { fields, list, strings } from './json.ts';
import { KEY_ROUTES } from './key-routes.ts';
import { eventLogSchema, startedDrillSchema } from './event-log.ts';
import { choice, flag, integer, type ParamsOutput, text, timeoutMs } from './params.ts';
import { PROBE_ROUTES } from './probe-routes.ts';
import { route } from './route.ts';
import { startProblemSchema, statusSchema } from './status.ts';
import { survivorReportSchema } from './survivor-report.ts';

const { members, invited, registrations, placement } = statusSchema.entries;

const everyMs = v.optional(
  integer(
    'the interval of the backup job. The cluster raises an alert when the job has missed three runs',
    1,
  ),
);

const node = v.optional(
  text('the name of a connected member, whose response this node relays. Needs the permission `observe`'),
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
    about: 'the metrics, for Prometheus',
    params: {},
    response: 'text/plain',
    isRaw: true,
  }),
  status: route({
    method: 'GET',
    path: '/v1/status',
    permission: 'observe',
    to: 'node',
    about: 'what this node knows, as JSON',
    params: { node },
    response: statusSchema,
  }),
  nextStart: route({
    method: 'GET',
    path: '/v1/next-start',
    permission: 'observe',
    to: 'node',
    about: 'what would stop the next start of this node',
    params: { timeoutMs },
    response: fields({ problems: list(startProblemSchema) }),
  }),
  events: route({
    method: 'GET',
    path: '/v1/events',
    permission: 'observe',
    to: 'node',
    about: 'recent events and load of this node',
    params: { sinceMs: v.optional(integer('the `uptimeMs` of the previous answer', 0), 0), node },
    response: eventsSchema,
  }),
  clients: route({
    method: 'GET',
    path: '/v1/clients',
    permission: 'observe',
    to: 'node',
    about: 'the clients of this node, and what they use',
    params: { node },
    response: clientsSchema,
  }),
  permissions: route({
    method: 'GET',
    path: '/v1/permissions',
    permission: 'any',
    to: 'any',
    about: 'the principal and permissions of the caller, with ranges of keys in Base64',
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
    about:
      'how long ago revisions were created; null if this node does not know. Time without a leader does not count',
    params: {
      revisions: v.pipe(
        text('up to 100 revisions, with commas between them'),
        v.regex(/^\d{1,15}(?:,\d{1,15}){0,99}$/, 'must be 1 to 100 revisions with commas between them'),
      ),
      node,
    },
    response: fields({ ages: list(v.nullable(fields({ minMs: v.number(), maxMs: v.number() }))) }),
  }),
  members: route({
    method: 'GET',
    path: '/v1/members',
    permission: 'observe',
    to: 'any',
    about: 'the members, with every change that was answered',
    params: { timeoutMs },
    response: fields({ members, invited, registrations, placement }),
  }),
  eventLog: route({
    method: 'GET',
    path: '/v1/event-log',
    permission: 'observe',
    to: 'any',
    about: 'the records of failovers, drills and backups, the oldest first',
    params: { timeoutMs },
    response: eventLogSchema,
  }),

  init: route({
    method: 'POST',
    path: '/v1/init',
    permission: 'all',
    to: 'node',
    about:
      'bootstraps a new cluster; never for a node that has lost its data. The body may hold the first access rules',
    params: {
      timeoutMs: v.optional(integer('how long it waits for the nodes', 0)),
      minUptimeMs: v.optional(
        integer('how long each node must have run, so that an existing cluster can reach it first', 0),
      ),
    },
    response: fields({ clusterId: v.string(), isNew: v.boolean() }),
    body: 'text/plain',
    unknownHint: 'repeat init: it finishes what has begun',
    auditTarget: auditedElsewhere,
  }),
  changeMembers: route({
    method: 'POST',
    path: '/v1/members',
    permission: 'all',
    to: 'any',
    about: 'changes one member, and answers when that is committed',
    params: {
      add: v.optional(text('lets the node of this name join')),
      remove: v.optional(text('removes this member')),
      promote: v.optional(text('gives this replica a vote')),
      update: v.optional(text('gives this member the address in `peer`')),
      peer: v.optional(
        text(
          '`HOST:PORT`. Without `update`, lets the first node with this peer address join, whatever its name',
        ),
      ),
      replica: flag('the added node gets no vote'),
      timeoutMs,
    },
    response: fields({ hasChanged: v.boolean(), id: v.string(), members, invited, registrations }),
    isRepeatable: ({ add, remove }) => add !== undefined || remove !== undefined,
    unknownHint: 'quorate member list shows whether the members have changed',
    auditTarget: auditedElsewhere,
  }),
  place: route({
    method: 'POST',
    path: '/v1/placement',
    permission: 'all',
    to: 'any',
    about: 'sets or clears the placement, and answers when that is committed',
    params: {
      voters: v.optional(text('the number of voters in each zone: `a=2,b=1`')),
      leader: v.optional(text('the zones that should lead, the most preferred first: `a,b`')),
      replaceAfterMs: v.optional(
        text('a spare takes the vote of a voter that has been silent for this time'),
      ),
      clear: flag('removes the placement'),
      dryRun: flag('only returns the voters that the placement would give'),
      timeoutMs,
    },
    response: fields({ hasChanged: v.boolean(), placement, voters: v.optional(strings) }),
    isRepeatable: () => true,
    unknownHint: 'quorate placement shows whether the placement has changed',
  }),
  transfer: route({
    method: 'POST',
    path: '/v1/transfer',
    permission: 'all',
    to: 'leader',
    about: 'makes another node the leader',
    params: { to: v.optional(text('the next leader. Without it, the leader chooses')), timeoutMs },
    response: fields({
      leader: v.string(),
      previous: v.string(),
      term: v.number(),
      leaderlessMs: v.number(),
    }),
    isForConsole: true,
    unknownHint: 'quorate status shows the current leader',
    auditTarget: ({ to }) => to ?? 'any node',
  }),
  access: route({
    method: 'GET',
    path: '/v1/access',
    permission: 'all',
    to: 'any',
    about: 'users, roles, tokens and revocations, as the changes that build them',
    params: { timeoutMs },
    response: fields({ revision: v.number(), changes: list(v.unknown()) }),
    isRaw: true,
  }),
  changeAccess: route({
    method: 'POST',
    path: '/v1/access',
    permission: 'all',
    to: 'any',
    about: 'applies the list of changes in the body, all or none',
    params: { ifRevision: v.optional(integer('only if the access rules have this revision', 1)), timeoutMs },
    response: fields({ revision: v.number() }),
    body: 'application/json',
    unknownHint: 'quorate access export --credentials shows the present rules',
    auditTarget: auditedElsewhere,
  }),
  compact: route({
    method: 'POST',
    path: '/v1/compact',
    permission: 'all',
    to: 'any',
    about: 'removes the history before ?revision=N',
    params: { revision: integer('the oldest revision that stays readable', 1), timeoutMs },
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
      local: flag("takes this node's own state, which needs no majority and may be old"),
      confirms: flag('the download counts as a backup only when the client reports that it is saved'),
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
    about: 'reports whether backups are stored; only for quorate snapshot save',
    params: {
      outcome: text(
        '`saved`: a backup is stored. An error code: the directory of a job fails. `usable`: it works again',
      ),
      everyMs,
      archivesLog: flag('the job also archives the log'),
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
    about: 'the committed log entries after ?after=INDEX, for an archive',
    params: { after: integer('the index of an entry', 0), timeoutMs },
    response: 'application/octet-stream',
    isRaw: true,
  }),
  drill: route({
    method: 'POST',
    path: '/v1/drill',
    permission: 'all',
    to: 'leader',
    about: 'makes the leader fail for a while, if drills are allowed',
    params: {
      fault: choice('how the leader fails', FAULTS),
      forMs: v.optional(integer('the duration of the fault', FAULT_MS.min, FAULT_MS.max), FAULT_MS.default),
      dryRun: flag('only checks whether a drill is possible'),
      timeoutMs,
    },
    response: startedDrillSchema,
    unknownHint: 'the fault ends by itself; quorate report shows whether the drill has begun',
    auditTarget: ({ fault }) => fault,
  }),
  measureDrill: route({
    method: 'POST',
    path: '/v1/event-log',
    permission: 'all',
    to: 'any',
    about: 'adds measurements to a drill; only for quorate drill',
    params: { drill: integer('the `atMs` of the recorded drill', 0), timeoutMs },
    response: fields({}),
    body: 'application/json',
    isRepeatable: () => true,
    unknownHint: 'the drill has run; quorate report shows whether its measurements are stored',
    auditTarget: auditedElsewhere,
  }),
  recover: route({
    method: 'POST',
    path: '/v1/recover',
    permission: 'all',
    to: 'node',
    about: 'one step of quorate recover; only for that command',
    params: { step: text('the name of the step'), request: text('its arguments, as JSON') },
    response: survivorReportSchema,
    operation: (query) => (query.get('step') === 'survey' ? 'survey' : 'recover'),
    isReadOnly: ({ step }) => step === 'survey',
    unknownHint: 'repeat recover: it finishes what has begun',
    auditTarget: ({ step }) => step,
  }),
  import: route({
    method: 'POST',
    path: '/v1/import',
    permission: 'all',
    to: 'any',
    about: 'one step of quorate import etcd; only for that command',
    params: { timeoutMs },
    response: fields({ type: v.string(), wasRunning: v.optional(v.boolean()) }),
    body: 'application/octet-stream',
    isRepeatable: () => true,
    unknownHint: 'quorate doctor shows whether an import is unfinished',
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
