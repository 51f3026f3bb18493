import { METRICS } from '../../../../src/server/status/metric-definitions.ts';
import { markdownTable } from '../../../support/markdown-table.ts';

/** Generates docs/metrics.md. Its text is here, and its table comes from the code. */
export function metricsPage(): string {
  const rows = METRICS.map(({ name, type, help }) => [`\`${name}\``, type, help]);
  return [ABOUT, markdownTable(['metric', 'type', 'meaning'], rows)].join('\n');
}

const ABOUT = `# Metrics

Every node provides metrics on its client port with \`GET /metrics\`, in the Prometheus format. Times are in seconds and sizes in bytes.

[cluster/prometheus](../cluster/prometheus) has the configuration of Prometheus, alerts and a dashboard for Grafana. Nodes
with TLS answer only over HTTPS, to a client with a certificate, an access token or a password.

Counters begin at 0 when a node starts, and when it continues from a fetched snapshot.

This page is generated from \`src/server/status/metric-definitions.ts\`, and a test compares them. To update it:
\`npx vitest run --project unit test/unit/server/metrics -u\`.
`;
