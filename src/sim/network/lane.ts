import type { Delivery, SimulatedSocket } from './simulated-socket.ts';

/** One direction of a connection. */
export interface Lane {
  readonly from: SimulatedSocket;
  readonly to: SimulatedSocket;
  readonly kind: 'client' | 'peer';
  /** True for the direction from the side that accepted the connection to the side that dialled. */
  readonly isBack: boolean;
  /** The time at which the most recently sent message will arrive. Later messages never arrive before this time. */
  lastArrivalMs: number;
  /** The messages in transit, in the order of sending, which is also the order of arrival. */
  readonly underWay: { readonly delivery: Delivery; readonly bytes: Uint8Array | undefined }[];
  /** How many messages in `underWay` are overdue because the link between the two hosts is blocked. */
  held: number;
  /**
   * The number of frames delivered so far. The network injects duplicated or replayed messages only after two frames
   * have arrived, so that it does not disturb the handshake.
   */
  framesArrived: number;
}

/**
 * Whether the first frame in this direction has arrived. That frame belongs to the handshake, so the simulator drops
 * responses to a client only after it has arrived.
 */
export function isWelcomed({ framesArrived }: Lane): boolean {
  return framesArrived >= 1;
}

export function isGreeted({ framesArrived }: Lane): boolean {
  return framesArrived >= 2;
}
