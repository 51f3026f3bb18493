/** Mutants in the SDK. */
import type { Mutant } from './mutant.ts';

export const CLIENT: readonly Mutant[] = [
  {
    name: 'client-responses-matched-by-kind',
    effect:
      "The SDK assigns a response to the newest request of a matching type, not to the request that it names. Callers get each other's values.",
    file: 'src/client/engine/request-tracker.ts',
    find: 'const inFlight = this.#open.inFlight(link, message.id);',
    replace: `const waiting = this.#open.allInFlight(link);
    const inFlight = waiting.findLast((other) => matchesRequest(other, message));`,
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'client-cache-age-from-response',
    effect:
      'The age of a near-cache is measured from the response with the revision instead of from the request. A write that was acknowledged in between is missing in a cache that claims to contain it.',
    file: 'src/client/watch/cache-age.ts',
    find: 'this.#open = { sentAt, revision };',
    replace: 'this.#open = { sentAt: this.#calls.driver.instant(), revision };',
    detector: { test: 'test/unit/client/near-cache.test.ts' },
  },
  {
    name: 'client-deadline-has-five-seconds',
    effect:
      'A call with a short deadline takes up to five seconds. The caller gets its timeout error too late.',
    file: 'src/client/engine/state/request.ts',
    find: 'deadline: now + timeoutMs,',
    replace: 'deadline: now + Math.max(timeoutMs, 5_000),',
    detector: { simulator: { extras: 'never' } },
  },
  {
    name: 'client-gives-up-and-stays',
    effect:
      'A client that stops waiting for a lock stays in the queue, so no client behind it ever gets the lock.',
    file: 'src/client/coordination/lock-handle.ts',
    find: 'await waitAtMost(root.driver, lease.end()); if (isTransient(error))',
    replace: 'if (isTransient(error))',
    detector: { test: 'test/unit/client/coordination/lock.test.ts' },
  },
  {
    name: 'client-job-starts-after-loss',
    effect: 'A worker that was blocked for too long starts jobs that another worker may have taken over.',
    file: 'src/client/queues/worker.ts',
    find: 'if (this.isStopping || claims.lease.lost.aborted) claim.end(',
    replace: 'if (this.isStopping) claim.end(',
    detector: { test: 'test/unit/client/queues/worker.test.ts' },
  },
  {
    name: 'client-outage-is-overload',
    effect:
      'While no node is reachable, the SDK assumes that its queue moves as slowly as before. New requests are rejected as overload instead of being served a moment later.',
    file: 'src/client/engine/queues/queue-wait-estimator.ts',
    find: 'return isKnown && !this.#isStalled(now)',
    replace: 'return isKnown',
    detector: { test: 'test/unit/client/overload.test.ts' },
  },
  {
    name: 'client-burst-times-out',
    effect:
      'The later calls of a burst time out in the client, although the cluster answers all that it gets.',
    file: 'src/client/engine/queues/send-queues.ts',
    find: 'this.progress.record(arrival, now);',
    replace: ';',
    detector: { test: 'test/unit/client/bursts.test.ts' },
  },
  {
    name: 'client-any-response-is-progress',
    effect: 'Writes wait through an outage far beyond their timeout, because local reads are still answered.',
    file: 'src/client/engine/queues/send-queues.ts',
    find: 'this.progress.record(arrival, now)',
    replace: 'this.progress.record(1, now)',
    detector: { test: 'test/unit/client/bursts.test.ts' },
  },
  {
    name: 'client-rejection-settles-all',
    effect:
      'A write that is rejected because of overload is reported as not applied, although an earlier attempt may have been applied. The caller repeats it, and it takes effect twice.',
    file: 'src/client/engine/request-tracker.ts',
    find: 'if (!request.outcomeUnknown) this.#releaseSequence(request);',
    replace: `if (error.code === 'OVERLOADED') request.outcomeUnknown = false;
    if (!request.outcomeUnknown) this.#releaseSequence(request);`,
    detector: { test: 'test/unit/client/engine-sessions.test.ts' },
  },
  {
    name: 'client-resends-lost-write',
    effect:
      'When a connection breaks, the SDK sends writes again on another one, as if they were reads. Writes that were already applied take effect twice.',
    file: 'src/client/engine/request-tracker.ts',
    find: 'if (mayApplyTwice(request) || !this.#retry) {',
    replace: 'if (!this.#retry) {',
    detector: { test: 'test/unit/client/engine-liveness.test.ts' },
  },
  {
    name: 'client-resends-unknown-write',
    effect:
      'The SDK sends a write again after a node has reported an unknown result. An increment counts twice.',
    file: 'src/client/engine/request-tracker.ts',
    find: "const safe = !mayApplyTwice(request) || error.outcome === 'not-applied';",
    replace: "const safe = !mayApplyTwice(request) || error.outcome !== 'applied';",
    detector: { test: 'test/unit/client/engine-outcomes.test.ts' },
  },
  {
    name: 'client-session-acknowledges-what-is-open',
    effect:
      'A client acknowledges all numbers below the one that it sends, including those without a response. The results of these writes can no longer be found out.',
    file: 'src/client/engine/state/sequence-window.ts',
    find: 'return this.#through === 0 ? null : sequence - Math.min(this.#through, sequence - 1);',
    replace: 'return sequence === 1 ? null : 1;',
    detector: { firstSeed: 2, simulator: { snapshots: 'never' } },
  },
  {
    name: 'client-session-lets-go-of-unknown',
    effect:
      'A write with an unknown result counts as settled, so the cluster deletes its response before the client can ask for it.',
    file: 'src/client/engine/sessions/session-writes.ts',
    find: 'slot.unknown();',
    replace: 'slot.settled(0);',
    detector: { test: 'test/unit/client/engine-sessions.test.ts' },
  },
  {
    name: 'client-session-new-number-for-a-retry',
    effect:
      'A write that is sent again gets a new number, so it counts as another write and takes effect twice.',
    file: 'src/client/engine/request-tracker.ts',
    find: 'const delayMs = request.attempts === 1 ? 0 : retryDelayMs(request.attempts, this.#random);',
    replace: `request.slot = null;
      const delayMs = request.attempts === 1 ? 0 : retryDelayMs(request.attempts, this.#random);`,
    also: [
      {
        file: 'src/client/engine/request-tracker.ts',
        find: 'request.avoid = link;',
        replace: 'request.avoid = link; request.slot = null;',
      },
    ],
    detector: { firstSeed: 2, simulator: { snapshots: 'never' } },
  },
  {
    name: 'client-session-repeats-after-its-end',
    effect:
      'A write of a session that has expired is sent again in the next session, although it may have been applied in the first one.',
    file: 'src/client/engine/sessions/session-writes.ts',
    find: "return request.outcomeUnknown ? 'final' : 'renumber';",
    replace: "return 'renumber';",
    detector: { test: 'test/unit/client/engine-sessions.test.ts' },
  },
  {
    name: 'client-sent-write-moves-to-new-session',
    effect: 'A write that was sent before a pause is retried in the next session, and takes effect twice.',
    file: 'src/client/engine/request-tracker.ts',
    find: 'const delayMs = request.attempts === 1 ? 0 : retryDelayMs(request.attempts, this.#random);',
    replace: `if (link.isStale(now)) request.outcomeUnknown = false;
      const delayMs = request.attempts === 1 ? 0 : retryDelayMs(request.attempts, this.#random);`,
    detector: {
      simulator: { load: 'light', kinds: ['paused-clients'] },
      invariant: 'a write is applied at most once',
      firstSeed: 4,
    },
  },
  {
    name: 'client-order-ignores-ranges',
    effect: 'A write to a key does not follow an earlier range deletion, which then removes the new value.',
    file: 'src/client/engine/state/write-index.ts',
    find: 'previous.push(clip(span, part));',
    replace: 'if (span.start >= part.start) previous.push(clip(span, part));',
    detector: {
      simulator: { load: 'light', kinds: ['write-order'] },
      invariant: 'writes that share a key take effect in call order',
    },
  },
  {
    name: 'client-order-ends-at-failed-write',
    effect: 'When a write fails, the writes behind it no longer follow the writes before it.',
    file: 'src/client/engine/state/write-index.ts',
    find: 'entry.previous = pendingSpans(entry.previous);\n    for',
    replace: 'entry.previous = [];\n    for',
    detector: {
      simulator: { load: 'light', kinds: ['write-order'] },
      invariant: 'writes that share a key take effect in call order',
    },
  },
  {
    name: 'client-order-misses-renumbered-failure',
    effect:
      'A retry with a new number fails, and takes effect after the later write, which has a lower number.',
    file: 'src/client/engine/sessions/session-writes.ts',
    find: 'failed.arrival < arrival &&',
    replace: 'failed.arrival > arrival &&',
    detector: { test: 'test/unit/client/engine-order.test.ts' },
  },
  {
    name: 'client-timeout-says-not-applied',
    effect:
      'A write without a response is reported as not applied when its deadline passes. The caller repeats it, and it takes effect twice.',
    file: 'src/client/engine/state/request-errors.ts',
    find: "return isWrite(request) && (hasUnknownAttempt(request) || request.phase.at === 'inFlight') ? 'unknown' : 'not-applied';",
    replace: "return isWrite(request) && request.attempts > 1 ? 'unknown' : 'not-applied';",
    detector: { firstSeed: 4, simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'client-lock-without-own-key',
    effect:
      'A client takes a lock when no other client is before it in the queue, without checking that it is still in the queue itself.',
    file: 'src/client/coordination/wait-queue.ts',
    find: "if (!keys.has(own)) throw new QuorateError('LEASE_NOT_FOUND', 'position in the wait queue was lost');",
    replace: '',
    detector: { test: 'test/unit/client/coordination/lock.test.ts' },
  },
  {
    name: 'client-lock-after-nearest-keys',
    effect:
      'A client far back in the queue takes the lock when the keys that it watches are gone, although older ones remain.',
    file: 'src/client/coordination/wait-queue.ts',
    find: '(knowsAll && keys.size === 1)',
    replace: 'keys.size === 1',
    detector: { test: 'test/unit/client/coordination/handover.test.ts' },
  },
  {
    name: 'client-watch-credit-only-when-delivered',
    effect:
      'Credit is only returned when a node sends something. A loop that is slower than its node uses up its credit and then receives nothing more.',
    file: 'src/client/engine/watch-tracker.ts',
    find: 'if (watch !== undefined) this.#sendFlowControlCredit(watch);',
    replace: '',
    detector: { test: 'test/unit/client/engine-watches.test.ts' },
  },
  {
    name: 'client-watch-keeps-cut-revision',
    effect:
      'When a node is lost in the middle of a revision, the SDK keeps the events that it has received. The next node sends the revision from its beginning, so events arrive twice.',
    file: 'src/client/engine/state/open-watch.ts',
    find: 'this.#partial = null; }',
    replace: '}',
    detector: { test: 'test/unit/client/engine-watches.test.ts' },
  },
  {
    name: 'client-watch-skips-cut-revision',
    effect:
      'When a node is lost in the middle of a revision, the watch continues after that revision. All of its events are missing.',
    file: 'src/client/engine/state/open-watch.ts',
    find: 'this.attachment = null;',
    replace: 'this.attachment = null; if (this.#partial !== null) this.next = this.#partial.revision + 1;',
    detector: { test: 'test/unit/client/engine-watches.test.ts' },
  },
  {
    name: 'client-watch-stream-begins-late',
    effect:
      "The events after a snapshot begin with later writes. Writes that happened while the snapshot's pages were read are missing.",
    file: 'src/client/watch/watch.ts',
    find: 'this.#openStream(plan, from, Infinity);',
    replace: `const late = (await this.#calls.readRevisionBeforeWrites(plan.range.start, plan.limits)) + 1;
        this.#openStream(plan, late, Infinity);`,
    detector: { test: 'test/unit/client/watch.test.ts' },
  },
  {
    name: 'client-takes-first-cluster',
    effect:
      'A new client uses the cluster that answers first, which may be a forgotten node from before a restore.',
    file: 'src/client/engine/connection-pool.ts',
    find: 'this.#settlesAt = options.clusterId === null ? Infinity : null;',
    replace: 'this.#settlesAt = null;',
    detector: { test: 'test/unit/client/engine-histories.test.ts' },
  },
  {
    name: 'client-accepts-older-history',
    effect:
      'A client goes on with a cluster that has lost writes which the client has seen, and keeps its locks.',
    file: 'src/client/engine/request-tracker.ts',
    find: 'request.seenBefore = this.#history.revision;',
    replace: 'request.seenBefore = 0;',
    detector: { firstSeed: 5, simulator: { load: 'light', kinds: ['older-copies'], size: 3 } },
  },
  {
    name: 'client-writes-before-checking',
    effect:
      'After an outage a client writes to a cluster that has lost its earlier writes, and learns that only from the response.',
    file: 'src/client/engine/request-tracker.ts',
    find: "if (link === null || (this.#history.state === 'verifying' && isWrite(request))) break;",
    replace: 'if (link === null) break;',
    detector: { test: 'test/unit/client/engine-histories.test.ts' },
  },
  {
    name: 'client-watch-stays-far',
    effect:
      'A watch that has failed over to another site stays there, and gets every change a round trip late.',
    file: 'src/client/engine/watch-tracker.ts',
    find: 'continue;\n      attachment.isMoving = true;',
    replace: 'continue;\n      ',
    detector: { test: 'test/unit/client/engine-nearest.test.ts' },
  },
  {
    name: 'client-watch-stays-degraded',
    effect: 'A watch stays on a node with a degraded disk, and gets every change after a slow sync.',
    file: 'src/server/loop/clients/member-directory.ts',
    find: 'isDiskDegraded: this.isDiskDegraded,',
    replace: 'isDiskDegraded: false,',
    detector: { test: 'test/property/sim/leadership/degraded-watches.test.ts' },
  },
  {
    name: 'client-near-replication-lag',
    effect: 'Local reads and watches use a near node that has just returned and lacks the writes of hours.',
    file: 'src/client/engine/state/proximity.ts',
    find: 'return revision < this.#old;',
    replace: 'return false;',
    detector: { test: 'test/unit/client/engine-nearest.test.ts' },
  },
  {
    name: 'client-handshake-trusted',
    effect: 'All clients on one network open their first watches on the node that happened to answer first.',
    file: 'src/client/engine/state/proximity.ts',
    find: 'this.atLeastMs = handshakeMs - HANDSHAKE_RTT_TOLERANCE_MS;',
    replace: 'this.atLeastMs = handshakeMs;',
    detector: { test: 'test/unit/client/engine-nearest.test.ts' },
  },
  {
    name: 'client-registration-abandons-overdue-lease',
    effect:
      'A registration gives up a lease that still exists, and needs two more writes while the cluster is slow.',
    file: 'src/client/coordination/registration.ts',
    find: 'lease.onOverdue = () => wake?.();',
    replace: '',
    detector: { test: 'test/unit/client/long-running-calls.test.ts' },
  },
  {
    name: 'client-registration-revokes-overdue-lease',
    effect: 'A registration deletes its own key when slow disks delay a renewal.',
    file: 'src/client/coordination/registration.ts',
    find: "yield lossError(reported, ' may have been lost');",
    replace: 'break;',
    detector: {
      simulator: { kinds: ['impaired-nodes'] },
      invariant: 'a renewed lease survives slow disks',
      firstSeed: 20,
    },
  },
];
