import { ETCD_METRICS, OWN_METRICS } from '../../../src/server/status/metric-definitions.ts';
import { markdownTable } from './markdown-table.ts';

/** Generates docs/reference/metrics.md. Its text is here, and its table comes from the code. */
export function metricsPage(): string {
  return [ABOUT, tableOf(OWN_METRICS), ABOUT_ETCD, tableOf(ETCD_METRICS)].join('\n');
}

function tableOf(metrics: typeof OWN_METRICS): string {
  const rows = metrics.map(({ name, type, help }) => [`\`${name}\``, type, help]);
  return markdownTable(['metric', 'type', 'meaning'], rows);
}

const ABOUT = `# Metrics

Every node provides metrics on its client port with \`GET /metrics\`, in the Prometheus format. Times are in seconds and sizes in bytes.

[cluster/prometheus](../../cluster/prometheus) has the configuration of Prometheus, alerts and a dashboard for Grafana. Nodes
with TLS answer only over HTTPS, to a client with a certificate, an access token or a password.

Counters begin at 0 when a node starts, and when it continues from a fetched snapshot.
`;

const ABOUT_ETCD = `## With etcd's names

The same page has the series that etcd's usual alerts and dashboard use: those of \`contrib/mixin\` in etcd's repository, which
kube-prometheus-stack installs. They select the jobs whose name contains \`etcd\`, and Quorate's alerts those whose name begins with
\`quorate\`, so the job \`quorate-etcd\` gets both. A copy of the conditions of those alerts is tested with \`promtool\`. The mixin itself was
never installed, and its dashboard has never run in Grafana.

The labels \`To\` and \`From\` have the name of a node, where etcd has a number. The series \`grpc_server_*\` count only clients of etcd,
not the SDK. etcd's other series, and those of Go, do not exist.
`;
