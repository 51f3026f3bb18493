/** `quorate demo`: a cluster that runs until this process exits. */

import { escapeControlCharacters } from '../../../base/printable.ts';
import { TcpProxy } from '../../../testing/in-process/tcp-proxy.ts';
import { DEFAULT_CLIENT_PORT } from '../../../wire/defaults.ts';
import { errorWithHint } from '../../../wire/errors.ts';
import { fetchEndpointStatuses } from '../../cluster/init-cluster.ts';
import { unescaped } from '../../terminal/escaping-stream.ts';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.ts';
import { colorize, hasColor } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import type { OutputFormat } from '../../terminal/output.ts';
import { StopSignals } from '../../terminal/stop-signals.ts';
import type { DemoDirectory, MarkerFileContent } from './data-directory.ts';
import {
  deleteDirectoryIfTemporary,
  deleteDirectoryIfTemporarySync,
  prepareDataDirectory,
  readMarkerFile,
  writeMarkerFile,
} from './data-directory.ts';
import { DemoCluster, MULTI_SITE_LAYOUT } from './demo-cluster.ts';
import type { ExitStatus, NodeProcess } from './node-process.ts';
import { assertPortsFree, assignPorts, consoleAddressOf } from './ports.ts';
import { Shell } from './shell.ts';

const DEFAULT_NODES = 3;
/** While nodes are not ready, the demo prints at this interval what they newly wait for. */
const SLOW_START_MS = 3_000;

export async function runDemo(flags: DemoFlags, io: Io): Promise<ExitCode> {
  const marker = flags.data === undefined ? null : await readMarkerFile(flags.data);
  const layout = resolveLayout(flags, marker);
  const { nodes, hasSites } = layout;
  const plans = assignPorts(nodes, flags.port ?? DEFAULT_CLIENT_PORT);
  await assertPortsFree(plans);
  const dir = await prepareDataDirectory(flags.data, marker ?? { ...layout, isBootstrapped: false });
  let printNotice = (line: string): void => void io.stderr.write(`${line}\n`);
  let started = false;
  const cluster = new DemoCluster({
    plans,
    zones: hasSites ? MULTI_SITE_LAYOUT.zones : [],
    dir: dir.path,
    env: process.env,
    onExit: (node, death) => {
      // Report a node's exit only after startup. During startup, `cluster.start` rejects with the reason
      // instead.
      if (started) printNotice(describeExit(node, death));
    },
  });
  using stopping = new StopSignals({
    onForcedExit: () => {
      cluster.killNow();
      deleteDirectoryIfTemporarySync(dir);
    },
  });
  const consoleProxy = new TcpProxy();
  consoleProxy.forwardTo(() => cluster.findConsoleNode());
  try {
    await consoleProxy.open(consoleAddressOf(plans));
    printNotice(`Starting ${nodes} ${nodes === 1 ? 'node' : 'nodes'} …`);
    if ((await Promise.race([startCluster(cluster, dir, printNotice), stopping.received])) !== undefined) {
      return EXIT.ok;
    }
    started = true;
    if (!flags.shell) return await printReadyAndWaitForStop(cluster, dir, io, stopping);
    unescaped(io.stderr).write(formatBanner(cluster, dir, hasColor(io.stderr, io.env)));
    const shell = new Shell(io);
    printNotice = (line) => shell.printNotice(line);
    return await runShell(shell, { cluster, dir, io, stopping, format: flags.output });
  } finally {
    printNotice = (line) => void io.stderr.write(`${line}\n`);
    await consoleProxy.close();
    await stopClusterAndCleanUp(cluster, dir, printNotice);
  }
}

/**
 * Starts the nodes, and bootstraps their cluster unless the directory has had one. Resolves when all serve.
 */
async function startCluster(
  cluster: DemoCluster,
  dir: DemoDirectory,
  printNotice: (line: string) => void,
): Promise<void> {
  if (!dir.isBootstrapped) {
    await cluster.startAndInit();
    return await writeMarkerFile(dir.path, {
      nodes: cluster.nodes.length,
      hasSites: cluster.hasZones,
      isBootstrapped: true,
    });
  }
  const printed = new Set<string>();
  const explain = async (): Promise<void> => {
    for (const { status } of await fetchEndpointStatuses({ endpoints: cluster.url })) {
      if (status === null || status.waitingFor === '') continue;
      const line = `${status.id}: ${status.waitingFor}`;
      if (!printed.has(line)) printNotice(line);
      printed.add(line);
    }
  };
  const timer = setInterval(() => void explain(), SLOW_START_MS);
  try {
    await cluster.start();
  } finally {
    clearInterval(timer);
  }
}

/**
 * Returns which nodes to start. An existing data directory fixes that; flags that say otherwise are an error.
 */
function resolveLayout(
  { data, nodes, sites = false }: DemoFlags,
  marker: MarkerFileContent | null,
): Pick<MarkerFileContent, 'nodes' | 'hasSites'> {
  if (marker === null) {
    return { nodes: sites ? MULTI_SITE_LAYOUT.zones.length : (nodes ?? DEFAULT_NODES), hasSites: sites };
  }
  if (sites && !marker.hasSites) {
    const hint = 'omit --sites, or use another --data';
    throw errorWithHint('CONFIG_INVALID', `${data} contains a cluster created without --sites`, hint);
  }
  if (nodes === undefined || nodes === marker.nodes) return marker;
  const message = `${data} contains a cluster of ${marker.nodes} nodes, not ${nodes}`;
  const hint = 'omit --nodes, or use another --data';
  throw errorWithHint('CONFIG_INVALID', message, hint);
}

interface DemoContext {
  readonly cluster: DemoCluster;
  readonly dir: DemoDirectory;
  readonly io: Io;
  readonly stopping: StopSignals;
  readonly format: DemoFlags['output'];
}

async function runShell(
  shell: Shell,
  { cluster, dir, io, stopping, format }: DemoContext,
): Promise<ExitCode> {
  const running = shell.run({ cluster, format }, () => process.kill(process.pid, 'SIGINT'));
  const end = await Promise.race([running, stopping.received]);
  if (typeof end === 'string') {
    shell.close();
    return EXIT.ok;
  }
  // If standard input was empty, the demo was probably started in the background. Keep the cluster running.
  if (end.commands === 0 && io.stdin.isTTY !== true) {
    io.stderr.write('no commands on standard input: running until SIGTERM\n');
    return await printReadyAndWaitForStop(cluster, dir, io, stopping);
  }
  return end.code;
}

async function printReadyAndWaitForStop(
  cluster: DemoCluster,
  dir: DemoDirectory,
  io: Io,
  stopping: StopSignals,
): Promise<ExitCode> {
  const { endpoints, nodes } = cluster;
  const line = {
    event: 'ready',
    endpoints,
    console: cluster.consoleUrl,
    data: dir.path,
    temporary: dir.temporary,
    nodes: nodes.map(({ id, pid, client, peer }) => ({ id, pid, client, peer })),
  };
  io.stdout.write(`${JSON.stringify(line)}\n`);
  await stopping.received;
  return EXIT.ok;
}

function formatBanner(cluster: DemoCluster, dir: DemoDirectory, color: boolean): string {
  const bold = (text: string): string => colorize(color, 'bold', text);
  const dim = (text: string): string => colorize(color, 'dim', text);
  const lifetime = dir.temporary ? 'temporary; use --data DIR to persist it' : 'persistent';
  const fault = cluster.hasZones ? 'partition a' : 'kill leader';
  return [
    '',
    `${bold(`Started a ${cluster.nodes.length}-node cluster.`)} Type help for commands, and exit or Ctrl-D to stop.`,
    '',
    ...cluster.nodes.map(
      ({ id, zone, client, pid }) =>
        `  ${bold(id)}  ${zone === null ? '' : `zone ${zone}  `}${client}  ${dim(`pid ${pid}`)}`,
    ),
    '',
    `  console    ${cluster.consoleUrl} ${dim(`(to watch a failover: ${fault})`)}`,
    `  data, logs ${escapeControlCharacters(dir.path)} ${dim(`(${lifetime})`)}`,
    '',
    `  Try: ${dim(`put greeting hello · get greeting · status · ${fault} · get greeting`)}`,
    '',
    '',
  ].join('\n');
}

function describeExit(node: NodeProcess, { code, signal }: ExitStatus): string {
  // A node exits with this code when it has been removed from the cluster.
  if (code === EXIT.conflict) return `${node.id} is no longer a member and has stopped`;
  const how = signal ?? `exit code ${code}`;
  return `${node.id} has stopped (${how}); see ${node.logFile}; run restart ${node.id} to start it`;
}

async function stopClusterAndCleanUp(
  cluster: DemoCluster,
  dir: DemoDirectory,
  printNotice: (line: string) => void,
): Promise<void> {
  if (cluster.nodes.some(({ alive }) => alive)) printNotice('Stopping the nodes …');
  await cluster.stop(cluster.nodes, printNotice);
  await deleteDirectoryIfTemporary(dir);
  printNotice(dir.temporary ? 'Stopped; data removed.' : `Stopped; data saved in ${dir.path}.`);
}

export interface DemoFlags {
  readonly nodes?: number;
  readonly sites?: boolean;
  readonly port?: number;
  readonly data?: string;
  readonly shell: boolean;
  readonly output?: OutputFormat;
}
