import { expect } from 'vitest';

import type { KeyRangeSet } from '../../../../src/kv/access/key-ranges.ts';
import type { PrincipalWeights } from '../../../../src/kv/contract/principal.ts';
import { MIN_STEP_US } from '../../../../src/kv/cost/meter.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import { ALL_IN_MEMORY, type MemoryOptions } from '../../../../src/kv/rows/memory-options.ts';
import type { StateMachine } from '../../../../src/kv/state-machine.ts';
import type { Entry } from '../../../../src/raft/contract/entry.ts';
import type { LogWrite } from '../../../../src/raft/contract/io.ts';
import type { Message } from '../../../../src/raft/contract/message.ts';
import { HEALTHY } from '../../../../src/raft/contract/message.ts';
import type { MemberId } from '../../../../src/raft/contract/types.ts';
import { Raft } from '../../../../src/raft/raft.ts';
import { RUNTIME_LIMITS } from '../../../../src/server/config/runtime-tuning.ts';
import type {
  ConnectionId,
  LoopChange,
  LoopDeps,
  LoopMessage,
} from '../../../../src/server/contract/loop-types.ts';
import type { AuditRecord } from '../../../../src/server/host/audit.ts';
import { NodeLoop } from '../../../../src/server/loop/node-loop.ts';
import { NodeMetrics } from '../../../../src/server/metrics/node-metrics.ts';
import type { LaneBudget } from '../../../../src/server/scheduling/lane.ts';
import { TURN_BUDGETS } from '../../../../src/server/scheduling/scheduler.ts';
import { encodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import type {
  ClientMessage,
  Operation,
  ServerMessage,
} from '../../../../src/wire/messages/client-protocol.ts';
import type { PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { FEATURE_LEVELS } from '../../../../src/wire/versions.ts';
import { applyRules } from '../../../support/access-rules.ts';
import { NEVER_FULL } from '../../../support/client-memory.ts';
import { newScheduler, stepBudgets } from '../../../support/scheduler.ts';
import { originOf } from './sender.ts';

export const N1: MemberId = asMemberId('n1');
export const N2: MemberId = asMemberId('n2');
export const HEARTBEAT_MS = 50;
export const STEPS_PER_TURN = 10;
export const DEFAULT_STEPS_PER_TURN = TURN_BUDGETS.apply.maxUs / MIN_STEP_US;

/** The connection through which `setRules` writes as the user `root`. */
const ROOT_CONNECTION = 9_999;

/** A write without a session. */
export function write(id: number, operation: Operation): ClientMessage {
  return {
    type: 'write',
    id,
    timeoutMs: 5_000,
    session: 0n,
    sequence: 0,
    operation: encodeOperation(operation),
  };
}

/** An entry of term 1 with one write of the user `root`. */
export function commandEntry(index: number, operation: Operation): Entry {
  const sender = { principal: 'user:root', credential: 'root:1' } as const;
  const request = { ...sender, session: 0n, sequence: 0, operation: encodeOperation(operation) };
  return { kind: 'command', index, term: 1, data: encodeEnvelope(0, [request]) };
}

interface FixtureOptions {
  readonly maxUncommittedBytes?: number;
  readonly maxProposedBytes?: number;
  readonly limits?: typeof DEFAULT_LIMITS;
  readonly stepsPerTurn?: number;
  /** The budget of the scheduler's lane `reads`. */
  readonly reads?: LaneBudget;
  readonly memory?: MemoryOptions;
  readonly principalWeights?: PrincipalWeights;
  readonly auditedWrites?: KeyRangeSet;
}

/**
 * A real node loop with a real core and state machine. The test provides the disk, the peers, the clients and
 * the clock.
 */
export class LoopFixture {
  readonly toPeer: PeerMessage[] = [];
  readonly toClient: ServerMessage[] = [];
  readonly audited: AuditRecord[] = [];
  readonly trail = { record: (record: AuditRecord) => void this.audited.push(record), adminWaitingBytes: 0 };
  /** Clients whose connection the loop has closed. */
  readonly closed: ConnectionId[] = [];
  readonly writes: LogWrite[] = [];
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly loop: NodeLoop;
  readonly meters = new NodeMetrics();
  readonly changes: LoopChange[] = [];
  #needsSnapshot = false;
  readonly members = { level: FEATURE_LEVELS.max };

  constructor(
    voters: readonly string[],
    {
      maxUncommittedBytes = 1 << 20,
      stepsPerTurn = STEPS_PER_TURN,
      reads = TURN_BUDGETS.reads,
      memory = ALL_IN_MEMORY,
      principalWeights = new Map(),
      ...access
    }: FixtureOptions = {},
  ) {
    this.machine = createStateMachine(undefined, memory);
    this.raft = Raft.restore(
      {
        id: N1,
        heartbeatMs: HEARTBEAT_MS,
        minElectionTimeoutMs: 300,
        maxElectionTimeoutMs: 600,
        maxWritesInFlight: 1,
        windowMessages: 8,
        windowBytes: 1 << 20,
        maxAppendBytes: 1 << 16,
        maxUncommittedBytes,
        maxTailBytes: 1 << 20,
        checkInvariants: 'all',
        random: () => 0,
      },
      {
        hardState: { term: 0, votedFor: null },
        base: { index: 0, term: 0 },
        last: { index: 0, term: 0 },
        terms: [],
        memberships: [
          { index: 0, membership: { voters: voters.map(asMemberId), outgoing: [], learners: [] } },
        ],
        commitHint: 0,
      },
      0,
    );
    const deps: LoopDeps = {
      peers: {
        membersChanged: () => {},
        clocks: { boundsAt: () => null },
        members: this.members,
        send: (_peer, message) => this.toPeer.push(message),
      },
      clients: {
        memory: NEVER_FULL,
        send: (_connection, message) => message.type !== 'changes' && this.toClient.push(message),
        close: (connection) => this.closed.push(connection),
      },
      persist: (batch) => this.writes.push(batch),
      fetch: () => expect.unreachable('everything is in memory'),
      applied: () => {},
      outageSubtracted: () => {},
      reportDigest: () => {},
      needsSnapshot: () => {
        this.#needsSnapshot = true;
      },
      scheduler: newScheduler({
        weights: principalWeights,
        budgets: { ...stepBudgets(stepsPerTurn), reads },
      }),
      usableDiskBytes: () => Infinity,
      isFetchingSnapshot: () => this.#needsSnapshot,
      report: (change) => void this.changes.push(change),
      audit: this.trail,
    };
    this.loop = new NodeLoop({
      raft: this.raft,
      machine: this.machine,
      deps,
      options: {
        identity: { self: N1, clusterId: 'c', client: '' },
        meters: this.meters,
        limits: { ...DEFAULT_LIMITS, principalWeights },
        ...RUNTIME_LIMITS,
        history: { retentionMs: 3_600_000, retainedRevisions: 3, retainedBytes: Infinity },
        clusterTimeMs: 0,
        restored: { index: 0, term: 0 },
        heartbeatMs: HEARTBEAT_MS,
        maxElectionTimeoutMs: 600,
        ...access,
      },
      now: 0,
    });
    this.connect(1);
  }

  get stopped(): boolean {
    return this.changes.some(({ type }) => type === 'stopped');
  }

  connect(connection: number): void {
    this.loop.step({ type: 'clientOpened', ...originOf(connection) }, 0);
    this.receiveFromClient(
      { type: 'hello', minProtocol: 1, maxProtocol: 1, client: 'test', clusterId: null },
      0,
      connection,
    );
  }

  /**
   * Commits the access rules in `text`, and discards the resulting response and audit records. The node must
   * be the leader.
   */
  setRules(text: string, now: number): void {
    const connection = ROOT_CONNECTION;
    const id = ROOT_CONNECTION;
    const audited = this.audited.length;
    this.loop.step(
      { type: 'clientOpened', connection, principal: 'user:root', credential: 'root:1', isLocal: true },
      now,
    );
    this.receiveFromClient(write(id, applyRules(text, this.machine.access.rules)), now, connection);
    this.settle(now);
    if (this.raft.membership.voters.length > 1) this.acknowledge(this.lastSent, now);
    const at = this.toClient.findIndex((message) => 'id' in message && message.id === id);
    expect(this.toClient.splice(at, 1)).toMatchObject([{ response: { type: 'accessChange' } }]);
    this.loop.step({ type: 'clientClosed', connection }, now);
    this.audited.length = audited;
  }

  receiveFromClient(message: ClientMessage, now: number, connection = 1): void {
    this.loop.step({ type: 'clientMessages', connection, messages: [message] }, now);
  }

  receiveFromPeer(message: LoopMessage, now: number, peer = N2): void {
    this.loop.step({ type: 'peerMessages', peer, messages: [message] }, now);
  }

  /** Completes all writes to the disk, and runs all turns that result from that. */
  settle(now: number): number {
    let wakeAt = this.loop.turn(now);
    for (let batch = this.writes.shift(); batch !== undefined; batch = this.writes.shift()) {
      this.loop.step({ type: 'persisted', through: batch.seq }, now);
      wakeAt = this.loop.turn(now);
    }
    return wakeAt;
  }

  /** Makes n2 the leader of the term, with an open link. */
  becomeFollower(now: number, term = 1): void {
    this.loop.step({ type: 'peerUp', peer: N2, client: '' }, now);
    this.receiveFromPeer({ type: 'raft', message: heartbeat(now, term) }, now);
    this.settle(now);
  }

  /** Makes this node the leader of term 1 with the vote of n2, which also acknowledges the no-op. */
  becomeLeader(now: number): void {
    this.loop.step({ type: 'peerUp', peer: N2, client: '' }, now);
    this.settle(now);
    this.receiveRaft({ type: 'preVoteResponse', from: N2, to: N1, term: 1, granted: true, ahead: null }, now);
    this.receiveRaft(
      { type: 'voteResponse', from: N2, to: N1, term: 1, granted: true, clusterTime: null },
      now,
    );
    this.acknowledge(1, now);
  }

  receiveRaft(message: Message, now: number): void {
    this.receiveFromPeer({ type: 'raft', message }, now, message.from);
    this.settle(now);
  }

  /** The index of the last entry that was sent to n2. */
  get lastSent(): number {
    const ends = this.sent('raft').map(({ message }) =>
      message.type === 'append' ? message.prevLog.index + message.entries.length : 0,
    );
    return Math.max(...ends);
  }

  /** Delivers n2's acknowledgement of all entries up to `matchIndex`, and of the newest `readSeq`. */
  acknowledge(matchIndex: number, now: number): void {
    const newest = this.toPeer.findLast((each) => each.type === 'raft' && each.message.type === 'append');
    const readSeq = newest?.type === 'raft' && newest.message.type === 'append' ? newest.message.readSeq : 0;
    const result = { accepted: true as const, matchIndex };
    this.receiveRaft(
      { type: 'appendResponse', health: HEALTHY, from: N2, to: N1, term: 1, result, readSeq, sentAt: now },
      now,
    );
  }

  responses(): ServerMessage[] {
    return this.toClient.filter(
      ({ type }) => type === 'writeResponse' || type === 'readResponse' || type === 'failed',
    );
  }

  sent<T extends PeerMessage['type']>(type: T): Extract<PeerMessage, { type: T }>[] {
    return this.toPeer.filter(
      (message): message is Extract<PeerMessage, { type: T }> => message.type === type,
    );
  }
}

export function heartbeat(now: number, term: number) {
  const at = {
    prevLog: { index: 0, term: 0 },
    entries: [],
    leaderCommit: 0,
    readSeq: 0,
    sentAt: now,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  };
  return { type: 'append' as const, from: N2, to: N1, term, ...at };
}

export function get(id: number, timeoutMs = 5_000): ClientMessage {
  const query = { type: 'get' as const, keys: [Uint8Array.of(1)] };
  return { type: 'read', id, timeoutMs, level: 'linearizable', minRevision: 0, query };
}

export function increment(id: number, timeoutMs = 5_000): ClientMessage {
  const operation = encodeOperation({ type: 'increment', key: Uint8Array.of(1), by: 1n });
  return { type: 'write', id, timeoutMs, session: 0n, sequence: 0, operation };
}

export function renew(id: number): ClientMessage {
  const operation = encodeOperation({ type: 'leaseRenew', ids: [7n] });
  return { type: 'write', id, timeoutMs: 5_000, session: 0n, sequence: 0, operation };
}
