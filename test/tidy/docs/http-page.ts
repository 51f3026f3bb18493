import { FAULT_MS, FAULTS } from '../../../src/server/runtime/host/faults.ts';
import { MAX_TIMEOUT_MS } from '../../../src/server/protocols/http/params.ts';
import { HTTP_STATUS } from '../../../src/server/protocols/http/responses.ts';
import { ROUTE_LIST, type RouteDescription } from '../../../src/server/protocols/http/route-list.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../src/wire/defaults.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/versions.ts';

/** Generates docs/reference/http.md. Its text is here, and its tables come from the code. */
export function httpPage(): string {
  const sections = Object.entries(GROUPS).flatMap(([name, text]) => [
    `## ${name}\n\n${text}`,
    table(
      ['request', 'right', 'does', 'parameters'],
      ROUTE_LIST.filter(({ group }) => group === name).map(routeRow),
    ),
  ]);
  const params = Object.entries(PARAMS).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const statuses = [...new Set(Object.values(HTTP_STATUS))].toSorted((a, b) => a - b);
  return [
    ABOUT,
    ...sections,
    ABOUT_PARAMS,
    table(
      ['parameter', 'meaning'],
      params.map(([name, meaning]) => [`\`${name}\``, meaning]),
    ),
    ABOUT_ERRORS,
    table(
      ['status', 'codes'],
      statuses.map((status) => [String(status), codesOf(status)]),
    ),
  ].join('\n');
}

function routeRow({ request, right, about, params }: RouteDescription): readonly string[] {
  return [`\`${request}\``, right, about.replaceAll(/\?[\w=]+/gu, '`$&`'), asCode(params)];
}

function codesOf(status: number): string {
  return asCode(Object.entries(HTTP_STATUS).flatMap(([code, each]) => (each === status ? [code] : [])));
}

function asCode(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ');
}

/** Does not pad the columns, because some cells are very long. */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}

const ABOUT = `# The HTTP API

Every node answers HTTP on its client port. Any node takes any request, unless its row says otherwise. With the cluster of \`npm start\`:

\`\`\`sh
curl -X PUT --data-binary hello http://127.0.0.1:7400/v1/kv/greeting
curl http://127.0.0.1:7400/v1/kv/greeting
curl 'http://127.0.0.1:7400/v1/kv/?prefix=greet&limit=10'
curl -X POST 'http://127.0.0.1:7400/v1/kv/visits?increment=1'
curl http://127.0.0.1:7400/     # lists all routes; a browser gets the console
\`\`\`

With TLS, a client [logs in](../operate/access.md#log-in) with a certificate (\`--cert\`, \`--key\`), an access token (\`--oauth2-bearer\`) or a password (\`-u\`).
The column "right" names what it needs under [access rules](../operate/access.md#write-the-rules).

Transactions, watches, leases and locks have no route here. Use [the SDK](../guide/sdk.md), [its protocol](protocol.md), or the JSON gateway of
[etcd's API](../guide/etcd.md#connect) at \`/v3/\`.

The tables are generated from \`src/server/protocols/http/route-list.ts\`, and a test compares them. To update them: \`npx vitest run test/tidy/docs -u\`.
`;

const GROUPS: Readonly<Record<RouteDescription['group'], string>> = {
  Health: `These need no login, and answer 503 with the reason if the check fails. Restart a node only for \`/livez\`; \`/readyz\` is for load balancers.
`,
  Keys: `KEY is the rest of the path, and may contain slashes. Other special characters are percent-encoded.

- A value is sent and returned as raw bytes. A missing key is 404. The headers \`quorate-mod-revision\`, \`quorate-create-revision\` and
  \`quorate-version\` describe the key, \`quorate-remaining-ms\` its time to live, and \`quorate-revision\` is the revision of the store.
- A page has \`revision\`, \`count\`, \`more\` and \`records\`. A key or value that is not UTF-8 is \`{"b64": "…"}\`. While the page has a
  \`resume\`, pass that as \`after\` to get the next one, and the first page's \`revision\` as \`atRevision\` to read all pages at one revision.
- A write returns JSON with its \`revision\`; a delete also \`deleted\`, and a counter its \`value\` as a string. Conditions and counters also need the
  right \`read\`.
- Unlike the SDK, HTTP has no sessions: a write that is sent twice is applied twice. After an error with the outcome \`unknown\`, repeat it
  only with a condition.
`,
  Observe: `These change nothing. [metrics.md](metrics.md) lists the metrics.
`,
  Administer: `These need the header \`${ADMIN_REQUEST_HEADER}: 1\`, and answer 403 without it. A web page can make a browser send a request with an image or a form, but cannot add
a header to it. [maintain.md](../operate/maintain.md) says when to use them, and [access.md](../operate/access.md#limits-and-http) describes the changes of access.
`,
};

const ABOUT_PARAMS = `## Parameters

A parameter without \`=\` in this table is a switch: \`?ifAbsent\`. Routes that take parameters refuse unknown ones, so that a misspelt condition
cannot make a write unconditional. Only the health checks ignore them, as those of etcd do.
`;

const PARAMS: Readonly<Record<RouteDescription['params'][number], string>> = {
  timeoutMs: `\`=N\`: how long the request may take. By default ${DEFAULT_TIMEOUT_MS}, at most ${MAX_TIMEOUT_MS}. For \`/v1/init\`, how long it waits for the nodes`,
  level:
    "`=linearizable` (the default), `=bounded`, or `=local` for this node's own state; see [reads](guarantees.md#reads)",
  maxStalenessMs: '`=N`: the greatest age of the state, which `level=bounded` requires',
  minRevision: '`=N`: waits until the node has applied this revision',
  atRevision: '`=N`: reads the keys as they were at this revision',
  minModRevision: '`=N`: only keys whose last change has this revision or a later one',
  maxModRevision: '`=N`: only keys whose last change has this revision or an earlier one',
  minCreateRevision: '`=N`: only keys that were created at this revision or later',
  maxCreateRevision: '`=N`: only keys that were created at this revision or earlier',
  prefix: '`=TEXT`: only keys that begin with it',
  after: '`=KEY`: the page begins after this key. For `/v1/log`, the index of an entry',
  limit: '`=N`: the most records in the page',
  reverse: 'descending order',
  keysOnly: 'leaves the values out',
  countOnly: 'returns only the number of keys',
  ifAbsent: 'only if the key does not exist',
  ifPresent: 'only if the key exists',
  ifRevision: '`=N`: only if the last change of the key, or of the access rules, has this revision',
  ifVersion: '`=N`: only if the key has this version',
  lease: '`=ID`: the key ends with this lease',
  keepLease: 'the key keeps its lease',
  ttlMs: '`=N`: the key expires after this time. A counter gets it only when it is created',
  keepTtl: 'the key keeps its time to live',
  increment: '`=N`: the amount, which may be negative',
  revision: '`=N`: the oldest revision that stays readable',
  minUptimeMs:
    '`=N`: how long each node must have run; see [the rules](../operate/install.md#found-a-cluster)',
  step: '`=NAME`: the step of the recovery',
  request: '`=JSON`: the arguments of that step',
  to: '`=ID`: the next leader. Without it, the leader chooses',
  confirms: 'the download counts as a backup only when the client reports that it is saved',
  outcome:
    '`=saved`: a backup is stored. `=CODE`: the folder of a job fails with this error. `=usable`: it works again',
  everyMs:
    'The interval of the backup job that asks. The cluster raises an alert when the job has missed three runs.',
  local: "takes this node's own state, which needs no majority and may be old",
  fault: FAULTS.map((fault) => `\`=${fault}\``).join(' or '),
  forMs: `\`=N\`: the duration of the fault, from ${FAULT_MS.min} to ${FAULT_MS.max}. By default ${FAULT_MS.default}`,
  dryRun: 'only checks whether the request is possible',
  add: '`=ID`: lets this node join',
  remove: '`=ID`: removes this member',
  promote: '`=ID`: gives this replica a vote',
  update: '`=ID`: gives this member the address in `peer`',
  peer: '`=HOST:PORT`: without `update`, lets the first node with this peer address join, whatever its name',
  replica: 'the added node gets no vote',
  voters: '`=a=2,b=1`: the number of voters in each zone; see [sites.md](../operate/sites.md)',
  leader: '`=a,b`: the zones that should lead, the most preferred first',
  replaceAfterMs: '`=N`: a spare takes the vote of a voter that has been silent for this time',
  clear: 'removes the placement',
  drill: '`=ATMS`: the start time of the recorded drill',
  sinceMs: '`=N`: the `uptimeMs` of the previous answer',
  revisions:
    '`=N,N`: the revisions. Each gets `minMs` and `maxMs`, or null if this node does not know. Time without a leader does not count',
  maxLagMs: "`=N`: fails if the node's state is older",
  verbose: 'lists the checks',
  exclude: '`=CHECK`: leaves this check out. For `/health`, the alarm `NOSPACE` or `CORRUPT`',
  serializable: '`=true`: passes without a leader',
};

const ABOUT_ERRORS = `## Errors

An error is a JSON object with \`code\`, \`message\`, \`outcome\`, \`retryable\` and \`details\`, which [errors.md](errors.md) explains. If the node knows
when to try again, it sends \`Retry-After\`. Codes that are not listed have the status 500. An unknown path (404) and a wrong method (405)
are answered in plain text.
`;
