/** Implements `NodeHost` with the real clocks, random numbers, disk, heap and network of this machine. */
import { randomBytes } from 'node:crypto';
import { channel } from 'node:diagnostics_channel';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { clearImmediate, setImmediate } from 'node:timers';
import { runInNewContext } from 'node:vm';

import { systemClock } from '../../base/system-clock.ts';
import { ALL_IN_MEMORY, VALUE_BLOCK_BYTES } from '../../kv/rows/memory-options.ts';
import { openDataDirectory, readAccessFile, ScratchFile } from '../../storage/index.ts';
import { dialWebSocket } from '../../transport/index.ts';
import type { NodeCertificates } from '../access/certificates/node-certificates.ts';
import type { HostClock, NodeHost } from '../host/node-host.ts';
import { freeDiskBytes } from '../maintenance/space/free-bytes.ts';
import { V8HeapMeter } from '../maintenance/space/heap-meter.ts';
import { maxOpenFiles } from '../maintenance/space/open-file-limit.ts';
import { bindPorts } from './listeners.ts';

/**
 * The real clock and timers. `endOfTurn` uses `setImmediate`, which Node.js runs after it has polled for I/O.
 * So all events of one iteration of the Node.js event loop are handled in one call of `NodeLoop.turn`.
 */
const machineClock: HostClock = {
  now: () => Math.floor(performance.now()),
  schedule: systemClock.schedule,
  endOfTurn: (task) => {
    const immediate = setImmediate(task);
    return () => clearImmediate(immediate);
  },
};

/**
 * The name of the temporary file for values that do not fit into memory. The file is unlinked right after it
 * is created. A crash between those two steps leaves an empty file behind.
 */
const SCRATCH_FILE = 'quorate.scratch';

const RANDOM_POOL_BYTES = 1_024;

/**
 * Returns a source of random bytes that fetches them from the system in blocks. A follower needs a random
 * number at every append, and a system call for each would take 2 % of its CPU time.
 */
function createRandomBytePool(): (count: number) => Uint8Array {
  let pool: Uint8Array = new Uint8Array(0);
  return (count) => {
    if (count > pool.length) pool = randomBytes(Math.max(count, RANDOM_POOL_BYTES));
    const drawn = pool.subarray(0, count);
    pool = pool.subarray(count);
    return drawn;
  };
}

export const systemHost: NodeHost = {
  clock: machineClock,
  preciseNow: () => performance.now(),
  // The test of an application that embeds a node may have faked the global `Date`, but not that of a new context.
  wallNow: runInNewContext('Date.now'),
  nodejs: process.versions.node,
  residentBytes,
  busyMs: () => performance.eventLoopUtilization().active,
  requests: channel('quorate.node.request'),
  randomBytes: createRandomBytePool(),
  newProcessId: () => randomBytes(16).toString('hex'),
  openDirectory: (settings) =>
    openDataDirectory({
      path: settings.dataDir,
      nodeId: settings.id,
      hasPeers: settings.peers.length > 1,
      autoBootstraps: settings.standalone === true,
      randomBytes,
      schedule: systemClock.schedule,
    }),
  readAccessFile,
  freeBytes: (dataDir, done) => freeDiskBytes(path.resolve(dataDir), done),
  maxOpenFiles,
  openHeap: () => new V8HeapMeter(),
  stateMemory: ({ dataDir, memoryBudgetBytes: budgetBytes }) => {
    const keySeed = randomBytes(4).readUInt32LE();
    if (budgetBytes === 0) return { ...ALL_IN_MEMORY, keySeed };
    const cold = new ScratchFile(path.resolve(dataDir, SCRATCH_FILE));
    const { preciseNow } = systemHost;
    return { keySeed, blockBytes: VALUE_BLOCK_BYTES, spill: { budgetBytes, cold }, preciseNow };
  },
  bind: bindPorts,
  dialPeer: dialWebSocket,
  runtimeTuning: { checkInvariants: 'none' },
};

/** Returns a `NodeHost` for this machine whose connections use TLS and authenticate every peer. */
export function createTlsHost(certificates: NodeCertificates): NodeHost {
  return {
    ...systemHost,
    bind: (...ports) => bindPorts(...ports, certificates),
    dialPeer: certificates.dialPeer,
    caFingerprints: certificates.fingerprints,
    certificateValidMs: certificates.validMs,
  };
}

function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch {
    // On Linux this opens a file in /proc. A node without free file descriptors must still report its status.
    return null;
  }
}
