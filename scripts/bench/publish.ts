/**
 * Writes docs/reference/benchmarks.md and its chart from three runs: on a local disk, in a cloud and between
 * zones. Their raw figures are in the directory beside the page.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import { chart, type Row } from './chart.ts';
import { COSTS, FIGURES, type FigureName } from './figure-names.ts';
import { comparison, measuredWorkloads, ratiosOf } from './report.ts';
import { type Run, readRun, writeRun } from './results.ts';
import type { Workload } from './scenarios/contract.ts';
import { type ZoneRun, zoneReport } from './zones/report.ts';

const DOCS = new URL('../../docs/reference/', import.meta.url);
const LOCAL_FILE = fileURLToPath(new URL('benchmarks/local.json', DOCS));
const CLOUD_FILE = fileURLToPath(new URL('benchmarks/cloud.json', DOCS));
export const ZONES_FILE: string = fileURLToPath(new URL('benchmarks/zones.json', DOCS));

const CHART_TITLE = 'Quorate relative to etcd';

export function publishedFileOf({ cloud }: { readonly cloud?: string }): string {
  return cloud === undefined ? LOCAL_FILE : CLOUD_FILE;
}

/** Replaces the published run of the same kind, and keeps the other. */
export async function publish(run: Run): Promise<void> {
  writeRun(publishedFileOf(run), run);
  await writePage();
}

export async function writePage(): Promise<void> {
  const zones: ZoneRun = JSON.parse(await readFile(ZONES_FILE, 'utf8'));
  const runs = await Promise.all([LOCAL_FILE, CLOUD_FILE].map(readRun));
  const rows = measuredWorkloads(...runs)
    .flatMap((workload) => workload.compared.map((name) => rowOf(runs, workload, name)))
    .filter(({ bars }) => bars.every(({ ratios }) => ratios.length > 0));
  await writeFile(new URL('benchmarks/ratios.svg', DOCS), chart(CHART_TITLE, rows));
  await writeFile(new URL('benchmarks.md', DOCS), page(runs, zones));
  process.stderr.write(`written: ${fileURLToPath(new URL('benchmarks.md', DOCS))}\n`);
}

function rowOf(runs: readonly Run[], workload: Workload, name: FigureName): Row {
  const quantity = COSTS[name] ?? 'rate';
  const part = quantity === 'time' ? FIGURES[name].replaceAll(/^write downtime |, m?s$/gu, '') : quantity;
  return {
    title: workload.compared.length === 1 ? workload.about : `${workload.about}: ${part}`,
    quantity,
    isLessBetter: name in COSTS,
    bars: runs.map((run) => ({
      ratios: ratiosOf(run, workload, 'quorate', name),
      earlyRatios: name === 'opsPerSecond' ? ratiosOf(run, workload, 'quorate', 'earlyPerSecond') : [],
    })),
  };
}

function page(runs: readonly Run[], zones: ZoneRun) {
  return `# Benchmarks

This page compares the throughput, latency, resource usage and recovery times of Quorate and etcd on the same machine, once with a local disk and once
with disks and a network like those of a cloud.

The speed of a shared host can change twofold between measurements, so check the ranges in [the results](#results) before you rely on a difference.

![${CHART_TITLE}](benchmarks/ratios.svg)

## Method

Three nodes and the load generator share one machine, so the ratios are more meaningful than the absolute numbers. The
benchmark alternates between the two systems, and divides Quorate's result by etcd's for each pair of runs. It reports the median of these ratios,
which can differ from the ratio of the two medians.

With the local disk, all nodes share that disk and communicate over loopback. In the columns marked "cloud", each node has its own slower volume, and
packets between nodes are delayed. Clients connect without a delay in both. The two setups are measured one after the other, so compare their ratios, and not their absolute figures.

The cloud is emulated on the same machine, which limits its figures in two ways. A volume serves one request at a time, unlike a real one. The emulation also takes
CPU time from the system that it serves, in proportion to that system's I/O. That favors Quorate in most rows with concurrent puts. It is also why the cloud's run
counts as busy: [the raw results](#raw-results) give this time for each workload, as "background CPU".

For throughput, warm clusters take turns with one second of load each, so that a change in the host's speed affects all of them. A cluster is paused
outside its turn, so its background work cannot slow down another.

Both systems use their default settings. The minimum election timeout is 300 ms in Quorate and 1,000 ms in etcd, and the maximum is twice that.
So failover is also measured with etcd set to
Quorate's timeouts. Gets are linearizable, and values are 256 bytes long unless the row gives a size. The workloads start from different states:

- **Gets and small puts** run one after another on a cluster with 100,000 keys, so the figures for their first seconds show how running nodes respond to a
  new load. Rows that say "new cluster" start empty, and have no warm-up.
- **Idle usage** is measured for 10 s on another cluster with 100,000 keys, once it has settled. The benchmark waits for 30 to 90 s, until three consecutive
  5 s samples differ by at most 30% in CPU time and 5% in memory.
- **Rows with mTLS and RBAC** repeat the gets and puts on a second cluster, which requires certificates from clients and peers. The client's certificate
  names a user whose role covers one prefix. Each run checks that a key outside it and a client without a certificate are rejected. etcd serves HTTP on a
  separate port, as it recommends for production. The secured clusters take turns with the plain ones.
- **Large puts, jobs and the lock** each start on a new cluster.
- **Quiet clients** each have their own connections, keep one key registered with a 10 s TTL, and watch one shared key. etcd's client also sends
  keepalive pings (10 s interval, 3 s timeout), which are off by default. They determine how soon it leaves a frozen node. Disk writes are counted at the block devices, so they depend
  on the file system.
- **The million-key and 1 GiB workloads** use a single node with no other clients. etcd's Go client loads scattered keys with random values, using 8
  concurrent transactions of up to 100 puts or 512 KiB each.

**Maintenance under load** uses 500,000 keys. 100,000 of them are written again with single puts, so that etcd has truncated its log.
Each system keeps its default election timeout. One client with all three endpoints starts 1,000 calls per second, one in five a put, whether or not
earlier calls have returned. Latency counts from the time at which a call was due, and includes failed calls. A call fails if it returns an error or
takes more than 5 s. The benchmark adds no retries to those of the clients: Quorate's SDK retries a put whose outcome is unknown, and etcd's client (3.4, from Debian) does not.

| phase | procedure |
|---|---|
| backup | Run \`snapshot save\` with a follower as the endpoint |
| follower restart | Send SIGTERM, and start the node when it has exited |
| leader kill | Send SIGKILL, and start the node when there is a new leader |
| node replacement | Kill a follower, erase its data, and start it. For etcd, remove and add the member before the start |

A backup is done when its command exits. The other procedures are done when the node is a voter and has applied a new write. Latencies and failures also
cover the 6 s after each procedure.

## Results

These figures are from the last published runs, which may be older than this version of Quorate. They are medians, and ranges are shown as [min..max].

${comparison(runs)}

## Between zones

Here each of three zones has a node and a client. A proxy delays all links between zones, including those from a client to the other two nodes.
The figures are median latencies **in round trips between zones**, so lower is better. They include the time spent waiting for the shared host's CPU and disk, which matters most at 20 ms.
Clients take turns, and make each call ${zones.rounds} times, one at a time.

The SDK knows all three nodes, and has been reading for a few seconds, so it has [chosen where to read](../operate/high-availability.md#reads-from-another-zone).
One late read sends a client back to the leader for ten seconds, which a shared host can cause at 20 ms. A row combines the clients of both followers.
etcd's client is measured with the node in its zone and with the leader, and the table shows the better result for each call. Its transaction is \`concurrency.NewSTM\`,
and its lock is \`concurrency.Mutex\` with an existing session. In a clone, \`node scripts/bench/zones.ts\` repeats the measurement.

${zoneReport(zones)}

## Raw results

The repository has every sample in \`local.json\` and \`cloud.json\` of \`docs/reference/benchmarks\`, with the date and commit of each run. In a clone, this command prints
all figures of each workload with their ranges, including CPU time per operation and peak memory:

\`\`\`sh
npm run bench -- --from docs/reference/benchmarks/local.json
\`\`\`
`;
}
