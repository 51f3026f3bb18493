/**
 * Forwards writes of this node's clients to the leader, in batches. The leader responds to a batch when all
 * of its writes are in the log. The bytes of pending batches are limited, because heartbeats and votes use
 * the same connection.
 */

import { SequenceMap } from '../../../base/sequence-map.ts';
import { type Principal, quotaWeightOf } from '../../../kv/contract/principal.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { isSheddable } from '../../../wire/operations/write-priority.ts';
import type { LoopDeps } from '../../contract/loop-types.ts';
import { FairQueue } from '../../scheduling/fair-queue.ts';
import type { WriteRequest } from '../requests/request-table.ts';
import { mayAffectManyKeys } from './long-writes.ts';
import {
  forwardedBytes,
  groupIntoForwardBatches,
  queuePrincipalOf,
  type WritePathOptions,
} from './write-batches.ts';

/**
 * The most bytes of forwarded writes that may await a response from one leader. A peer connection drops
 * append messages when its send buffer grows too large (transport/peers/link-tuning.ts). This limit is a
 * quarter of that size.
 */
const MAX_FORWARDED_BYTES = 4 * 1024 * 1024;
/**
 * A principal's writes wait while this many bytes of its long writes (long-writes.ts) are pending. The leader
 * may append only a few of those per second, so they would otherwise fill `MAX_FORWARDED_BYTES`.
 */
const MAX_LONG_WRITE_BYTES = MAX_FORWARDED_BYTES / 16;

interface ForwardedBatch {
  readonly peer: MemberId;
  readonly requests: readonly WriteRequest[];
  readonly bytes: number;
  /** The keys of `#inFlightBytes` under which the batch counts. */
  readonly counters: readonly string[];
}

function longWriteKeyOf(peer: MemberId, principal: Principal): string {
  return `${peer} ${principal}`;
}

type WriteForwarderOptions = Pick<WritePathOptions, 'machine' | 'maxEntryBytes' | 'weights'>;

export class WriteForwarder {
  readonly #deps: Pick<LoopDeps, 'peers' | 'explain'>;
  readonly #options: WriteForwarderOptions;
  readonly #waiting = new FairQueue<WriteRequest>({
    principalOf: queuePrincipalOf,
    weightOf: ({ principal }) => quotaWeightOf(this.#options.weights, principal),
    ownerOf: ({ connection }) => connection,
    bytesOf: forwardedBytes,
    hasPriority: ({ operation }) => !isSheddable(operation),
    isObsolete: ({ settled }) => settled,
    staysWith: () => false,
  });
  readonly #batches = new SequenceMap<ForwardedBatch>();
  /**
   * The bytes of pending batches, for each peer. They are counted separately so that a former leader that
   * never responds does not block forwarding to the new one.
   * The bytes of writes that may be long also count under `longWriteKeyOf`.
   */
  readonly #inFlightBytes = new Map<string, number>();
  #nextBatch: number;

  /**
   * `firstBatch` is the number of the first forwarded batch. It must exceed all numbers that this process has
   * used before, because responses to earlier batches may still arrive (`LeaderView.firstBatch`).
   */
  constructor(deps: Pick<LoopDeps, 'peers' | 'explain'>, options: WriteForwarderOptions, firstBatch: number) {
    this.#nextBatch = firstBatch;
    this.#deps = deps;
    this.#options = options;
  }

  /** The number of batches that the leader has not acknowledged. */
  get inFlightCount(): number {
    return this.#batches.size;
  }

  /** Whether writes wait to be forwarded. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  push(request: WriteRequest): void {
    this.#waiting.push(request);
  }

  /** Removes and returns the writes that are not forwarded yet. */
  takeWaiting(): readonly WriteRequest[] {
    return this.#waiting.takeAll();
  }

  send(leader: MemberId): void {
    const mustWait = ({ principal }: WriteRequest): boolean =>
      (this.#inFlightBytes.get(longWriteKeyOf(leader, principal)) ?? 0) >= MAX_LONG_WRITE_BYTES;
    // Take the writes in portions, because `mustWait` sees only those that have been sent.
    for (;;) {
      const roomBytes = MAX_FORWARDED_BYTES - (this.#inFlightBytes.get(leader) ?? 0);
      const requests = this.#waiting.take(Math.min(roomBytes, MAX_LONG_WRITE_BYTES), mustWait);
      if (requests.length === 0) return;
      this.#sendBatches(leader, requests);
    }
  }

  #sendBatches(leader: MemberId, requests: readonly WriteRequest[]): void {
    for (const group of groupIntoForwardBatches(requests, this.#options)) {
      const batch = this.#nextBatch++;
      const bytes = group.reduce((sum, request) => sum + forwardedBytes(request), 0);
      for (const request of group) request.mayApply = true;
      // A write that may be long has a batch of its own.
      const long = group.length === 1 ? group.filter(({ operation }) => mayAffectManyKeys(operation)) : [];
      const counters = [leader, ...long.map(({ principal }) => longWriteKeyOf(leader, principal))];
      const sent = { peer: leader, requests: group, bytes, counters };
      this.#batches.set(batch, sent);
      this.#addInFlightBytes(sent, bytes);
      this.#deps.explain?.(
        { about: 'writes', peer: leader },
        `writes forwarded to the leader: ${group.length} (batch ${batch})`,
      );
      const maxDelayMs = group.reduce((ms, request) => Math.min(ms, request.maxDelayMs), Infinity);
      this.#deps.peers.send(leader, { type: 'forward', batch, requests: group, maxDelayMs });
    }
  }

  #addInFlightBytes({ counters }: ForwardedBatch, bytes: number): void {
    for (const counter of counters) {
      const total = (this.#inFlightBytes.get(counter) ?? 0) + bytes;
      if (total === 0) this.#inFlightBytes.delete(counter);
      else this.#inFlightBytes.set(counter, total);
    }
  }

  /**
   * Marks a batch as acknowledged and returns its writes, or null if no such batch is open with this peer.
   */
  completeBatch(peer: MemberId, batch: number): readonly WriteRequest[] | null {
    const sent = this.#batches.get(batch);
    return sent === undefined || sent.peer !== peer ? null : this.#close(batch, sent);
  }

  /** Closes the pending batches of a disconnected peer, and returns their writes. */
  abandonBatches(peer: MemberId): readonly WriteRequest[] {
    return this.#batches
      .entries()
      .flatMap(([batch, sent]) => (sent.peer === peer ? this.#close(batch, sent) : []));
  }

  #close(batch: number, sent: ForwardedBatch): readonly WriteRequest[] {
    this.#batches.delete(batch);
    this.#addInFlightBytes(sent, -sent.bytes);
    return sent.requests;
  }
}
