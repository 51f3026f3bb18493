import { type Route, type RouteGroup, routeGroupOf } from '../../../src/admin/route.ts';
import { ROUTES } from '../../../src/admin/routes.ts';
import { HTTP_STATUS } from '../../../src/server/protocols/http/responses.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { queryParametersOf } from './openapi.ts';

/** Generates docs/reference/http.md. Its text is here, and its tables come from the code. */
export function httpPage(): string {
  const sections = Object.entries(GROUPS).flatMap(([name, text]) => [
    `## ${name}\n\n${text}`,
    table(
      ['request', 'permission', 'target', 'description', 'parameters'],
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
    table(['parameter', 'routes', 'meaning'], parameterRows()),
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
  for (const route of Object.values(ROUTES)) {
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

Every node serves an HTTP API on its client port for reading and writing keys, health checks and administration. You can try it on the cluster that
\`npm start\` runs:

\`\`\`sh
curl -X PUT --data-binary hello http://127.0.0.1:7400/v1/kv/greeting
curl http://127.0.0.1:7400/v1/kv/greeting
curl 'http://127.0.0.1:7400/v1/kv/?prefix=greet&limit=10'
curl -X POST 'http://127.0.0.1:7400/v1/kv/visits?increment=1'
curl http://127.0.0.1:7400/     # lists all routes; a browser gets the console
\`\`\`

For transactions, watches, leases and locks, use [the SDK](../guide/sdk.md), [its protocol](protocol.md), or the JSON gateway of
[etcd's API](../guide/etcd.md#connect) at \`/v3/\`. [openapi.json](openapi.json) describes the routes on this page and their responses in OpenAPI 3.1.

With TLS, [authenticate](../operate/security.md#authentication) with a certificate (curl's \`--cert\` and \`--key\`), an access token (\`--oauth2-bearer\`)
or a password (\`-u\`). The "permission" column shows what a route requires under [access control](../operate/security.md#role-based-access-control):
\`none\` requires no login, and \`any\` accepts every login.

The "target" column shows which node handles a request:

- \`node\`: The request concerns the node that receives it. Some routes accept \`?node=NAME\` to relay it to another member.
- \`any\`: You can send the request to any node.
- \`leader\`: A follower forwards the request to the leader on your behalf, and writes the audit record. If it loses contact with the leader before the
  response arrives, the outcome is \`unknown\`.
`;

const GROUPS: Readonly<Record<RouteGroup, string>> = {
  Health: `Health checks require no authentication. A failed check returns 503 with the reason. Use \`/readyz\` for load balancers, and restart a node only if
\`/livez\` fails.
`,
  Keys: `\`KEY\` is the rest of the path, and may contain slashes. Percent-encode other special characters.

- **Reads** return the value as raw bytes, or 404 if the key does not exist. The headers \`quorate-mod-revision\`, \`quorate-create-revision\`,
  \`quorate-version\` and \`quorate-remaining-ms\` (the TTL) describe the key, and \`quorate-revision\` is the store's revision.
- **Scans** return a JSON page with \`revision\`, \`count\`, \`more\` and \`records\`. Keys and values that are not UTF-8 appear as \`{"b64": "…"}\`. If the
  page has a \`resume\` field, percent-encode its bytes and pass them as \`after\` to get the next page. \`count\` is the number of records in this page, and
  can be below \`limit\` even if \`more\` is true. For a consistent snapshot, also pass the first page's \`revision\` as
  \`atRevision\`.
- **Writes** return JSON with the \`revision\`. A delete also returns \`deleted\`, and an increment returns the new \`value\` as a string. Conditional
  writes and increments also require the \`read\` permission.

The HTTP API has no sessions, so a write that you send twice is applied twice. After an error with the outcome \`unknown\`, retry a write only if it has
a condition such as \`ifRevision\`.
`,
  Observe: `These read-only routes report the state of a node or the cluster. See [Metrics](metrics.md) for the contents of \`/metrics\`.
`,
  Administer: `Administrative routes require the header \`${ADMIN_REQUEST_HEADER}: 1\`, and return 403 without it. This prevents cross-site request forgery (CSRF), because a
web page cannot add headers to the requests that its images and forms send.

[Maintenance](../operate/maintain.md) explains when to use these routes, and
[Security with mTLS and RBAC](../operate/security.md#access-api-and-limits) describes the format of access changes.
`,
};

const ABOUT_PARAMS = `## Parameters

Pass parameters in the query string. Parameters listed without \`=\` are flags that need no value, as in \`?ifAbsent\`. Parameters whose names end in \`Ms\` also
accept a unit, as in \`?ttlMs=7d\`. See [Reads](guarantees.md#reads) for \`level\`, and [High availability](../operate/high-availability.md) for
placements.

Routes under \`/v1\` reject unknown parameters, so that a misspelled condition cannot make a write unconditional. Health checks ignore unknown parameters, as in etcd,
except that \`/readyz\` rejects unknown names containing "lag" to catch a misspelled \`maxLagMs\`.
`;

const ABOUT_ERRORS = `## Errors

An error response is a JSON object with \`code\`, \`message\`, \`outcome\`, \`retryable\` and \`details\` (see [Error codes](errors.md)). The node adds a
\`Retry-After\` header if it knows when you should retry. Codes that are not listed below have status 500. Responses to an unknown path (404) or an
unsupported method (405) are plain text.
`;
