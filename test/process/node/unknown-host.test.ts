/** Tests what a node serves under a name that it does not know, such as that of a Compose service. */
import { once } from 'node:events';
import { request } from 'node:http';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { CLIENT_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { startCluster } from '../../support/cluster.ts';

const UPGRADE = { connection: 'upgrade', upgrade: 'websocket', 'sec-websocket-protocol': CLIENT_SUBPROTOCOL };

test('an unknown Host gets only the JSON gateway and health checks, and rejected names are logged at a limited rate', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  const statusOf = async (line: string, more = {}): Promise<number | undefined> => {
    const [method, path] = line.split(' ');
    const headers = { host: 'etcd.default.svc:2379', [ADMIN_REQUEST_HEADER]: '1', ...more };
    const sent = request(`http://${node.client}`, { method, path, headers, agent: false });
    const [response] = await once(sent.end(method === 'POST' ? '{"key":"YQ=="}' : undefined), 'response');
    return response.resume().statusCode;
  };
  const probes = [
    '/health',
    '/version',
    '/livez',
    '/startupz',
    '/readyz?verbose',
    '/readyz/non_learner',
    '/leader',
  ];
  const accepted = [
    'POST /v3/kv/put',
    'POST /v3beta/kv/range',
    'HEAD /health',
    ...probes.map((path) => `GET ${path}`),
  ];
  for (const line of accepted) expect(await statusOf(line), line).toBe(200);
  const rejected = [
    ...['/', '/metrics', '/v1/status', '/v1/kv/a', '/v1/snapshot', '/v3/kv/range', '/health/../v1/kv/a'].map(
      (path) => `GET ${path}`,
    ),
    'PUT /v1/kv/a',
    'POST /v1/kv/a?increment=1',
    'POST /v1/transfer?/v3/',
  ];
  for (const line of rejected) expect(await statusOf(line), line).toBe(403);
  expect(await statusOf('POST /v3/../v1/transfer')).toBe(404);
  for (const path of ['/', '/health', '/v3/watch']) {
    expect(await statusOf(`GET ${path}`, UPGRADE), path).toBe(403);
  }
  for (const origin of ['http://etcd.default.svc:2379', `http://${node.client}`, 'null', '']) {
    for (const line of accepted) expect(await statusOf(line, { origin }), `${line} from ${origin}`).toBe(403);
  }

  for (let name = 0; name < 50; name += 1) await statusOf('GET /', { host: `flood-${name}.example` });
  await node.stop();
  const warnings = node.log.filter((line) => line.includes('rejected a request for its Host'));
  expect(warnings.filter((line) => line.includes('etcd.default.svc'))).toHaveLength(1);
  expect(warnings[1]).toContain('flood-0.example');
  expect(warnings.length).toBeLessThanOrEqual(10);
});

test('a URL with a path is rejected by a node that no proxy is in front of', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await expect(connect(`quorate://${(await cluster.leader()).client}/orders`)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('remove the path from the URL'),
  });
});
