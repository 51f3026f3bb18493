/**
 * Terminates a command before its lease can expire. The times count from when the last successful renewal was
 * sent:
 *
 *   1/3 of the TTL             the SDK sends the next renewal
 *   2/3                        SIGTERM
 *   9/10                       SIGKILL, also from the watchdog, in case this process is paused
 *   1                          the cluster may give the lock to another client
 */
import { type LockHandle, QuorateError } from '../../../client/index.ts';
import type { ChildCommand } from './child-command.ts';

/** The fractions of the TTL that remain at SIGTERM and at SIGKILL. */
const LEFT_AT_TERM = 1 / 3;
const LEFT_AT_KILL = 1 / 10;
/**
 * The SDK does not announce renewals, and timers stand still while the machine sleeps, so the lease is
 * polled.
 */
const MAX_POLL_MS = 250;
const POLLS_PER_TTL = 30;

/** Returns the time until SIGKILL if no further renewal succeeds. */
export function msUntilSigkill({ remainingMs }: Pick<LockHandle, 'remainingMs'>, ttlMs: number): number {
  return remainingMs - ttlMs * LEFT_AT_KILL;
}

export class LeaseExpiryKiller implements Disposable {
  readonly #hold: LockHandle;
  readonly #ttlMs: number;
  readonly #command: ChildCommand;
  #timer: NodeJS.Timeout | undefined;
  /** The time of SIGKILL that the watchdog knows, on the clock of `performance.now`. */
  #killAtMs = Number.POSITIVE_INFINITY;
  #isTerminating = false;
  readonly #check = (): void => {
    clearTimeout(this.#timer);
    const { remainingMs, lost } = this.#hold;
    const pollMs = Math.min(MAX_POLL_MS, this.#ttlMs / POLLS_PER_TTL);
    if (isRevoked(lost)) return this.#terminateAfterRevocation();
    const killInMs = msUntilSigkill({ remainingMs }, this.#ttlMs);
    if (killInMs <= 0 || performance.now() >= this.#killAtMs) {
      this.#isTerminating = true;
      return this.#command.signalAll('SIGKILL');
    }
    if (!this.#isTerminating) {
      // Only a renewal moves the time by more than the noise of the clocks.
      if (Math.abs(performance.now() + killInMs - this.#killAtMs) > pollMs) this.#setKillDeadline(killInMs);
      this.#isTerminating = remainingMs <= this.#ttlMs * LEFT_AT_TERM;
      if (this.#isTerminating) this.#command.signalAll('SIGTERM');
    }
    this.#timer = setTimeout(this.#check, Math.min(pollMs, killInMs));
  };

  constructor(hold: LockHandle, ttlMs: number, command: ChildCommand) {
    this.#hold = hold;
    this.#ttlMs = ttlMs;
    this.#command = command;
    hold.lost.addEventListener('abort', this.#check);
    this.#check();
  }

  /**
   * Whether the command was terminated by this deadline or by the watchdog. A later renewal does not undo
   * that.
   */
  get hasPassed(): boolean {
    return this.#isTerminating || performance.now() >= this.#killAtMs;
  }

  #setKillDeadline(delayMs: number): void {
    this.#killAtMs = performance.now() + delayMs;
    this.#command.setKillDeadline(delayMs);
  }

  /** Another client may hold the lock already, so no deadline can prevent an overlap. */
  #terminateAfterRevocation(): void {
    this.#isTerminating = true;
    this.#command.terminateThenKill();
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#hold.lost.removeEventListener('abort', this.#check);
  }
}

/** Whether another client has revoked the lease or deleted the holder's key. */
function isRevoked({ reason }: AbortSignal): boolean {
  return QuorateError.is(reason) && reason.code === 'LEASE_NOT_FOUND';
}
