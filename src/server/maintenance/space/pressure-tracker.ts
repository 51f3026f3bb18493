/**
 * Tracks which nodes are low on disk space or memory. A node under pressure notifies all other nodes
 * repeatedly, and once more when the pressure clears. So a new leader knows of all resource pressure without
 * asking.
 *
 *   no majority has enough space   the leader rejects writes that grow the store, before they enter the log
 *   only the leader is low         the leader transfers leadership to a voter that has enough
 *
 * A disconnected voter's last report stays valid for `VOTER_UNAVAILABLE_AFTER_MS`. After that, the voter
 * counts as unable to store anything. Otherwise writes could fill the disk of a node that the remaining
 * majority needs, and then not even a delete could be committed.
 */
import type { Millis } from '../../../base/clock.ts';
import type { Bytes, Operation, TxnStep } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { keyToLatin1 } from '../../../kv/tables/key-text.ts';
import { parseQueueKey } from '../../../ops/queue-records.ts';
import { touchedKeysOf } from '../../../ops/touched-keys.ts';
import type { MemberId, RequestRef } from '../../../raft/contract/types.ts';
import { highestQuorumValue, membersOf, votersOf } from '../../../raft/members/quorum.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { EncodedRequest } from '../../../wire/log/envelope.ts';
import { STORAGE_RESOURCE_KINDS, type StorageResourceKind } from '../../../wire/messages/peer-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import { decodePrefixedOperation, prependSessionPrefix } from '../../../wire/operations/session-prefix.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { LoopDeps } from '../../contract/loop-types.ts';
import { IMMEDIATELY, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';

/**
 * How often the decision to reject writes or transfer leadership is reviewed while a node is low on space. It
 * matches the interval of the disk checks.
 */
const REVIEW_INTERVAL_MS = 1_000;
/**
 * A voter that is disconnected for this long counts as unable to store entries. The delay is longer than a
 * restart. The writes accepted during the delay fit into the space that each node keeps free
 * (`diskReserveBytes`).
 */
export const VOTER_UNAVAILABLE_AFTER_MS = 10_000;
/**
 * The shortest interval between two attempts to transfer leadership for lack of space. It is long because
 * writes wait during each attempt, and a failed attempt is likely to fail again.
 */
export const TRANSFER_RETRY_INTERVAL_MS = 10_000;
/**
 * The request id (`ref`) of the leadership transfers that this class starts. It must differ from the ids in
 * loop/graceful-shutdown.ts and leader/transfer-requests.ts.
 */
const TRANSFER_REF = 1;
/**
 * A full store accepts one more lease per this many bytes of `clientMemoryBytes`, which by default is at most
 * the heap limit. A lease takes about 700 bytes, so these leases fit into the quarter of the heap that is
 * still free.
 */
const CLIENT_MEMORY_BYTES_PER_LEASE = 5 * 1_024;

interface PeerPressure {
  readonly of: ReadonlySet<StorageResourceKind>;
  readonly link: number | null;
}

/** What this class needs of leader/transfer-requests.ts. */
interface Transfers {
  successor(now: Millis): MemberId | null;
  transferTo(to: MemberId, ref: RequestRef, now: Millis): void;
}

interface PressureTrackerParts {
  readonly transfers: () => Transfers;
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly view: LeaderView;
  readonly limits: NodeLimits;
  readonly deps: Pick<LoopDeps, 'peers'>;
  readonly timers: TimerQueue;
}

export class PressureTracker {
  readonly #raft: Raft;
  readonly #machine: StateMachine;
  readonly #view: LeaderView;
  readonly #limits: NodeLimits;
  readonly #transfers: () => Transfers;
  readonly #deps: Pick<LoopDeps, 'peers'>;
  /** The resources (disk, memory) that this node is low on. */
  readonly #own = new Set<StorageResourceKind>();
  /**
   * The peers that have reported disk or memory pressure, each with the connection that carried its report.
   */
  readonly #peersUnderPressure = new Map<MemberId, PeerPressure>();
  /** The disconnected voters, each with the time at which it was first found disconnected. */
  readonly #goneSince = new Map<MemberId, Millis>();
  #rejection: string | null = null;
  /** The number of leases at which grants are rejected; infinite unless the store is full. */
  #maxLeases = Infinity;
  /** Set while a node is low on space. */
  readonly #reviewTimer: Timer;
  #nextTransferAt: Millis = 0;

  constructor({ raft, machine, view, limits, deps, timers, transfers }: PressureTrackerParts) {
    this.#reviewTimer = timers.add((now) => this.#reactToPressure(now));
    this.#raft = raft;
    this.#machine = machine;
    this.#view = view;
    this.#limits = limits;
    this.#transfers = transfers;
    this.#deps = deps;
  }

  /** The members that are known to be low on disk space or memory, including this node; sorted. */
  get membersUnderPressure(): readonly MemberId[] {
    return [...this.#peersUnderPressure.keys(), ...(this.#own.size > 0 ? [this.#view.self] : [])].toSorted();
  }

  /** Whether this node itself is low on memory for keys. */
  get isLowOnMemory(): boolean {
    return this.#own.has('memory');
  }

  /** Returns the members that are known to be low on `resource`, including this node; sorted. */
  membersLowOn(resource: StorageResourceKind): readonly MemberId[] {
    const peers = [...this.#peersUnderPressure].filter(([, { of }]) => of.has(resource)).map(([id]) => id);
    return [...peers, ...(this.#own.has(resource) ? [this.#view.self] : [])].toSorted();
  }

  /**
   * The reason why this node, as leader, would reject writes that increase the amount of data; null if it
   * would accept them.
   */
  get rejection(): string | null {
    return this.#rejection;
  }

  /** Whether the other nodes that are connected and have enough space form a majority without this node. */
  get hasQuorumWithoutSelf(): boolean {
    return highestQuorumValue(this.#raft.membership, (id) => (this.#isConnectedWithSpace(id) ? 1 : 0)) === 1;
  }

  /** Whether the peer is connected to this node. */
  #isConnected(id: MemberId): boolean {
    return this.#view.linkIdOf(id) !== null;
  }

  #isConnectedWithSpace(id: MemberId): boolean {
    return this.#isConnected(id) && !this.#peersUnderPressure.has(id);
  }

  /** Records the result of this node's own disk or memory check, and sends it to all other members. */
  reportOwnPressure(of: StorageResourceKind, isLow: boolean): void {
    if (isLow) this.#own.add(of);
    else this.#own.delete(of);
    for (const peer of membersOf(this.#raft.membership)) {
      if (peer !== this.#view.self) this.#deps.peers.send(peer, { type: 'space', of, isLow });
    }
    this.#reviewTimer.runBy(IMMEDIATELY);
  }

  onPeerReport(peer: MemberId, of: StorageResourceKind, isLow: boolean): void {
    const resources = new Set(this.#peersUnderPressure.get(peer)?.of);
    if (isLow) resources.add(of);
    else resources.delete(of);
    if (resources.size === 0) this.#peersUnderPressure.delete(peer);
    else this.#peersUnderPressure.set(peer, { of: resources, link: this.#view.linkIdOf(peer) });
    this.#reviewTimer.runBy(IMMEDIATELY);
  }

  /** Returns the request as it may enter the log now, or why it must not. */
  checkWrite(request: EncodedRequest): EncodedRequest | string {
    if (this.#rejection === null) return request;
    const decoded = decodePrefixedOperation(request.operation, this.#limits);
    if (!decoded.ok) return request;
    const { operation } = decoded.value;
    if (operation.type === 'leaseGrant' && this.#machine.leaseCount >= this.#maxLeases) {
      return `${this.#rejection}, and the reserve for new leases is exhausted`;
    }
    if (operation.type === 'queuePause' && !this.#machine.hasRoomForPause(operation, request.principal)) {
      return `${this.#rejection}, and the reserve for pausing queues without jobs is exhausted`;
    }
    if (operation.type !== 'queueTake') {
      return mayGrowStore(operation, this.#keyExists) ? this.#rejection : request;
    }
    const take = this.#machine.restrictQueueTake(operation, request.principal);
    if (take === null) return `${this.#rejection}, and the reserve for new queue workers is exhausted`;
    return { ...request, operation: prependSessionPrefix(decoded.value, encodeOperation(take)) };
  }

  /**
   * Excludes queue keys: by changing a worker's version, an increment could disguise a new take as a
   * duplicate.
   */
  readonly #keyExists = (key: Bytes): boolean =>
    this.#machine.hasKey(key) && parseQueueKey(keyToLatin1(key)) === null;

  /** Decides whether to reject writes that grow the store, and whether to transfer leadership. */
  #reactToPressure(now: Millis): void {
    this.#dropStaleReports();
    if (this.membersUnderPressure.length === 0) {
      this.#goneSince.clear();
      this.#setRejection(null);
      return;
    }
    this.#reviewTimer.runBy(now + REVIEW_INTERVAL_MS);
    const { membership } = this.#raft;
    const gone = this.#longDisconnected(votersOf(membership), now);
    const unable = new Set([...this.membersUnderPressure, ...gone]);
    const isFull = highestQuorumValue(membership, (id) => (unable.has(id) ? 0 : 1)) === 0;
    this.#setRejection(isFull ? this.#pressureMessage(gone) : null);
    if (this.#own.size > 0 && !isFull && this.#view.isLeader) this.#transferLeadership(now);
  }

  #setRejection(rejection: string | null): void {
    this.#rejection = rejection;
    this.#machine.setSpace(rejection === null ? 'available' : 'full');
    const reserve = this.#limits.clientMemoryBytes / CLIENT_MEMORY_BYTES_PER_LEASE;
    this.#maxLeases =
      rejection === null ? Infinity : Math.min(this.#maxLeases, this.#machine.leaseCount + reserve);
  }

  /**
   * Forgets the pressure reports of removed members and of peers that have reconnected. A reconnected peer
   * may have restarted with a larger disk, and reports again if it is still short.
   */
  #dropStaleReports(): void {
    const members = membersOf(this.#raft.membership);
    for (const [peer, { link }] of this.#peersUnderPressure) {
      const present = this.#view.linkIdOf(peer);
      const isAnother = present !== null && present !== link;
      if (isAnother || !members.includes(peer)) this.#peersUnderPressure.delete(peer);
    }
  }

  /** Returns the voters that have been disconnected for at least `VOTER_UNAVAILABLE_AFTER_MS`. */
  #longDisconnected(voters: readonly MemberId[], now: Millis): readonly MemberId[] {
    for (const id of voters) {
      if (id === this.#view.self || this.#isConnected(id)) this.#goneSince.delete(id);
      else if (!this.#goneSince.has(id)) this.#goneSince.set(id, now);
    }
    return voters.filter((id) => now - (this.#goneSince.get(id) ?? now) >= VOTER_UNAVAILABLE_AFTER_MS);
  }

  #transferLeadership(now: Millis): void {
    if (now < this.#nextTransferAt || this.#raft.status().transferTarget !== null) return;
    const successor = this.#transfers().successor(now);
    if (successor === null) return;
    this.#nextTransferAt = now + TRANSFER_RETRY_INTERVAL_MS;
    this.#transfers().transferTo(successor, TRANSFER_REF, now);
  }

  #pressureMessage(gone: readonly MemberId[]): string {
    const names = { disk: 'disk space', memory: 'memory' } as const;
    const what = STORAGE_RESOURCE_KINDS.filter((resource) => this.membersLowOn(resource).length > 0);
    const others = gone.length === 0 ? '' : `, not connected: ${gone.map(nodeNameOf).join(', ')}`;
    const lack = what.map((resource) => names[resource]).join(' or ');
    return `too few nodes have enough ${lack} (low: ${this.membersUnderPressure.map(nodeNameOf).join(', ')}${others})`;
  }
}

/**
 * Whether the operation may increase the amount of stored data: it writes a key, in any branch. A write that
 * keeps the size of a record, such as an increment, counts only if its key is missing. Operations on leases,
 * sessions and fenced prefixes do not count, because these are small and have their own limits. So do takes
 * and pauses (`restrictQueueTake`, `hasRoomForPause`).
 */
export function mayGrowStore(operation: Operation | TxnStep, exists: (key: Bytes) => boolean): boolean {
  if (operation.type === 'importBatch') return operation.records.length > 0;
  return touchedKeysOf(operation).some(
    (touch) => touch.does === 'write' && !(touch.keepsSize && exists(touch.key)),
  );
}
