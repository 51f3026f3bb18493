/** Limits how many WebSocket handshakes a process performs at once. */
import { performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';

import { HandshakeQueue } from '../requests/handshake-queue.ts';

/**
 * All clients of a process share its event loop, so they share these limits too. Each step of a TLS handshake
 * takes milliseconds of CPU time, and delays the renewals of the clients that are connected, so its limit is
 * lower.
 */
export const plainHandshakes = new HandshakeQueue(16, whenStalled);
export const tlsHandshakes = new HandshakeQueue(4, whenStalled);

const STALL_CHECK_MS = 100;
const MAX_STALL_CHECKS = 10;
const MAX_IDLE_UTILIZATION = 0.5;

/**
 * A handshake counts as stalled after 100 ms if this process has had time for more work, and otherwise after
 * a second.
 */
function whenStalled(release: () => void): () => void {
  const before = performance.eventLoopUtilization();
  let checkCount = 0;
  const timer = setInterval(() => {
    checkCount += 1;
    const isIdle = performance.eventLoopUtilization(before).utilization < MAX_IDLE_UTILIZATION;
    if (isIdle || checkCount === MAX_STALL_CHECKS) release();
  }, STALL_CHECK_MS).unref();
  return () => clearInterval(timer);
}
