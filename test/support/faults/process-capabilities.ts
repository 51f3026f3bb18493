import type { Capabilities, Capability } from './faultable-cluster.ts';
import { SUPPORTED, unsupported } from './faultable-cluster.ts';

export const SHARE_A_DISK = 'processes share the disk of this machine';

/**
 * Whether the machine's faults can be simulated for processes, and whether each node can have its own disk.
 * Otherwise the reason.
 */
export function processCapabilities(
  machine: Capability,
  disks: Capability = unsupported(SHARE_A_DISK),
): Capabilities {
  return {
    isolate: SUPPORTED,
    partition: SUPPORTED,
    oneWay: SUPPORTED,
    bridge: SUPPORTED,
    ring: SUPPORTED,
    chain: SUPPORTED,
    flap: SUPPORTED,
    lose: SUPPORTED,
    throttle: SUPPORTED,
    delay: SUPPORTED,
    halfOpen: SUPPORTED,
    cut: SUPPORTED,
    loseResponses: SUPPORTED,
    pause: SUPPORTED,
    resume: SUPPORTED,
    busyLoop: SUPPORTED,
    kill9: SUPPORTED,
    stop: SUPPORTED,
    restart: SUPPORTED,
    wipe: SUPPORTED,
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
