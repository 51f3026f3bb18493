import { able, unable } from '../../support/faults/faultable-cluster.ts';
import type { Capabilities, Capability } from '../../support/faults/faultable-cluster.ts';

/** `machine` tells whether faults of the machine can be simulated, and `fillDisk` whether disks can become full. */
export function containerCapabilities(machine: Capability, fillDisk: Capability = able): Capabilities {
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
    delay: unable('no netem: many kernels are built without it; processes behind link proxies have delays'),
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
    fillDisk,
  };
}
