/** Runs one node in the foreground, from reading its settings to an orderly stop. */
import path from 'node:path';
import type { Logger } from 'pino';

import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { resolveForHost } from '../../../server/config/host-memory.ts';
import { computeMemoryAllocation } from '../../../server/config/memory-allocation.ts';
import type { NodeSettings } from '../../../server/config/settings.ts';
import type { SettingsInput } from '../../../server/config/sources.ts';
import { createLogger } from '../../../server/host/json-logger.ts';
import { PACKAGE_VERSION } from '../../../server/host/package-files.ts';
import type { RunningNode } from '../../../server/node/node.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import type { ExitCode } from '../../terminal/exit-codes.ts';
import type { Io } from '../../terminal/io.ts';
import { isJournal } from '../../terminal/journal.ts';
import { StopSignals } from '../../terminal/stop-signals.ts';
import { runWithLog } from './logger.ts';
import { ParentPipe } from './parent-pipe.ts';
import { type Invocation, withRecoveryHint } from './recovery-hints.ts';
import { collectGrpcGarbage, tuneV8 } from './v8-tuning.ts';

/** How long a start is retried while something that it needs is missing. Then the supervisor takes over. */
const RETRY_FOR_MS = 60_000;
const RETRY_INTERVAL_MS = 1_000;

export interface StartCommandOptions {
  /**
   * If true, the node exits when its parent process does. File descriptor 3 must be a pipe from the parent.
   */
  readonly exitWithParent: boolean;
  readonly invocation: Invocation;
  readonly readNextSettings: () => Promise<NodeSettings>;
}

export async function runStart(
  input: SettingsInput,
  io: Io,
  options: StartCommandOptions,
): Promise<ExitCode> {
  const settings = resolveForHost(input);
  return await runWithLog(settings, io, (log) =>
    runNode(settings, io, log, options).catch((error: unknown) => {
      throw QuorateError.is(error) ? withRecoveryHint(error, settings, options.invocation) : error;
    }),
  );
}

async function runNode(
  settings: NodeSettings,
  io: Io,
  log: Logger,
  options: StartCommandOptions,
): Promise<void> {
  const parent = options.exitWithParent ? new ParentPipe() : null;
  tuneV8(computeMemoryAllocation(settings.memoryBytes).garbage);
  logSettings(settings, log);
  ignoreStdoutErrors(io, log);
  // Install the signal handlers before the node starts, so that a signal during startup also stops it
  // gracefully.
  using stopping = new StopSignals();
  const retryForMs = io.stderr.isTTY === true ? 0 : RETRY_FOR_MS;
  const node = await startNodeWithRetries(settings, log, { ...options, stopping, retryForMs });
  if (node === null) return;
  collectGrpcGarbage(() => node.etcdCalls);
  parent?.onPartition((peers) => node.isolateFrom(peers));
  const client = formatEndpoint(node.clientAddress);
  const peer = settings.standalone === true ? null : formatEndpoint(node.peerAddress);
  log.info({ client, peer, waitingFor: node.status().waitingFor }, 'listening');
  const out = createLogger({ id: node.id, logLevel: 'info' }, io.stdout, isJournal(io.stdout, io.env));
  const readying = node.ready.then(() =>
    out.info({ event: 'ready', id: node.id, pid: process.pid, client, peer }, 'serving clients'),
  );
  // Avoid an unhandled rejection: if the node fails before it is ready, `node.failed` reports the error.
  readying.catch(() => {});
  const ending = await Promise.race([stopping.received, node.failed, readying.then(() => node.failed)]);
  if (QuorateError.is(ending)) throw ending;
  log.info({ signal: ending }, 'stopping');
  await Promise.race([node.stop(), node.failed.then((error) => Promise.reject(error))]);
  log.info({}, 'stopped');
}

interface StartRetryOptions extends StartCommandOptions {
  readonly stopping: StopSignals;
  /** 0 on a terminal, where a person waits for the error. */
  readonly retryForMs: number;
}

/**
 * Starts the node, and tries again while its address, a host name or a file is not there yet, as at boot.
 * Returns null if a signal has interrupted the waiting.
 */
async function startNodeWithRetries(
  settings: NodeSettings,
  log: Logger,
  { stopping, retryForMs, invocation, readNextSettings }: StartRetryOptions,
): Promise<RunningNode | null> {
  // The server code is imported only now, so that errors in the settings are reported without waiting for it
  // to load.
  const { openNode } = await import('../../../server/node/open-node.ts');
  const until = performance.now() + retryForMs;
  let logged = '';
  for (;;) {
    try {
      return await openNode(settings, { log, readNextSettings });
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'RESOURCE_UNAVAILABLE' || performance.now() >= until) {
        throw error;
      }
      const { code, message, details } = withRecoveryHint(error, settings, invocation);
      if (message !== logged) log.warn({ code, hint: details.hint }, `waiting to start: ${message}`);
      logged = message;
    }
    const signal = await Promise.race([stopping.received, sleep(systemClock, RETRY_INTERVAL_MS)]);
    if (signal === undefined) continue;
    log.info({ signal }, 'stopped');
    return null;
  }
}

/**
 * Keeps the node running if standard output cannot be written, as with a closed pipe or a full disk. This
 * replaces the handler in run-process.ts, which would end the process.
 */
function ignoreStdoutErrors({ stdout }: Io, log: Logger): void {
  stdout.removeAllListeners('error');
  stdout.on('error', ({ message }) => log.warn({ reason: message }, 'failed to write the ready line'));
}

function logSettings(settings: NodeSettings, log: Logger): void {
  const { clusterName: cluster, requireClientCertificate } = settings;
  const tls = requireClientCertificate ? 'mutual' : settings.tls === null ? 'off' : 'on';
  const dataDir = path.resolve(settings.dataDir);
  log.info({ version: PACKAGE_VERSION, nodejs: process.version, cluster, dataDir, tls }, 'starting');
  if (settings.insecure) {
    const risk =
      settings.standalone === true
        ? 'the client port can read and write all data'
        : 'the peer port can impersonate a member that is down';
    log.warn(
      {},
      `insecure: connections are not encrypted or authenticated: any process that reaches ${risk}; keep the ports in a trusted network`,
    );
  }
  if (settings.peers.length % 2 === 0) {
    log.warn(
      { members: settings.peers.length },
      'an even number of members does not improve fault tolerance; an odd number is recommended',
    );
  }
}
