import type { Millis } from '../../../base/clock.ts';
import type { RequestOrigin } from '../requests/request-table.ts';
import type { RejectedWrites } from './rejected-writes.ts';

/** What the event loop knows about one open connection. */
export interface ConnectedClient extends RequestOrigin {
  lastReceivedAt: Millis;
  /**
   * When this node last responded to a lease renewal on this connection (`BACK_TO_BACK_MS` in
   * client-requests.ts). It starts at the time of opening, because a client may open a new connection for
   * each renewal.
   */
  renewedAt: Millis;
  isHandshakeDone: boolean;
  name: string;
  reads: number;
  writes: number;
  readonly rejectedWrites: RejectedWrites;
  readonly address: string | undefined;
  /** True for a client in the same process. It sends no `hello`, and is never disconnected for being idle. */
  readonly isLocal: boolean;
}
