import type { Capabilities, Capability } from '../../support/faults/faultable-cluster.ts';
import { SUPPORTED, unsupported } from '../../support/faults/faultable-cluster.ts';

/**
 * `machine` tells whether faults of the machine can be simulated, and `fillDisk` whether disks can become
 * full.
 */
export function containerCapabilities(machine: Capability, fillDisk: Capability = SUPPORTED): Capabilities {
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
    delay: unsupported('needs netem, which many kernels lack'),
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
    fillDisk,
  };
}
