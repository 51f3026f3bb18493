/**
 * The action of `lock` and `elect`: waits for the lock, runs the command, and releases the lock when all
 * processes of the command have exited.
 */

import { hostname } from 'node:os';
import type { Writable } from 'node:stream';
import { setInterval } from 'node:timers/promises';
import type { Command } from 'commander';

import { shellQuote } from '../../../base/printable.ts';
import { sequentialKeyText, waitQueuePrefixText } from '../../../client/coordination/wait-queue.ts';
import { connect, type Db, type LockHandle } from '../../../client/index.ts';
import { writeRejectionReason } from '../../../health/diagnose.ts';
import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { DEFAULT_ENDPOINTS } from '../../../wire/names/endpoints.ts';
import { applyEnvVariables } from '../../arguments/flags.ts';
import { type ConnectionSettings, credentialsOf } from '../../cluster/connection.ts';
import { fetchClusterReport } from '../../cluster/fetch-status.ts';
import { toQuorateError, withCliUnavailableHint, withHint } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import { progressOf } from '../../terminal/progress.ts';
import { startCommand } from './child-command.ts';
import { LeaseExpiryKiller, msUntilSigkill } from './lease-expiry-killer.ts';
import { SignalRelay } from './signal-relay.ts';

interface LockFlags extends Partial<ConnectionSettings> {
  readonly ttl?: number;
  readonly timeout?: number;
  readonly value?: string;
  readonly label?: string;
}

interface LockRequest {
  readonly kind: 'lock' | 'election';
  readonly name: string;
  /** The command and its arguments. */
  readonly line: readonly string[];
}

/**
 * The command survives an outage of a third of this, and has about 5 s to exit after SIGTERM
 * (lease-expiry-killer.ts).
 */
const TTL_MS = 20_000;

/** Returns the exit code of the command. */
export async function runUnderLock(command: Command, io: Io, request: LockRequest): Promise<number> {
  applyEnvVariables(command, io.env);
  const flags = { ttl: TTL_MS, ...command.opts<LockFlags>() };
  const connection = { ...flags, endpoints: flags.endpoints ?? DEFAULT_ENDPOINTS };
  const hasTerminal = io.stdin.isTTY === true;
  using signals = new SignalRelay(hasTerminal);
  using notice = new WriteOutageNotice(io.stderr, `${request.kind} ${request.name}`, connection);
  let db: Db | null = null;
  try {
    // `lazy` delays connecting until the first request, so that one timeout covers connecting and waiting for
    // the lock.
    db = await connect(connection.endpoints, { ...credentialsOf(connection), lazy: true });
    // A listener turns off the SDK's outage warning, which does not have the format of the CLI's messages.
    db.onServiceChange(() => {});
    using waiting = progressOf(io.stderr).start({ label: `waiting for ${request.kind} ${request.name}` });
    await using held = await acquireLock(db, request, flags, signals.interrupt);
    waiting.finish();
    notice[Symbol.dispose]();
    signals.interrupt.throwIfAborted();
    const env = {
      ...io.env,
      QUORATE_ENDPOINTS: connection.endpoints,
      // A variable that this command has not used belongs to another cluster, so the child must not inherit
      // it.
      QUORATE_CONTEXT: undefined,
      QUORATE_TLS: connection.tls,
      QUORATE_ACCESS_TOKEN: connection.accessToken,
      QUORATE_USER: connection.user,
      [`QUORATE_${request.kind.toUpperCase()}`]: request.name,
      QUORATE_FENCING_TOKEN: String(held.token),
      QUORATE_FENCE: sequentialKeyText(held.waitQueue, held.token),
    };
    using running = await startCommand(request.line, env, {
      hasTerminal,
      killInMs: msUntilSigkill(held, flags.ttl),
    });
    using deadline = new LeaseExpiryKiller(held, flags.ttl, running);
    signals.relayTo(running);
    const code = await running.waitForExit();
    if (deadline.hasPassed) throw lockLostError(held.lost);
    return code;
  } catch (error) {
    if (!signals.interrupt.aborted) throw withCliUnavailableHint(error);
    throw new QuorateError('ABORTED', 'interrupted', { outcome: 'not-applied', cause: error });
  } finally {
    await db?.close();
  }
}

async function acquireLock(
  db: Db,
  { kind, name }: LockRequest,
  { ttl: ttlMs, timeout: timeoutMs, value = hostname(), label }: LockFlags,
  signal: AbortSignal,
): Promise<LockHandle> {
  const options = { ttlMs, timeoutMs, signal };
  try {
    return await (kind === 'lock'
      ? db.lock(name, { ...options, label })
      : db.election(name).campaign(value, options));
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    if (error.outcome !== 'unknown') {
      if (error.code !== 'TIMEOUT') throw error;
      const electionHint = `quorate scan ${shellQuote(waitQueuePrefixText(kind, name))} lists the candidates; the first is the leader`;
      throw withHint(
        error,
        kind === 'lock' ? `quorate locks --name ${shellQuote(name)} shows the holder` : electionHint,
      );
    }
    // The write that adds this client's key to the lock's wait queue may still be committed. It is safe to
    // report `not-applied` anyway: this client has stopped renewing the key's lease, so the cluster will
    // delete the key.
    const message = `failed to acquire ${kind} ${name}: the cluster did not respond in time`;
    throw new QuorateError(error.code, message, { outcome: 'not-applied', cause: error });
  }
}

function lockLostError({ aborted, reason }: AbortSignal): QuorateError {
  const why = aborted
    ? toQuorateError(reason).message
    : 'its lease was not renewed within two thirds of --ttl';
  return new QuorateError('LOCK_LOST', `the lock was lost and the command was terminated: ${why}`);
}

// Prints a notice if `lock` or `elect` waits because the cluster accepts no writes. Waiting for other holders
// is normal and prints nothing.

/**
 * Interval between checks of the cluster. It is longer than a failover, so that most failovers print no
 * notice.
 */
export const POLL_INTERVAL_MS = 3_000;

/** Checks the cluster periodically until it has printed its notice or is disposed of. */
class WriteOutageNotice implements Disposable {
  readonly #over = new AbortController();

  constructor(stderr: Writable, what: string, connection: ConnectionSettings) {
    // Ignore the rejection: `#pollUntilOutagePrinted` rejects with an abort error when this object is
    // disposed of.
    this.#pollUntilOutagePrinted(stderr, what, connection).catch(() => {});
  }

  /** Polls the cluster until it rejects writes, prints the reason once, and returns. */
  async #pollUntilOutagePrinted(
    stderr: Writable,
    what: string,
    connection: ConnectionSettings,
  ): Promise<void> {
    const { signal } = this.#over;
    for await (const _ of setInterval(POLL_INTERVAL_MS, undefined, { signal })) {
      const why = await fetchWriteOutageReason(connection);
      signal.throwIfAborted();
      if (why === null) continue;
      stderr.write(`waiting for ${what}: ${why}\n`);
      return;
    }
  }

  [Symbol.dispose](): void {
    this.#over.abort();
  }
}

async function fetchWriteOutageReason(connection: ConnectionSettings): Promise<string | null> {
  try {
    return writeRejectionReason(await fetchClusterReport(connection, STATUS_TIMEOUT_MS));
  } catch (error) {
    return toQuorateError(error).message;
  }
}
