import { MAX_COUNTED_QUEUES } from '../../../src/kv/queues/queue-depths.ts';
import { OLDEST_JOB_CANDIDATES } from '../../../src/ops/queue-records.ts';
import { ETCD_METRICS, NATIVE_METRICS } from '../../../src/server/status/metric-definitions.ts';
import { MAX_NAMED_QUEUES, MAX_QUEUE_LABEL_LENGTH } from '../../../src/server/status/queue-metrics.ts';
import { markdownTable } from './markdown-table.ts';

/** Generates docs/reference/metrics.md. Its text is here, and its table comes from the code. */
export function metricsPage(): string {
  return [ABOUT, tableOf(NATIVE_METRICS), ABOUT_QUEUES, ABOUT_ETCD, tableOf(ETCD_METRICS)].join('\n');
}

function tableOf(metrics: typeof NATIVE_METRICS): string {
  const rows = metrics.map(({ name, type, help }) => [`\`${name}\``, type, help]);
  return markdownTable(['metric', 'type', 'meaning'], rows);
}

const ABOUT = `# Metrics

Every node provides metrics on its client port with \`GET /metrics\`, in the Prometheus format. Times are in seconds and sizes in bytes.

With \`--metrics HOST:7402\`, a node also serves \`/metrics\` and the [health checks](http.md#health) on a separate port, over plain HTTP and
without authentication. That port ignores credentials and omits queue names. Beyond ten scrapes per second, it returns a cached response.
Restrict access to it with a firewall or a NetworkPolicy.

[Monitoring](../operate/monitoring.md) shows how to set up Prometheus, alerts and a Grafana dashboard. With TLS,
the client port requires HTTPS and a certificate, an access token or a password.

Counters begin at 0 when a node starts, and when it continues from a fetched snapshot.
`;

const ABOUT_QUEUES = `## Queues

Every node reports the queues in its own state, which is outdated on a partitioned node. Therefore select the node with the highest applied index,
as the recording rules \`job_queue_status:quorate_queue_jobs:current\` and \`job_queue:quorate_queue_oldest_job_age_seconds:current\` do. A queue without
jobs and workers may have no series. Ages are in cluster time, and the oldest job is sought among the next ${OLDEST_JOB_CANDIDATES}.

The permission \`observe\` does not reveal the names of queues. A queue has its name in the label \`queue\` only if the caller may read its
prefix: \`read "~queue/mails#"\` reveals the name \`mails\` and none of its jobs, and \`read ~queue/*\` all names and jobs.

The first ${MAX_NAMED_QUEUES} such queues whose names have at most ${MAX_QUEUE_LABEL_LENGTH} printable characters get series of their own. All others share the series with \`queue=""\`,
which have the sum of their jobs and their highest age. A node counts at most ${MAX_COUNTED_QUEUES.toLocaleString('en')} queues, in the order of their names.
The counts are cached for one second, and permissions are checked for each request.
During a long transaction the counts include its changes so far, even if it fails later, so give an alert on them a duration.
`;

const ABOUT_ETCD = `## With etcd's names

The same page has the series that etcd's usual alerts and dashboard use: those of \`contrib/mixin\` in etcd's repository, which
kube-prometheus-stack installs. They select the jobs whose name contains \`etcd\`, and Quorate's alerts those whose name contains
\`quorate\`, so the job \`quorate-etcd\` gets both. A copy of the conditions of those alerts is tested with \`promtool\`. The mixin itself was
never installed, and its dashboard has never run in Grafana.

The labels \`To\` and \`From\` have the name of a node, where etcd has a number. The series \`grpc_server_*\` count only clients of etcd,
not the SDK. etcd's other series, and those of Go, do not exist.
`;
