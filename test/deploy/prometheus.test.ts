/**
 * @module-tag long
 * @module-tag prometheus
 */
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { expect, test } from 'vitest';

import { run } from '../support/engine/command.mjs';
import { freeAddresses } from '../support/harness/free-ports.mjs';
import { waitFor } from '../support/harness/wait-for.mjs';
import { METRICS } from '../../src/server/status/metric-definitions.ts';
import { planCluster } from '../support/cluster.ts';
import { brokenLinks } from '../tidy/references.ts';
import { readText, ROOT } from '../tidy/repository.ts';
import { startProgram } from './support/program.ts';

const DIRECTORY = path.join(ROOT, 'cluster/prometheus');
const RULES = readText('cluster/prometheus/quorate.rules.yml');
const TESTS = readText('test/deploy/alerts.yml');
const ALERTS = [...RULES.matchAll(/- alert: (\w+)/gu)].map(([, name = '']) => name);
const QUORATE = path.join(ROOT, 'dist/bin/quorate.js');

test('each alert fires during its problem, and refers to its section of the documentation', async () => {
  expect(ALERTS.filter((name) => !TESTS.includes(`{alertname="${name}"}`))).toEqual([]);
  const pages = [...RULES.matchAll(/runbook: (\S+)/gu)].map(([, page = '']) => `[](${page})`);
  expect(pages).toHaveLength(ALERTS.length);
  expect(brokenLinks({ path: 'README.md', text: pages.join('\n') })).toEqual([]);
  expect(await run('promtool', ['test', 'rules', 'test/deploy/alerts.yml'], { cwd: ROOT })).toContain(
    'SUCCESS',
  );
});

test('Prometheus reads a node behind TLS, and accepts every query of the alerts and the dashboard', async () => {
  await using cluster = await planCluster({ nodes: 1, tls: true });
  const [node] = cluster.nodes;
  if (node === undefined) expect.unreachable('there is one');
  const { dir } = cluster.backend;
  await node.start();
  const flags = ['--endpoints', node.client, '--tls', path.join(dir, 'certs/client')];
  const token = await run(process.execPath, [QUORATE, 'access', 'token', 'add', 'prometheus', ...flags]);

  const etc = path.join(dir, 'prometheus');
  await cp(DIRECTORY, etc, { recursive: true });
  await mkdir(path.join(etc, 'quorate'));
  await cp(path.join(dir, 'certs/client/ca.crt'), path.join(etc, 'quorate/ca.crt'));
  await writeFile(path.join(etc, 'quorate/token'), token);
  const settings = path.join(etc, 'prometheus.yml');
  const text = await readFile(settings, 'utf8');
  await writeFile(
    settings,
    text.replace(/targets: .*/u, `targets: ['${node.client}']`).replaceAll('15s', '1s'),
  );
  await run('promtool', ['check', 'config', settings]);

  const [address = ''] = await freeAddresses(1);
  await using prometheus = startProgram('prometheus', [
    `--config.file=${settings}`,
    `--storage.tsdb.path=${path.join(dir, 'series')}`,
    `--web.listen-address=${address}`,
  ]);
  const ask = async (query: string): Promise<readonly unknown[]> => {
    const url = `http://${address}/api/v1/query?query=${encodeURIComponent(query)}`;
    const response: unknown = await (await fetch(url)).json();
    expect(response, query).toMatchObject({ status: 'success' });
    return resultOf(response);
  };
  await waitFor('the node is read', async () => {
    const up = await ask('up{job="quorate"} == 1').catch((cause: unknown) => {
      throw new Error(prometheus.said().slice(-2_000), { cause });
    });
    return up.length === 1 ? true : undefined;
  });
  const queries = dashboardQueries(JSON.parse(readText('cluster/prometheus/dashboard.json')));
  expect(queries.length).toBeGreaterThan(10);
  for (const query of queries) await ask(query);
  // Rates need two readings, and a query that finds nothing may have a misspelled name.
  await waitFor('each panel has data', async () => {
    const found = await Promise.all(
      queries.map(async (query) => ((await ask(query)).length > 0 ? [] : [query])),
    );
    const empty = found.flat().filter((query) => !query.includes('ALERTS') && !query.includes('rejections'));
    if (empty.length > 0) throw new Error(`no data for ${empty.join('\n')}`);
    return true;
  });
});

test('alerts use only existing metrics', () => {
  const known = new Set(METRICS.flatMap(({ name }) => [name, `${name}_bucket`, `${name}_count`]));
  const used = RULES.match(/(?<![:\w-])(?:quorate|nodejs|process)_\w+/gu) ?? [];
  expect(used.filter((name) => !known.has(name))).toEqual([]);
});

function resultOf(response: unknown): readonly unknown[] {
  const { data } = Object(response);
  const { result } = Object(data);
  return Array.isArray(result) ? result : [];
}

/** Every `expr` in the dashboard, with its variables filled in as Grafana does. */
function dashboardQueries(part: unknown): readonly string[] {
  if (typeof part !== 'object' || part === null) return [];
  return Object.entries(part).flatMap(([name, value]: [string, unknown]) =>
    name === 'expr' && typeof value === 'string'
      ? [value.replaceAll('$job', 'quorate').replaceAll('$__rate_interval', '1m')]
      : dashboardQueries(value),
  );
}
