/** Runs one node in the foreground, from reading its settings to an orderly stop. */
import { Socket } from 'node:net';
import { isatty } from 'node:tty';
import { destination, pino, stdTimeFunctions } from 'pino';
import type { Logger } from 'pino';
import type { RunningNode } from '../../server/index.ts';
import { sharesOf, smallestMemoryFor } from '../../server/config/memory-shares.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import { resolveSettings } from '../../server/config/resolve.ts';
import type { SettingsInput } from '../../server/config/sources.ts';
import { QuorateError, formatEndpoint } from '../../server/cli-exports.ts';
import { EXIT } from '../terminal/exit-codes.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import type { Io } from '../terminal/io.ts';
import { machineMemoryBytes } from './machine-memory.ts';
import { Stopping } from '../terminal/stopping.ts';
import { tuneV8 } from './v8-tuning.ts';
import { withWayBack } from './recovery-hints.ts';

const MIB = 1_024 * 1_024;

export interface StartOptions {
  /** If true, the node exits when its parent process does. File descriptor 3 must be a pipe from the parent. */
  readonly dieWithParent: boolean;
  /** The command line that started the node. */
  readonly line: string;
}

export async function start(input: SettingsInput, io: Io, options: StartOptions): Promise<ExitCode> {
  const { settings } = resolveSettings({ ...input, memoryBytes: machineMemoryBytes() });
  refuseLittleMemory(settings);
  try {
    return await run(settings, io, options);
  } catch (error) {
    throw QuorateError.is(error) ? withWayBack(error, settings, options.line) : error;
  }
}

/** Refuses to start with too little memory, because the kernel would kill the process under load. */
function refuseLittleMemory({ memoryBytes, limits: { valueBytesMax } }: NodeSettings): void {
  const neededBytes = smallestMemoryFor(valueBytesMax);
  if (memoryBytes >= neededBytes) return;
  const [has, needs] = [memoryBytes, neededBytes].map((bytes) => Math.floor(bytes / MIB));
  const message = `this container or machine has ${has} MiB of memory; with values up to ${valueBytesMax} bytes a node needs ${needs} MiB`;
  const least = Math.floor(smallestMemoryFor(0) / MIB);
  const hint = `add memory, or lower valueBytesMax on all nodes: with 65536, ${least} MiB are enough`;
  throw new QuorateError('CONFIG_INVALID', message, { details: { hint } });
}

async function run(settings: NodeSettings, io: Io, options: StartOptions): Promise<ExitCode> {
  if (options.dieWithParent) dieWithParent();
  tuneV8(sharesOf(settings.memoryBytes).garbage);
  const log = loggerFor(settings);
  warn(settings, log);
  outliveReaders(io, log);
  // Install the signal handlers before the node starts, so that a signal during startup also stops it gracefully.
  using stopping = new Stopping({ heedsHangup: hangupHeeder(log) });
  // The server code is imported only now, so that errors in the settings are reported without waiting for it to load.
  const { startNode } = await import('../../server/index.ts');
  const node = await startNode(settings, { log });
  log.info({ ...addressesOf(node), waitingFor: node.status().waitingFor }, 'listening');
  const readying = node.ready.then(() => sayReady(node, io));
  // Avoid an unhandled rejection: if the node fails before it is ready, `node.failed` reports the error.
  readying.catch(() => {});
  const ending = await Promise.race([stopping.asked, node.failed, readying.then(() => node.failed)]);
  if (QuorateError.is(ending)) throw ending;
  log.info({ signal: ending }, 'stopping');
  await Promise.race([node.stop(), node.failed.then((error) => Promise.reject(error))]);
  log.info({}, 'stopped');
  return EXIT.ok;
}

function sayReady(node: RunningNode, io: Io): void {
  const line = { event: 'ready', id: node.id, pid: process.pid, ...addressesOf(node) };
  io.stdout.write(`${JSON.stringify(line)}\n`);
}

/**
 * Returns a function that reports whether SIGHUP should stop the node. It should only if the node was started on a
 * terminal. Without a terminal, SIGHUP usually means something else, such as log rotation.
 *
 * This rule also makes `nohup` work. Node.js discards the "ignore SIGHUP" setting that it inherits from `nohup`, but
 * `nohup` also redirects the standard streams away from the terminal.
 */
function hangupHeeder(log: Logger): () => boolean {
  // Check now, because `isatty` returns false once the terminal has been closed.
  const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));
  return () => {
    if (!hasTerminal)
      log.info({ signal: 'SIGHUP' }, 'SIGHUP ignored: this node was started without a terminal');
    return hasTerminal;
  };
}

/**
 * Keeps the node running if standard output cannot be written, as with a closed pipe or a full disk. This replaces the
 * handler in main.ts, which would end the process.
 */
function outliveReaders({ stdout }: Io, log: Logger): void {
  stdout.removeAllListeners('error');
  stdout.on('error', ({ message }) => log.warn({ reason: message }, 'the ready line cannot be written'));
}

function addressesOf({ clientAddress, peerAddress }: RunningNode): {
  readonly client: string;
  readonly peer: string;
} {
  return { client: formatEndpoint(clientAddress), peer: formatEndpoint(peerAddress) };
}

/** Most bytes of log lines that are buffered while standard error cannot be written. */
const UNWRITTEN_BYTES_MAX = 1024 * 1024;

/**
 * Creates the logger. It writes synchronously, so that the last line before a crash is not lost. Lines that cannot be
 * written, for example on a full disk, are retried with the next line and never stop the node.
 */
function loggerFor({ id, logLevel }: NodeSettings): Logger {
  const options = {
    level: logLevel,
    base: { node: id },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const lines = destination({ fd: 2, sync: true, maxLength: UNWRITTEN_BYTES_MAX });
  lines.on('error', () => {});
  return pino(options, lines);
}

function warn(settings: NodeSettings, log: Logger): void {
  if (settings.insecure) {
    log.warn(
      {},
      'insecure: connections are not encrypted or authenticated: any process that reaches the peer port can impersonate a member that is down; keep the ports in a trusted network',
    );
  }
  if (settings.peers.length % 2 === 0) {
    log.warn(
      { members: settings.peers.length },
      'with an even number of members, the cluster tolerates no more failures than with one member fewer',
    );
  }
}

/**
 * Makes this process exit when its parent does, which it detects when the pipe on file descriptor 3 closes. The node
 * does not transfer leadership first: the parent is `quorate demo`, so all other nodes exit at the same time.
 */
function dieWithParent(): void {
  const pipe = new Socket({ fd: 3, readable: true, writable: false });
  pipe.on('error', () => process.exit(EXIT.failed));
  pipe.on('close', () => process.exit(EXIT.failed));
  pipe.resume();
  pipe.unref();
}
