/**
 * The action of `lock` and `elect`: waits for the lock, runs the command, and releases the lock when all processes of
 * the command have ended.
 */
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { lineText, ticketText } from '../../client/coordination/line.ts';
import { connect } from '../../client/index.ts';
import type { Db, Hold } from '../../client/index.ts';
import { DEFAULT_ENDPOINTS, QuorateError } from '../../server/cli-exports.ts';
import { advisedHere, toQuorateError, withHint } from '../terminal/failure.ts';
import { applyVariables } from '../command/flags.ts';
import { Deadline, timeToKill } from './deadline.ts';
import { startCommand } from './held-command.ts';
import { Signals } from './signals.ts';
import { WaitingNotice } from './waiting.ts';
import type { Io } from '../terminal/io.ts';
import { credentials } from '../cluster/http-request.ts';
import type { Reach } from '../cluster/http-request.ts';

interface Flags extends Partial<Reach> {
  readonly ttl?: number;
  readonly timeout?: number;
  readonly value?: string;
  readonly who?: string;
}

interface Wanted {
  readonly kind: 'lock' | 'election';
  readonly name: string;
  /** The command and its arguments. */
  readonly line: readonly string[];
}

/** The command survives an outage of a third of this, and has about 5 s to exit after SIGTERM (deadline.ts). */
const TTL_MS = 20_000;

/** Returns the exit code of the command. */
export async function runHolding(command: Command, io: Io, wanted: Wanted): Promise<number> {
  applyVariables(command, io.env);
  const flags = { ttl: TTL_MS, ...command.opts<Flags>() };
  const reach = { ...flags, endpoints: flags.endpoints ?? DEFAULT_ENDPOINTS };
  const hasTerminal = io.stdin.isTTY === true;
  using signals = new Signals(hasTerminal);
  using notice = new WaitingNotice(io.stderr, `${wanted.kind} ${wanted.name}`, reach);
  let db: Db | null = null;
  try {
    // `lazy` delays connecting until the first request, so that one timeout covers connecting and waiting for the lock.
    db = await connect(reach.endpoints, { ...credentials(reach), lazy: true });
    await using held = await hold(db, wanted, flags, signals.interrupt);
    notice[Symbol.dispose]();
    signals.interrupt.throwIfAborted();
    const env = {
      ...io.env,
      QUORATE_ENDPOINTS: reach.endpoints,
      ...(reach.tls === undefined ? {} : { QUORATE_TLS: reach.tls }),
      ...(reach.accessToken === undefined ? {} : { QUORATE_ACCESS_TOKEN: reach.accessToken }),
      [`QUORATE_${wanted.kind.toUpperCase()}`]: wanted.name,
      QUORATE_TOKEN: String(held.token),
      QUORATE_FENCE: ticketText(held.line, held.token),
    };
    using running = await startCommand(wanted.line, env, {
      hasTerminal,
      killInMs: timeToKill(held, flags.ttl),
    });
    using deadline = new Deadline(held, flags.ttl, running);
    signals.relayTo(running);
    const code = await running.ended();
    if (deadline.hasPassed) throw lockLost(held.lost);
    return code;
  } catch (error) {
    if (!signals.interrupt.aborted) throw advisedHere(error);
    throw new QuorateError('ABORTED', 'interrupted', { outcome: 'not-applied', cause: error });
  } finally {
    await db?.close();
  }
}

async function hold(
  db: Db,
  { kind, name }: Wanted,
  { ttl: ttlMs, timeout: timeoutMs = Number.POSITIVE_INFINITY, value = hostname(), who }: Flags,
  signal: AbortSignal,
): Promise<Hold> {
  const options = { ttlMs, timeoutMs, signal };
  try {
    return await (kind === 'lock'
      ? db.lock(name, { ...options, who })
      : db.election(name).campaign(value, options));
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    if (error.outcome !== 'unknown') {
      if (error.code !== 'TIMEOUT') throw error;
      const tickets = `quorate scan '${lineText(kind, name)}' lists the candidates; the first is the leader`;
      throw withHint(error, kind === 'lock' ? `quorate lock-status '${name}' shows the holder` : tickets);
    }
    // The write that adds this client's key to the lock's wait queue may still be committed. It is safe to report
    // `not-applied` anyway: this client has stopped renewing the key's lease, so the cluster will delete the key.
    const message = `cannot wait for ${kind} ${name}: the cluster did not answer in time`;
    throw new QuorateError(error.code, message, { outcome: 'not-applied', cause: error });
  }
}

function lockLost({ aborted, reason }: AbortSignal): QuorateError {
  const why = aborted
    ? toQuorateError(reason).message
    : 'its lease was not renewed within two thirds of --ttl';
  return new QuorateError('LOCK_LOST', `the lock was lost, and the command no longer runs: ${why}`);
}
