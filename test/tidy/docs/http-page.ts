import { routeGroupOf, type Route, type RouteGroup } from '../../../src/admin/route.ts';
import { ROUTES } from '../../../src/admin/routes.ts';
import { HTTP_STATUS } from '../../../src/server/protocols/http/responses.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/versions.ts';
import { queryParametersOf } from './openapi.ts';

/** Generates docs/reference/http.md. Its text is here, and its tables come from the code. */
export function httpPage(): string {
  const sections = Object.entries(GROUPS).flatMap(([name, text]) => [
    `## ${name}\n\n${text}`,
    table(
      ['request', 'permission', 'for', 'does', 'parameters'],
      Object.values(ROUTES)
        .filter((route) => routeGroupOf(route) === name)
        .map(routeRow),
    ),
  ]);
  const statuses = [...new Set(Object.values(HTTP_STATUS))].toSorted((a, b) => a - b);
  return [
    ABOUT,
    ...sections,
    ABOUT_PARAMS,
    table(['parameter', 'of', 'meaning'], parameterRows()),
    ABOUT_ERRORS,
    table(
      ['status', 'codes'],
      statuses.map((status) => [String(status), codesOf(status)]),
    ),
  ].join('\n');
}

function routeRow({ method, path, permission, to, about, params }: Route): readonly string[] {
  return [
    `\`${method} ${path}\``,
    permission,
    to,
    about.replaceAll(/\?[\w=]+/gu, '`$&`'),
    asCode(Object.keys(params)),
  ];
}

/** Returns one row for each meaning of a name. */
function parameterRows(): readonly (readonly string[])[] {
  const rows = new Map<
    string,
    { readonly usage: string; readonly meaning: string; readonly paths: Set<string> }
  >();
  for (const route of Object.values(ROUTES))
    for (const { name, required, description, schema } of queryParametersOf(route)) {
      const { type, minimum, maximum = Number.MAX_SAFE_INTEGER } = schema;
      const usage = type === 'boolean' ? name : `${name}=${type === 'integer' ? 'N' : '…'}`;
      const meaning = [
        description,
        schema.enum && `One of ${asCode(schema.enum.map(String))}`,
        maximum < Number.MAX_SAFE_INTEGER && `From ${minimum} to ${maximum}`,
        typeof schema.default === 'number' && `By default ${schema.default}`,
        required && 'Required',
      ]
        .filter(Boolean)
        .join('. ');
      const row = rows.get(usage + meaning) ?? { usage, meaning, paths: new Set() };
      rows.set(usage + meaning, { ...row, paths: row.paths.add(route.path) });
    }
  return [...rows.values()]
    .toSorted((a, b) => a.usage.localeCompare(b.usage, 'en'))
    .map(({ usage, meaning, paths }) => [
      asCode([usage]),
      paths.size > 3 ? 'many' : asCode([...paths]),
      meaning,
    ]);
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

Every node answers HTTP on its client port. With the cluster of \`npm start\`:

\`\`\`sh
curl -X PUT --data-binary hello http://127.0.0.1:7400/v1/kv/greeting
curl http://127.0.0.1:7400/v1/kv/greeting
curl 'http://127.0.0.1:7400/v1/kv/?prefix=greet&limit=10'
curl -X POST 'http://127.0.0.1:7400/v1/kv/visits?increment=1'
curl http://127.0.0.1:7400/     # lists all routes; a browser gets the console
\`\`\`

With TLS, a client [logs in](../operate/security.md#authentication) with a certificate (\`--cert\`, \`--key\`), an access token (\`--oauth2-bearer\`) or a password (\`-u\`).
The column "permission" names what it needs under [access rules](../operate/security.md#role-based-access-control).

The column "for" says which node to ask. A request for one \`node\` concerns the node that gets it, and is never passed on. The others work on \`any\` node.
A follower passes a request for the \`leader\` on, in the name of the caller, and writes its audit record. If it loses the leader before the answer,
the outcome is \`unknown\`.

Transactions, watches, leases and locks have no route here. Use [the SDK](../guide/sdk.md), [its protocol](protocol.md), or the JSON gateway of
[etcd's API](../guide/etcd.md#connect) at \`/v3/\`.

[openapi.json](openapi.json) describes the routes and their responses in OpenAPI 3.1.
`;

const GROUPS: Readonly<Record<RouteGroup, string>> = {
  Health: `These need no login, and answer 503 with the reason if the check fails. Restart a node only for \`/livez\`; \`/readyz\` is for load balancers.
`,
  Keys: `KEY is the rest of the path, and may contain slashes. Other special characters are percent-encoded.

- A value is sent and returned as raw bytes. A missing key is 404. The headers \`quorate-mod-revision\`, \`quorate-create-revision\` and
  \`quorate-version\` describe the key, \`quorate-remaining-ms\` its time to live, and \`quorate-revision\` is the revision of the store.
- A page has \`revision\`, \`count\`, \`more\` and \`records\`. A key or value that is not UTF-8 is \`{"b64": "…"}\`. While the page has a
  \`resume\`, pass that as \`after\` to get the next one, and the first page's \`revision\` as \`atRevision\` to read all pages at one revision.
- A write returns JSON with its \`revision\`; a delete also \`deleted\`, and a counter its \`value\` as a string. Conditions and counters also need the
  permission \`read\`.
- Unlike the SDK, HTTP has no sessions: a write that is sent twice is applied twice. After an error with the outcome \`unknown\`, repeat it
  only with a condition.
`,
  Observe: `These change nothing. [Metrics](metrics.md) lists the metrics.
`,
  Administer: `These need the header \`${ADMIN_REQUEST_HEADER}: 1\`, and answer 403 without it. A web page can make a browser send a request with an image or a form, but cannot add
a header to it. [Maintenance](../operate/maintain.md) says when to use them, and [Security with mTLS and RBAC](../operate/security.md#access-api-and-limits) describes the changes of access.
`,
};

const ABOUT_PARAMS = `## Parameters

A parameter without \`=\` in this table is a switch: \`?ifAbsent\`. The routes of \`/v1\` reject unknown parameters, so that a misspelled condition
cannot make a write unconditional. The health checks ignore them, as those of etcd do. See also [reads](guarantees.md#reads) for \`level\`, and
[High availability](../operate/high-availability.md) for placements. A parameter whose name ends in \`Ms\` also accepts a unit: \`?ttlMs=7d\`.
`;

const ABOUT_ERRORS = `## Errors

An error is a JSON object with \`code\`, \`message\`, \`outcome\`, \`retryable\` and \`details\`, which [Error codes](errors.md) explains. If the node knows
when to try again, it sends \`Retry-After\`. Codes that are not listed have the status 500. An unknown path (404) and a wrong method (405)
are answered in plain text.
`;
