import { able, unable } from './faultable-cluster.ts';
import type { Capabilities, Capability } from './faultable-cluster.ts';

export const SHARE_A_DISK = 'processes share the disk of this machine';

/**
 * Whether the machine's faults can be simulated for processes, and whether each node can have its own disk. Otherwise
 * the reason.
 */
export function processCapabilities(
  machine: Capability,
  disks: Capability = unable(SHARE_A_DISK),
): Capabilities {
  return {
    isolate: able,
    partition: able,
    oneWay: able,
    bridge: able,
    ring: able,
    chain: able,
    flap: able,
    lose: able,
    throttle: able,
    delay: able,
    halfOpen: able,
    cut: able,
    loseResponses: able,
    pause: able,
    resume: able,
    busyLoop: able,
    kill9: able,
    stop: able,
    restart: able,
    wipe: able,
    clockJump: machine,
    clockDrift: machine,
    crashAtSync: machine,
    failSync: machine,
    lieAboutSync: machine,
    stallSync: machine,
    powerCut: machine,
    fillDisk: disks,
  };
}
