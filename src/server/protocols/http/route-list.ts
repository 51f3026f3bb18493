/** The description of every HTTP route. `GET /` prints it, and docs/reference/http.md is generated from it. */
import { ADMIN_REQUEST_HEADER } from '../../../wire/versions.ts';
import { PARAM_NAMES, type ParamName } from './params.ts';

export interface RouteDescription {
  /** The method and the path. A word in capitals stands for a part that the client chooses. */
  readonly request: `${'GET' | 'PUT' | 'POST' | 'DELETE'} /${string}`;
  readonly group: 'Health' | 'Keys' | 'Observe' | 'Administer';
  /** The right that the route needs. With `any`, every login may use it; with `none`, it needs no login. */
  readonly right: 'none' | 'any' | 'read' | 'write' | 'observe' | 'snapshot' | 'all';
  readonly params: readonly (ParamName | ProbeParamName)[];
  readonly about: string;
}

/** The probes ignore unknown parameters, as those of etcd do, so `params.ts` does not list these. */
type ProbeParamName = 'maxLagMs' | 'verbose' | 'exclude' | 'serializable';

type Row = readonly [
  request: RouteDescription['request'],
  right: RouteDescription['right'],
  params: RouteDescription['params'],
  about: string,
];

const HEALTH: readonly Row[] = [
  ['GET /livez', 'none', ['verbose'], '200 while the process answers'],
  ['GET /startupz', 'none', [], '200 once the node has joined its cluster and opened its log'],
  [
    'GET /readyz',
    'none',
    ['maxLagMs', 'verbose', 'exclude'],
    '200 while the node has a leader, is caught up, and has a committed vote or is a replica',
  ],
  ['GET /readyz/CHECK', 'none', ['maxLagMs', 'verbose'], 'makes only one of the checks that ?verbose lists'],
  ['GET /leader', 'none', [], '200 on the leader only'],
  ['GET /health', 'none', ['serializable', 'exclude'], 'readiness as JSON, for clients of etcd'],
  ['GET /version', 'none', [], "the version of etcd's API, whose JSON gateway is at /v3/"],
];

const KEYS: readonly Row[] = [
  ['GET /v1/kv/KEY', 'read', PARAM_NAMES.get, 'the value as bytes, with its revisions in headers'],
  ['GET /v1/kv/', 'read', PARAM_NAMES.scan, 'one page of records as JSON, in the order of their keys'],
  ['PUT /v1/kv/KEY', 'write', PARAM_NAMES.put, 'stores the body as the value'],
  ['POST /v1/kv/KEY', 'write', PARAM_NAMES.increment, 'adds ?increment=N to a counter, atomically'],
  ['DELETE /v1/kv/KEY', 'write', PARAM_NAMES.delete, 'deletes the key'],
];

const OBSERVE: readonly Row[] = [
  ['GET /metrics', 'observe', [], 'the metrics, for Prometheus'],
  ['GET /v1/status', 'observe', [], 'what this node knows, as JSON'],
  ['GET /v1/events', 'observe', PARAM_NAMES.events, 'recent events and load of this node'],
  ['GET /v1/clients', 'observe', PARAM_NAMES.clients, 'the clients of this node, and what they use'],
  ['GET /v1/rights', 'any', [], 'the principal and rights of the caller, with ranges of keys in Base64'],
  ['GET /v1/ages', 'any', PARAM_NAMES.ages, 'how long ago up to 100 revisions were created'],
  ['GET /v1/members', 'observe', PARAM_NAMES.memberList, 'the members, with every change that was answered'],
  ['GET /v1/logbook', 'observe', PARAM_NAMES.memberList, 'the records of failovers, drills and backups'],
];

const ADMINISTER: readonly Row[] = [
  [
    'POST /v1/init',
    'all',
    PARAM_NAMES.init,
    'founds a new cluster; never for a node that has lost its data. The body may hold the first access rules',
  ],
  ['POST /v1/members', 'all', PARAM_NAMES.members, 'changes one member, and answers when that is committed'],
  [
    'POST /v1/placement',
    'all',
    [...PARAM_NAMES.placement, 'clear'],
    'sets or clears the placement, and answers when that is committed',
  ],
  ['POST /v1/transfer', 'all', PARAM_NAMES.transfer, 'makes another node the leader; only on the leader'],
  ['GET /v1/access', 'all', PARAM_NAMES.memberList, 'users, roles, tokens and revocations'],
  ['POST /v1/access', 'all', PARAM_NAMES.access, 'applies the list of changes in the body, all or none'],
  ['POST /v1/compact', 'all', PARAM_NAMES.compact, 'removes the history before ?revision=N'],
  ['GET /v1/snapshot', 'snapshot', PARAM_NAMES.snapshot, 'a backup of all data, as a file'],
  [
    'POST /v1/backup',
    'snapshot',
    PARAM_NAMES.backup,
    'reports whether backups are stored; only for quorate snapshot save',
  ],
  [
    'GET /v1/log',
    'snapshot',
    PARAM_NAMES.log,
    'the committed log entries after ?after=INDEX, for an archive',
  ],
  ['POST /v1/drill', 'all', PARAM_NAMES.drill, 'makes the leader fail for a while, if drills are allowed'],
  ['POST /v1/logbook', 'all', PARAM_NAMES.logbook, 'adds measurements to a drill; only for quorate drill'],
  ['POST /v1/recover', 'all', PARAM_NAMES.recover, 'one step of quorate recover; only for that command'],
  ['POST /v1/import', 'all', PARAM_NAMES.import, 'one step of quorate import etcd; only for that command'],
];

export const ROUTE_LIST: readonly RouteDescription[] = [
  ...describe('Health', HEALTH),
  ...describe('Keys', KEYS),
  ...describe('Observe', OBSERVE),
  ...describe('Administer', ADMINISTER),
];

function describe(group: RouteDescription['group'], rows: readonly Row[]): readonly RouteDescription[] {
  return rows.map(([request, right, params, about]) => ({ request, group, right, params, about }));
}

/** Returns the answer to `GET /` for a client that is not a browser. */
export function routeIndex(): string {
  const lines = ROUTE_LIST.flatMap(({ request, group, params, about }, at) => {
    const [method = '', path = ''] = request.split(' ');
    return [
      ...(group === ROUTE_LIST[at - 1]?.group ? [] : ['', `${group}:`]),
      `${method.padEnd(7)}${path.padEnd(15)}${about}`,
      ...(params.length === 0 ? [] : [`${' '.repeat(22)}?${params.join(' ?')}`]),
    ];
  });
  return `Quorate node. A browser shows the console here. docs/reference/http.md explains the parameters.
${lines.join('\n')}

The routes of the last group need this header, which foreign web pages cannot add:
curl -H '${ADMIN_REQUEST_HEADER}: 1' -o FILE http://HOST:PORT/v1/snapshot
`;
}
