/**
 * @module-tag long
 * @module-tag prometheus
 */
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { METRICS } from '../../src/server/status/metric-definitions.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { type LocalNode, planCluster } from '../support/cluster.ts';
import { run } from '../support/engine/command.ts';
import { freeAddresses } from '../support/harness/free-ports.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { brokenLinks } from '../tidy/references.ts';
import { ROOT, readText } from '../tidy/repository.ts';
import { startProgram } from './support/program.ts';

const DIRECTORY = path.join(ROOT, 'cluster/prometheus');
const RULES = readText('cluster/prometheus/quorate.rules.yml');
const TESTS = readText('test/deploy/alerts.yml');
const ALERTS = [...RULES.matchAll(/- alert: (\w+)/gu)].map(([, name = '']) => name);
const QUORATE = path.join(ROOT, 'dist/bin/quorate.js');
/** A PodMonitor names its job NAMESPACE/NAME. */
const POD_JOB = 'db/my-quorate';

test('each alert fires during its problem, and refers to its section of the documentation', async () => {
  expect(ALERTS.filter((name) => !TESTS.includes(`{alertname="${name}"}`))).toEqual([]);
  const pages = [...RULES.matchAll(/runbook: (\S+)/gu)].map(([, page = '']) => `[](${page})`);
  expect(pages).toHaveLength(ALERTS.length);
  expect(brokenLinks({ path: 'README.md', text: pages.join('\n') })).toEqual([]);
  expect(await run('promtool', ['test', 'rules', 'test/deploy/alerts.yml'], { cwd: ROOT })).toContain(
    'SUCCESS',
  );
});

test('Prometheus scrapes both ports of a secured cluster, evaluates every rule and panel, and alerts on a wiped node', async () => {
  await using cluster = await planCluster({ nodes: 3, tls: true });
  const [node, wiped] = cluster.nodes;
  if (node === undefined || wiped === undefined) expect.unreachable('there are three');
  const { dir } = cluster.backend;
  const [address = '', ...ports] = await freeAddresses(4);
  const start = (each: LocalNode): Promise<unknown> =>
    each.start([...each.args, '--metrics', ports[cluster.nodes.indexOf(each)] ?? '']);
  await Promise.all(cluster.nodes.map(start));
  const flags = ['--endpoints', node.client, '--tls', path.join(dir, 'certs/client')];
  const token = await run(process.execPath, [QUORATE, 'access', 'token', 'add', 'prometheus', ...flags]);
  await run(process.execPath, [QUORATE, 'snapshot', 'save', path.join(dir, 'backup'), ...flags]);

  const etc = path.join(dir, 'prometheus');
  await cp(DIRECTORY, etc, { recursive: true });
  await mkdir(path.join(etc, 'quorate'));
  await cp(path.join(dir, 'certs/client/ca.crt'), path.join(etc, 'quorate/ca.crt'));
  await writeFile(path.join(etc, 'quorate/token'), token);
  const settings = path.join(etc, 'prometheus.yml');
  const text = await readFile(settings, 'utf8');
  const clients = JSON.stringify(cluster.nodes.map(({ client }) => client));
  const pods = ports.map((port, at) => ({
    targets: [port],
    labels: { namespace: 'db', pod: `my-quorate-${at}`, container: 'quorate', endpoint: 'metrics' },
  }));
  const podJob = `  - ${JSON.stringify({ job_name: POD_JOB, static_configs: pods })}\n`;
  await writeFile(
    settings,
    text.replace(/targets: .*/u, `targets: ${clients}`).replaceAll('15s', '1s') + podJob,
  );
  await run('promtool', ['check', 'config', settings]);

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
  await waitFor('all targets are scraped', async () => {
    const up = await ask('up == 1').catch((cause: unknown) => {
      throw new Error(prometheus.output().slice(-2_000), { cause });
    });
    return up.length === 6 ? true : undefined;
  });
  const queries = dashboardQueries(JSON.parse(readText('cluster/prometheus/dashboard.json'))).flatMap(
    (query) => ['quorate', POD_JOB].map((job) => query.replaceAll('$job', job)),
  );
  expect(queries.length).toBeGreaterThan(20);
  for (const query of queries) await ask(query);
  // Rates need two readings, and a query that finds nothing may have a misspelled name.
  await waitFor('each panel has data', async () => {
    const found = await Promise.all(
      queries.map(async (query) => ((await ask(query)).length > 0 ? [] : [query])),
    );
    const empty = found.flat().filter((query) => !query.includes('ALERTS'));
    if (empty.length > 0) throw new Error(`no data for ${empty.join('\n')}`);
    return true;
  });

  const doctor = async (): Promise<string> => (await quorate(['doctor', ...flags])).out;
  const expectAlertInBothJobs = (labels: string): Promise<true> =>
    waitFor(labels, async () => (await ask(`count by (job) (ALERTS{${labels}})`)).length === 2 || undefined);
  expect(await ask('ALERTS{alertstate="firing"}')).toEqual([]);
  expect(await doctor()).not.toContain('empty data directory');
  await wiped.kill9();
  await expectAlertInBothJobs('alertname="QuorateNodeDown", member=""');
  await cluster.wipe(wiped);
  await start(wiped);
  await expectAlertInBothJobs(`alertname="QuorateNodeWiped", alertstate="firing", member="${wiped.id}"`);
  await wiped.kill9();
  await start(wiped);
  expect(await doctor()).toContain(`${wiped.id} restarted with an empty data directory`);

  const rules = await (await fetch(`http://${address}/api/v1/rules`)).text();
  expect(rules.match(/"health":"\w+"/gu)).toEqual(RULES.match(/ expr: /gu)?.map(() => '"health":"ok"'));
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

/** Every `expr` in the dashboard, with the rate interval filled in as Grafana does. */
function dashboardQueries(part: unknown): readonly string[] {
  if (typeof part !== 'object' || part === null) return [];
  return Object.entries(part).flatMap(([name, value]: [string, unknown]) =>
    name === 'expr' && typeof value === 'string'
      ? [value.replaceAll('$__rate_interval', '1m')]
      : dashboardQueries(value),
  );
}
