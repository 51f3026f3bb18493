/** `quorate demo`: a cluster that runs until this process ends. */
import { askEndpoints } from '../cluster/found-cluster.ts';
import type { OutputFormat } from '../terminal/output.ts';
import { DEFAULT_CLIENT_PORT, QuorateError } from '../../server/cli-exports.ts';
import { EXIT } from '../terminal/exit-codes.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import { hasColor, paint } from '../terminal/failure.ts';
import type { Io } from '../terminal/io.ts';
import { Stopping } from '../terminal/stopping.ts';
import { DemoCluster } from './demo-cluster.ts';
import { closeFolder, openFolder, readMarker, removeNow, writeMarker } from './folder.ts';
import type { DemoFolder } from './folder.ts';
import type { Death, NodeProcess } from './node-process.ts';
import { assertPortsFree, planNodes } from './ports.ts';
import { Shell } from './shell.ts';

const NODES = 3;
/** While nodes are not ready, the demo prints at this interval what they newly wait for. */
const SLOW_START_MS = 3_000;

export async function demo(flags: DemoFlags, io: Io): Promise<ExitCode> {
  const marker = flags.data === undefined ? null : await readMarker(flags.data);
  const nodes = nodeCount(flags, marker?.nodes ?? null);
  const plans = planNodes(nodes, flags.port ?? DEFAULT_CLIENT_PORT);
  await assertPortsFree(plans);
  const folder = await openFolder(flags.data, marker ?? { nodes, isFounded: false });
  let say = (line: string): void => void io.stderr.write(`${line}\n`);
  let started = false;
  const cluster = new DemoCluster({
    plans,
    folder: folder.path,
    env: process.env,
    died: (node, death) => {
      // Report a node's exit only after startup. During startup, `cluster.start` rejects with the reason instead.
      if (started) say(obituary(node, death));
    },
  });
  using stopping = new Stopping({
    atOnce: () => {
      cluster.killNow();
      removeNow(folder);
    },
  });
  try {
    say(`Starting ${nodes} ${nodes === 1 ? 'node' : 'nodes'} …`);
    if ((await Promise.race([start(cluster, folder, say), stopping.asked])) !== undefined) return EXIT.ok;
    started = true;
    if (!flags.shell) return await runUntilAsked(cluster, folder, io, stopping);
    io.stderr.write(banner(cluster, folder, hasColor(io.stderr, io.env)));
    const shell = new Shell(io);
    say = (line) => shell.say(line);
    return await runShell(shell, { cluster, folder, io, stopping, format: flags.output });
  } finally {
    say = (line) => void io.stderr.write(`${line}\n`);
    await stop(cluster, folder, say);
  }
}

/** Starts the nodes, and founds their cluster unless the folder has had one. Resolves when all serve. */
async function start(cluster: DemoCluster, folder: DemoFolder, say: (line: string) => void): Promise<void> {
  if (!folder.isFounded) {
    await cluster.startNew();
    return await writeMarker(folder.path, { nodes: cluster.nodes.length, isFounded: true });
  }
  const said = new Set<string>();
  const explain = async (): Promise<void> => {
    for (const { status } of await askEndpoints({ endpoints: cluster.url })) {
      if (status === null || status.waitingFor === '') continue;
      const line = `${status.id}: ${status.waitingFor}`;
      if (!said.has(line)) say(line);
      said.add(line);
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
 * Returns the number of nodes to start. An existing data folder fixes the number; a different `--nodes` is an error.
 */
function nodeCount({ data, nodes }: DemoFlags, founded: number | null): number {
  if (founded === null) return nodes ?? NODES;
  if (nodes === undefined || nodes === founded) return founded;
  throw new QuorateError('CONFIG_INVALID', `${data} holds a cluster of ${founded} nodes, not of ${nodes}`, {
    details: { hint: 'omit --nodes, or use another --data' },
  });
}

interface Scene {
  readonly cluster: DemoCluster;
  readonly folder: DemoFolder;
  readonly io: Io;
  readonly stopping: Stopping;
  readonly format: DemoFlags['output'];
}

async function runShell(shell: Shell, { cluster, folder, io, stopping, format }: Scene): Promise<ExitCode> {
  const { connect } = await import('../../client/index.ts');
  const db = await connect(cluster.url);
  try {
    const running = shell.run({ cluster, db, format }, () => process.kill(process.pid, 'SIGINT'));
    const end = await Promise.race([running, stopping.asked]);
    if (typeof end === 'string') {
      shell.close();
      return EXIT.ok;
    }
    // If standard input was empty, the demo was probably started in the background. Keep the cluster running.
    if (end.commands === 0 && io.stdin.isTTY !== true) {
      io.stderr.write('no commands on standard input: running until SIGTERM\n');
      return await runUntilAsked(cluster, folder, io, stopping);
    }
    return end.code;
  } finally {
    await db.close();
  }
}

async function runUntilAsked(
  cluster: DemoCluster,
  folder: DemoFolder,
  io: Io,
  stopping: Stopping,
): Promise<ExitCode> {
  const { endpoints, nodes } = cluster;
  const line = {
    event: 'ready',
    endpoints,
    dashboard: dashboardOf(cluster),
    data: folder.path,
    temporary: folder.temporary,
    nodes: nodes.map(({ id, pid, client, peer }) => ({ id, pid, client, peer })),
  };
  io.stdout.write(`${JSON.stringify(line)}\n`);
  await stopping.asked;
  return EXIT.ok;
}

/** Returns the dashboard URL of the first node. Any node would do, since each shows the whole cluster. */
function dashboardOf({ endpoints }: DemoCluster): string {
  return `http://${endpoints[0]}/`;
}

function banner(cluster: DemoCluster, folder: DemoFolder, color: boolean): string {
  const bold = (text: string): string => paint(color, 'bold', text);
  const dim = (text: string): string => paint(color, 'dim', text);
  const kept = folder.temporary ? 'temporary: it is removed at the end; --data DIR keeps it' : 'kept';
  return [
    '',
    `${bold(`A cluster of ${cluster.nodes.length} is running.`)} help lists the commands; exit or Ctrl-D stops it.`,
    '',
    ...cluster.nodes.map(({ id, client, pid }) => `  ${bold(id)}  ${client}  ${dim(`pid ${pid}`)}`),
    '',
    `  dashboard  ${dashboardOf(cluster)} ${dim('(watch it survive: kill leader)')}`,
    `  data, logs ${folder.path} ${dim(`(${kept})`)}`,
    '',
    `  Try: ${dim('put greeting hello · get greeting · status · kill leader · get greeting')}`,
    '',
    '',
  ].join('\n');
}

function obituary(node: NodeProcess, { code, signal }: Death): string {
  // A node exits with this code when it has been removed from the cluster.
  if (code === EXIT.conflict) return `${node.id} is no longer a member and has stopped`;
  const how = signal ?? `exit code ${code}`;
  return `${node.id} has stopped (${how}); its log is ${node.logFile}; restart ${node.id} starts it again`;
}

async function stop(cluster: DemoCluster, folder: DemoFolder, say: (line: string) => void): Promise<void> {
  if (cluster.nodes.some(({ alive }) => alive)) say('Stopping the nodes …');
  const late = await cluster.stop();
  if (late.length > 0) say(`${late.join(', ')} did not stop in time and was killed`);
  await closeFolder(folder);
  say(folder.temporary ? 'Stopped; the data is removed.' : `Stopped; the data is kept in ${folder.path}.`);
}

export interface DemoFlags {
  readonly nodes?: number;
  readonly port?: number;
  readonly data?: string;
  readonly shell: boolean;
  readonly output?: OutputFormat;
}
