/** Runs the queries of the shipped dashboard in a real Prometheus, as Grafana would. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import * as v from 'valibot';

import type { Cluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { ROOT, readText } from '../../tidy/repository.ts';
import { startProgram } from './program.ts';

const panelSchema = v.object({
  title: v.string(),
  targets: v.tuple([v.object({ expr: v.string(), legendFormat: v.string() })]),
  fieldConfig: v.object({
    defaults: v.object({
      mappings: v.optional(
        v.array(v.object({ options: v.record(v.string(), v.object({ text: v.string() })) })),
        [],
      ),
    }),
  }),
});
const responseSchema = v.object({
  data: v.object({
    result: v.array(
      v.object({ metric: v.record(v.string(), v.string()), value: v.tuple([v.number(), v.string()]) }),
    ),
  }),
});
const { panels: PANELS } = v.parse(
  v.object({ panels: v.array(panelSchema) }),
  JSON.parse(readText('cluster/prometheus/dashboard.json')),
);

/**
 * The values of a panel's series by their legends. A value that the panel maps to a text appears as that
 * text.
 */
export type PanelValues = Readonly<Record<string, number | string>>;

export interface Dashboard extends AsyncDisposable {
  panel(title: string): Promise<PanelValues>;
  /** Returns a node's applied index as of its last scrape; NaN if that scrape failed. */
  appliedIndex(id: string): Promise<number>;
  /** Returns the pending and firing alerts, each with its node or queue if it has one. */
  alerts(): Promise<readonly string[]>;
}

/** Returns the first query of a panel, for the job `quorate`. */
export function queryOf(title: string): string {
  return panelOf(title).targets[0].expr.replaceAll('$job', 'quorate').replaceAll('$__rate_interval', '5s');
}

/**
 * Starts a Prometheus with the shipped rules that scrapes every second. Instances are named after their
 * nodes.
 */
export async function openDashboard(cluster: Cluster): Promise<Dashboard> {
  const { dir } = cluster.backend;
  const [address = ''] = await freeAddresses(1);
  const targets = cluster.nodes.map(({ id, client }) => ({ targets: [client], labels: { instance: id } }));
  const file = path.join(dir, 'prometheus.json');
  const settings = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [path.join(ROOT, 'cluster/prometheus/quorate.rules.yml')],
    scrape_configs: [{ job_name: 'quorate', static_configs: targets }],
  };
  await writeFile(file, JSON.stringify(settings));
  const prometheus = startProgram('prometheus', [
    `--config.file=${file}`,
    `--storage.tsdb.path=${path.join(dir, 'series')}`,
    `--web.listen-address=${address}`,
  ]);
  const ask = async (query: string) => {
    const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(query)}`);
    if (!response.ok) throw new Error(`${query} failed: ${await response.text()}`);
    return v.parse(responseSchema, await response.json()).data.result;
  };
  return {
    panel: async (title) => {
      const {
        targets: [{ legendFormat }],
        fieldConfig,
      } = panelOf(title);
      const series = (await ask(queryOf(title))).map(({ metric, value: [, value] }) => {
        const legend = legendFormat.replaceAll(/\{\{(\w+)\}\}/gu, (_, label: string) => metric[label] ?? '');
        return [legend, fieldConfig.defaults.mappings[0]?.options[value]?.text ?? Number(value)] as const;
      });
      return Object.fromEntries(series);
    },
    appliedIndex: async (id) => Number((await ask(`quorate_applied_index{instance="${id}"}`))[0]?.value[1]),
    alerts: async () =>
      (await ask('ALERTS')).map(({ metric }) =>
        `${metric['alertname']} ${metric['queue'] ?? metric['instance'] ?? ''}`.trim(),
      ),
    [Symbol.asyncDispose]: () => prometheus[Symbol.asyncDispose](),
  };
}

function panelOf(title: string): v.InferOutput<typeof panelSchema> {
  const panel = PANELS.find((each) => each.title === title);
  if (panel === undefined) throw new Error(`the dashboard has no panel "${title}"`);
  return panel;
}
