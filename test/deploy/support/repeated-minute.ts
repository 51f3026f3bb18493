/**
 * Asks promtool which alerts would fire if a cluster went on for most of an hour as it did between two
 * readings of its metrics. So the series are those of real nodes, and the rules keep their real times.
 */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';

import type { Cluster } from '../../support/cluster.ts';
import { CommandFailed, run } from '../../support/engine/command.ts';

const MINUTES = 45;
/** Counters, and the size of the store. Every other series keeps its last value. */
const GROWING = /^\w+_(?:total|bucket|count|sum|in_bytes)\{/u;

/** The values of all series of the running nodes, with the labels that Prometheus adds. */
export async function readMetrics(cluster: Cluster): Promise<ReadonlyMap<string, number>> {
  const pages = await Promise.all(
    cluster.alive.map(async ({ id, client }) => {
      const page = await (await fetch(`http://${client}/metrics`)).text();
      return Array.from(
        page.matchAll(/^((?:etcd|grpc)_\w+)(?:\{(.*)\})? (\S+)$/gmu),
        ([, name, labels = '', value]) =>
          [`${name}{job="etcd",instance="${id}",${labels}}`, Number(value)] as const,
      );
    }),
  );
  return new Map(pages.flat());
}

/**
 * Returns the sorted names of the alerts in the file `rules` that fire if `minute` happens again every
 * minute.
 */
export async function firingAlerts(
  cluster: Cluster,
  rules: string,
  minute: () => Promise<unknown>,
): Promise<readonly string[]> {
  const before = await readMetrics(cluster);
  await minute();
  const series = Array.from(await readMetrics(cluster), ([name, value]) => {
    const step = GROWING.test(name) ? Math.max(0, value - (before.get(name) ?? 0)) : 0;
    return { series: name, values: `${value}+${step}x${MINUTES}` };
  });
  const firing = {
    expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: `${MINUTES}m`,
    exp_samples: [],
  };
  const tests = [{ interval: '1m', input_series: series, promql_expr_test: [firing] }];
  const file = path.join(cluster.backend.dir, 'alerts.json');
  await writeFile(file, JSON.stringify({ rule_files: [rules], evaluation_interval: '1m', tests }));
  try {
    await run('promtool', ['test', 'rules', file]);
    return [];
  } catch (error) {
    // promtool tells the result of a query only where it is not the expected one.
    const [, got] = (error instanceof CommandFailed ? /\bgot: (.*)/u.exec(error.stderr) : null) ?? [];
    if (got === undefined) throw error;
    return Array.from(got.matchAll(/alertname="(\w+)"/gu), ([, name = '']) => name).toSorted();
  }
}
