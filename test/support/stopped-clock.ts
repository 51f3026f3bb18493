import type { HostClock } from '../../src/server/host/node-host.ts';

/** A clock whose time stands still. Without `endOfTurn`, no event-loop turn ends either. */
export function stoppedClock(endOfTurn: HostClock['endOfTurn'] = () => () => {}): HostClock {
  return { now: () => 0, schedule: () => () => {}, endOfTurn };
}
