/**
 * Nodes that only run the snapshots. Their code is real, with disks in memory and links that the test
 * controls.
 */

import { expect } from 'vitest';

import { ALL_IN_MEMORY, type MemoryOptions, type StateMachine } from '../../../../../src/kv/index.ts';
import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import type { HostClock } from '../../../../../src/server/host/node-host.ts';
import { BackgroundRateLimiter } from '../../../../../src/server/maintenance/snapshots/background-rate-limiter.ts';
import { SnapshotInstaller } from '../../../../../src/server/maintenance/snapshots/installer.ts';
import type { RestoredState } from '../../../../../src/server/maintenance/snapshots/restore.ts';
import {
  Snapshots,
  type SnapshotsOptions,
} from '../../../../../src/server/maintenance/snapshots/snapshots.ts';
import { StageTimer } from '../../../../../src/server/metrics/stage-timer.ts';
import { TimerQueue } from '../../../../../src/server/scheduling/timer-queue.ts';
import type { SnapshotFiles } from '../../../../../src/storage/snapshots/snapshot-files.ts';
import type { PeerMessage, SnapshotManifest } from '../../../../../src/wire/messages/peer-protocol.ts';
import { put, Store } from '../../../kv/store.ts';
import { MEMBERS, nodeId } from '../../../storage/log-calls.ts';
import { MemoryDisk, turn } from '../../../storage/memory-disk.ts';
import { snapshotsOn } from '../../../storage/memory-log.ts';
import { CLUSTER_ID } from '../../../storage/snapshot-calls.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

/** The amount of log between two snapshots. `SnapshotNode.write` determines the current amount. */
export const EVERY_BYTES = 1_000;

export function isSnapshotMessage(message: PeerMessage): message is Parameters<Snapshots['receive']>[1] {
  return ['snapshotRequest', 'snapshot', 'partRequest', 'part'].includes(message.type);
}

export class SnapshotNodes {
  readonly clock = new ManualClock();
  readonly #nodes = new Map<string, SnapshotNode>();
  /** All sent messages, including those that the test has blocked. */
  readonly sent: { readonly from: string; readonly to: string; readonly message: PeerMessage }[] = [];
  /** Returns whether a message arrives; by default all do. */
  delivers: (message: PeerMessage, to: string) => boolean = () => true;

  node(id: string, disk = instantDisk(), everyLogBytes = EVERY_BYTES): SnapshotNode {
    const send = (to: string, message: PeerMessage): void => {
      this.sent.push({ from: id, to, message });
      // A link delivers in a separate turn.
      setImmediate(() => {
        if (this.delivers(message, to)) this.#nodes.get(to)?.receive(nodeId(id), message);
      });
    };
    const node = new SnapshotNode(id, this.clock, disk, send, everyLogBytes);
    this.#nodes.set(id, node);
    return node;
  }

  /** Advances the time in small steps, and completes all pending work at each of them. */
  async run(ms: number): Promise<void> {
    const stepMs = Math.ceil(ms / 100);
    for (let passed = 0; passed < ms; passed += stepMs) {
      for (let settling = 0; settling < 8; settling += 1) await turn();
      this.clock.advance(stepMs);
    }
  }

  /** Rejects if the condition is still false after a simulated minute. */
  async until(done: () => boolean): Promise<void> {
    for (let passed = 0; passed < 60_000; passed += 1) {
      if (done()) return;
      await this.run(1);
    }
    throw new Error('the condition was not met in time');
  }

  count(type: PeerMessage['type'], from: string): number {
    return this.sent.filter((each) => each.from === from && each.message.type === type).length;
  }
}

export class SnapshotNode {
  readonly disk: MemoryDisk;
  readonly store: SnapshotFiles;
  readonly data = new Store();
  snapshots: Snapshots;
  readonly writeLimiter: BackgroundRateLimiter;
  readonly made: SnapshotManifest[] = [];
  readonly installed: RestoredState[] = [];
  readonly compacted: number[] = [];
  /** The number of bytes that were present when each fetch began. */
  readonly resumedBytes: number[] = [];
  readonly warnings: string[] = [];
  readonly failures: unknown[] = [];
  /** The memory of states that are being created, until they are closed or abandoned. */
  readonly memories = new Set<MemoryOptions>();
  /** The free disk space for a snapshot. */
  freeBytes = Number.POSITIVE_INFINITY;
  connectedFollowers: ReturnType<SnapshotsOptions['connectedFollowers']> = [];
  isLowOnDisk = false;
  isLowOnMemory = false;
  isUnconfirmed = false;
  agreedIndex = Number.POSITIVE_INFINITY;
  /** The term of the node. `durableTerm` is the one on its disk. */
  term = 1;
  membership = MEMBERS;
  durableTerm = 1;
  /** The size of the log of applied entries. */
  logBytes = 0;
  replayMs = 0;

  constructor(
    id: string,
    clock: ManualClock,
    disk: MemoryDisk,
    send: (to: string, message: PeerMessage) => void,
    everyLogBytes = EVERY_BYTES,
  ) {
    this.disk = disk;
    this.store = snapshotsOn(disk, (message) => void this.warnings.push(message));
    const hostClock: HostClock = {
      now: () => clock.now(),
      schedule: (delayMs, task) => clock.schedule(delayMs, task),
      endOfTurn: (task) => clock.schedule(0, task),
    };
    this.writeLimiter = new BackgroundRateLimiter(hostClock, () => 0);
    let drawn = 0;
    const installer = new SnapshotInstaller({
      store: this.store,
      clock,
      state: { stateLimits: undefined, newMemory: () => memoryIn(this.memories) },
      warn: (message) => void this.warnings.push(message),
    });
    // As the node does, this halts the snapshots for an installation, and opens them again if it
    // fails.
    const install = async (manifest: SnapshotManifest): Promise<void> => {
      this.snapshots.halt();
      const restored = await installer.install(manifest);
      if (restored === null) this.snapshots = open();
      else this.installed.push(restored);
    };
    const open = (): Snapshots =>
      new Snapshots(
        {
          timers: new TimerQueue(),
          appliedState: () => ({
            last: { index: this.machine.appliedIndex, term: this.term },
            membershipIndex: 0,
            terms: [],
            term: this.term,
            membership: this.membership,
          }),
          store: this.store,
          appliedBytes: () => this.logBytes,
          connectedFollowers: () => this.connectedFollowers,
          machine: this.machine,
          clock: hostClock,
          writeLimiter: this.writeLimiter,
          stages: new StageTimer(() => 0),
          clusterId: CLUSTER_ID,
          committedAtStart: 0,
          everyLogBytes,
          installer,
          spaceFor: () => this.freeBytes,
          isLowOnDisk: () => this.isLowOnDisk,
          isLowOnMemory: () => this.isLowOnMemory,
          durableTerm: () => this.durableTerm,
          comparison: this,
          randomSuffix: () => `${id.charCodeAt(1).toString(16)}${String((drawn += 1)).padStart(6, '0')}`,
        },
        {
          send,
          made: (manifest) => void this.made.push(manifest),
          compact: (through) => void this.compacted.push(through),
          fetching: (_manifest, there) => void this.resumedBytes.push(there),
          fetched: (manifest) => void install(manifest).catch((error: unknown) => this.failures.push(error)),
          warn: (message) => void this.warnings.push(message),
          failed: (error) => void this.failures.push(error),
        },
      );
    this.snapshots = open();
  }

  get machine(): StateMachine {
    return this.data.machine;
  }

  get undecided(): string | null {
    return this.isUnconfirmed ? 'the states differ' : null;
  }

  /** Ignores the messages that are not about snapshots. */
  receive(from: MemberId, message: PeerMessage): void {
    if (isSnapshotMessage(message)) this.snapshots.receive(from, message);
  }

  /** Applies `records` more puts, and counts enough log bytes to make a snapshot due. */
  write(records: number): void {
    for (let i = 0; i < records; i += 1) {
      const { appliedIndex } = this.machine;
      this.data.run(put(`key ${appliedIndex}`, `value ${appliedIndex}`));
    }
    this.logBytes += Math.max(EVERY_BYTES, 2 * (this.store.manifests[0]?.bytes ?? 0));
    this.turn();
  }

  /** Does what the loop does after an entry, and when the timer of the snapshots is due. */
  turn(): void {
    this.snapshots.onEntryApplied({ bytes: this.logBytes, replayMs: this.replayMs });
    this.snapshots.beginOrPruneIfDue();
  }

  /** Reports that the node needs a snapshot from the leader, as Raft does repeatedly. */
  requestSnapshotFrom(leader: string): void {
    this.snapshots.requestSnapshot(nodeId(leader));
  }
}

/** Returns a new state memory, which is in the set until it is closed. */
export function memoryIn(open: Set<MemoryOptions>): MemoryOptions {
  const close = (): void => void open.delete(memory);
  const cold = {
    write: () => null,
    read: () => expect.unreachable(),
    canShrink: false,
    shrink: () => {},
    free: () => {},
    close,
  };
  const memory = { ...ALL_IN_MEMORY, spill: { budgetBytes: Number.POSITIVE_INFINITY, cold } };
  open.add(memory);
  return memory;
}

/** Calls `then` while the node writes the last chunk of the snapshot. */
export function atLastChunk(
  { disk }: SnapshotNode,
  manifest: SnapshotManifest | undefined,
  then: () => void,
): void {
  const overwrite = disk.fileEngine.overwrite.bind(disk.fileEngine);
  disk.fileEngine.overwrite = (name, offset, content, done) => {
    if (name === `snapshots/${manifest?.id}` && offset + content.length === manifest?.bytes) then();
    overwrite(name, offset, content, done);
  };
}

export function instantDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.instant = true;
  return disk;
}

export interface Pair {
  readonly nodes: SnapshotNodes;
  readonly leader: SnapshotNode;
  readonly follower: SnapshotNode;
}

/** Returns n1 with a snapshot, and n2 without data. */
export async function leaderAndEmptyFollower(): Promise<Pair> {
  const nodes = new SnapshotNodes();
  const leader = nodes.node('n1');
  const follower = nodes.node('n2');
  leader.write(20);
  await nodes.until(() => leader.made.length === 1);
  return { nodes, leader, follower };
}

export function bytesOn({ files }: MemoryDisk): number {
  return [...files.values()].reduce((sum, { length }) => sum + length, 0);
}

/** Makes every write of a snapshot for which `isFull` returns true fail, as on a full disk. */
export function fillDisk(disk: MemoryDisk, isFull: (name: string) => boolean): void {
  const { fileEngine } = disk;
  const overwrite = fileEngine.overwrite.bind(fileEngine);
  const replace = fileEngine.replace.bind(fileEngine);
  fileEngine.overwrite = (name, offset, content, done) => {
    if (isFull(name)) setImmediate(() => done(noSpaceLeft()));
    else overwrite(name, offset, content, done);
  };
  fileEngine.replace = (name, content) =>
    isFull(name) ? Promise.reject(noSpaceLeft()) : replace(name, content);
}

function noSpaceLeft(): Error {
  return Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' });
}
