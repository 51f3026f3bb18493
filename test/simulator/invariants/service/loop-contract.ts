/**
 * Checks what a node's event loop promises to its callers: one response for each request, by its deadline,
 * and an orderly stop that ends. Clients cannot check this, because the SDK has its own deadlines and ignores
 * a second response.
 *
 * Deadlines are checked at the end of each turn, on the node's own clock. The first turn after a pause or a
 * jump of the clock must answer what has expired.
 */
import type { ApiResponse } from '../../../../src/api/connection.ts';
import type { ConnectionId } from '../../../../src/server/contract/loop-types.ts';
import type { ReceivedMessage, RequestId } from '../../../../src/wire/messages/client-protocol.ts';

const RESPONDS_ONCE = 'a node responds to a request once';
const RESPONDS_IN_TIME = 'a node responds to a request by its deadline';
const STOP_ENDS = 'an orderly stop ends';

/** A node looks for expired requests at most this often. */
const DEADLINE_SLACK_MS = 5;
/** How long a stopping node waits for its clients. */
const STOP_MS = 3_000;

interface LoopContractParts {
  /** The clock of the node's process. */
  now(): number;
  violated(invariant: string, detail: string): void;
}

export class LoopContract {
  readonly #parts: LoopContractParts;
  /**
   * The deadline of each open request. It is infinite if a response is optional: for a watch, and after a
   * cancel.
   */
  readonly #open = new Map<ConnectionId, Map<RequestId, number>>();
  /** A lower bound for all deadlines. */
  #nextDeadlineMs = Infinity;
  #stopByMs = Infinity;
  #lastTurnMs = 0;

  constructor(parts: LoopContractParts) {
    this.#parts = parts;
  }

  /** Called when the process begins a new loop, which knows nothing of the connections of the last one. */
  restarted(): void {
    this.#open.clear();
  }

  stopRequested(): void {
    this.#stopByMs = Math.min(this.#stopByMs, this.#parts.now() + STOP_MS);
  }

  disconnected(connection: ConnectionId): void {
    this.#open.delete(connection);
  }

  requested(connection: ConnectionId, message: ReceivedMessage): void {
    const open = this.#open.get(connection) ?? new Map<RequestId, number>();
    this.#open.set(connection, open);
    if (message.type === 'watch' || (message.type === 'cancel' && open.has(message.id))) {
      open.set(message.id, Infinity);
    } else if (message.type === 'write' || message.type === 'read' || message.type === 'invalid') {
      const timeoutMs = message.type === 'invalid' ? 0 : message.timeoutMs;
      const deadlineMs = this.#parts.now() + timeoutMs + DEADLINE_SLACK_MS;
      open.set(message.id, deadlineMs);
      this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
    }
  }

  responded(connection: ConnectionId, response: ApiResponse): void {
    if (response.type !== 'writeResponse' && response.type !== 'readResponse' && response.type !== 'failed') {
      return;
    }
    // A failure with the id 0 ends the whole connection.
    if (response.id === 0) {
      this.disconnected(connection);
    } else if (this.#open.get(connection)?.delete(response.id) === false) {
      this.#parts.violated(
        RESPONDS_ONCE,
        `it sends ${response.type} for request ${response.id} of connection ${connection}, which is not open`,
      );
    }
  }

  turned(): void {
    const nowMs = this.#parts.now();
    if (this.#lastTurnMs >= this.#stopByMs && nowMs > this.#lastTurnMs) {
      this.#parts.violated(
        STOP_ENDS,
        `its loop still runs ${nowMs - this.#stopByMs + STOP_MS} ms after the signal`,
      );
    }
    this.#lastTurnMs = nowMs;
    if (nowMs > this.#nextDeadlineMs) this.#checkDeadlines(nowMs);
  }

  #checkDeadlines(nowMs: number): void {
    this.#nextDeadlineMs = Infinity;
    for (const [connection, open] of this.#open) {
      for (const [id, deadlineMs] of open) {
        if (nowMs > deadlineMs) {
          this.#parts.violated(
            RESPONDS_IN_TIME,
            `request ${id} of connection ${connection} is ${nowMs - deadlineMs} ms overdue`,
          );
        }
        this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
      }
    }
  }
}
