/**
 * Forwards writes of this node's clients to the leader, in batches. The leader answers a batch when all of its writes
 * are in the log. The bytes of unanswered batches are limited, because heartbeats and votes use the same connection.
 */
import { weightOf } from '../../kv/contract/caller.ts';
import { SequenceMap } from '../../kv/tables/sequence-map.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { isDeferrable } from '../../wire/operations/write-priority.ts';
import { FairQueue } from '../scheduling/fair-queue.ts';
import type { LoopPorts } from '../contract/loop-io.ts';
import type { WriteRequest } from '../contract/requests.ts';
import { asForwardBatches, callerOf, forwardedBytes, type WritePathOptions } from './write-batches.ts';

/**
 * The most bytes of forwarded writes that may await an answer from one leader. A peer connection drops append messages
 * when its send buffer grows too large (transport/peers/link-tuning.ts). This limit is a quarter of that size.
 */
const UNANSWERED_BYTES_MAX = 4 * 1024 * 1024;

interface Batch {
  readonly peer: MemberId;
  readonly requests: readonly WriteRequest[];
  readonly bytes: number;
}

type ForwardingOptions = Pick<WritePathOptions, 'entryBytesMax' | 'weights'>;

export class Forwarding {
  readonly #ports: Pick<LoopPorts, 'toPeer' | 'explain'>;
  readonly #options: ForwardingOptions;
  readonly #waiting = new FairQueue<WriteRequest>({
    callerOf,
    weightOf: ({ caller }) => weightOf(this.#options.weights, caller),
    ownerOf: ({ connection }) => connection,
    bytesOf: forwardedBytes,
    goesAhead: ({ operation }) => !isDeferrable(operation),
    isOver: ({ settled }) => settled,
    goesWith: () => false,
  });
  readonly #batches = new SequenceMap<Batch>();
  /**
   * The bytes of unanswered batches, for each peer. They are counted separately so that a former leader that never
   * answers does not block forwarding to the new one.
   */
  readonly #owed = new Map<MemberId, number>();
  #nextBatch: number;

  /**
   * `firstBatch` is the number of the first forwarded batch. It must exceed all numbers that this process has used
   * before, because answers to earlier batches may still arrive (`LeaderView.firstBatch`).
   */
  constructor(ports: Pick<LoopPorts, 'toPeer' | 'explain'>, options: ForwardingOptions, firstBatch: number) {
    this.#nextBatch = firstBatch;
    this.#ports = ports;
    this.#options = options;
  }

  /** The number of batches that the leader has not answered. */
  get unanswered(): number {
    return this.#batches.size;
  }

  push(request: WriteRequest): void {
    this.#waiting.push(request);
  }

  /** Removes and returns the writes that are not forwarded yet. Call this when there is no leader to forward to. */
  takeWaiting(): readonly WriteRequest[] {
    return this.#waiting.takeAll();
  }

  send(leader: MemberId): void {
    if (this.#waiting.length === 0) return;
    const requests = this.#waiting.take(UNANSWERED_BYTES_MAX - (this.#owed.get(leader) ?? 0));
    for (const group of asForwardBatches(requests, this.#options.entryBytesMax)) {
      const batch = this.#nextBatch++;
      const bytes = group.reduce((sum, request) => sum + forwardedBytes(request), 0);
      for (const request of group) request.mayApply = true;
      this.#batches.set(batch, { peer: leader, requests: group, bytes });
      this.#owes(leader, bytes);
      this.#ports.explain?.(
        { about: 'writes', peer: leader },
        `writes forwarded to the leader: ${group.length} (batch ${batch})`,
      );
      this.#ports.toPeer(leader, { type: 'forward', batch, requests: group });
    }
  }

  #owes(leader: MemberId, bytes: number): void {
    this.#owed.set(leader, (this.#owed.get(leader) ?? 0) + bytes);
  }

  /** Marks a batch as answered and returns its writes, or null if no such batch is open with this peer. */
  answered(peer: MemberId, batch: number): readonly WriteRequest[] | null {
    const sent = this.#batches.get(batch);
    return sent === undefined || sent.peer !== peer ? null : this.#close(batch, sent);
  }

  /** Closes the unanswered batches of a disconnected peer, and returns their writes. */
  lost(peer: MemberId): readonly WriteRequest[] {
    return this.#batches
      .entries()
      .flatMap(([batch, sent]) => (sent.peer === peer ? this.#close(batch, sent) : []));
  }

  #close(batch: number, { peer, requests, bytes }: Batch): readonly WriteRequest[] {
    this.#batches.delete(batch);
    this.#owes(peer, -bytes);
    return requests;
  }
}
