/** Mutants in the server. */
import type { Mutant } from './mutant.ts';

export const SERVER: readonly Mutant[] = [
  {
    name: 'server-age-from-response',
    effect:
      "The age of a state is measured from the leader's response instead of from the request. A bounded read is older than stated by a round trip.",
    file: 'src/server/loop/reads/read-path.ts',
    find: 'this.#updateBoundedReads(requestedAt, index, now);',
    replace: 'this.#updateBoundedReads(now, index, now);',
    detector: { test: 'test/unit/server/loop/reads/read-levels.test.ts' },
  },
  {
    name: 'server-backup-misses-newest-writes',
    effect:
      'Saving a snapshot can return one that was begun earlier. Writes that were acknowledged before the backup are missing.',
    file: 'src/server/maintenance/snapshots/on-demand.ts',
    find: 'if (request.id !== null || manifest.last.index < request.through) continue;',
    replace: 'if (request.id !== null) continue;',
    detector: { test: 'test/unit/server/maintenance/snapshots/on-demand.test.ts' },
  },
  {
    name: 'server-bounded-ignores-applied',
    effect:
      'A bounded read does not wait until the node has applied the index that the leader has confirmed. The result is older than stated.',
    file: 'src/server/loop/reads/bounded-reads.ts',
    find: 'const reached = this.#unappliedProofs.filter(({ index }) => index <= applied);',
    replace: 'const reached = this.#unappliedProofs;',
    detector: { firstSeed: 12, simulator: { locks: 'never', reads: 'every', load: 'light' } },
  },
  {
    name: 'server-close-forgets-snapshots',
    effect:
      "A node closes its directory while a snapshot's chunk is still being written. The next process that opens it shares the file with the old one.",
    file: 'src/server/node/node-runtime.ts',
    find: 'await this.#stores.snapshots.idle();',
    replace: '',
    detector: { test: 'test/unit/server/maintenance/snapshots/closing.test.ts' },
  },
  {
    name: 'server-cluster-time-goes-back',
    effect:
      'A new leader continues cluster time from the last timestamp that it has applied instead of the highest in its log.',
    file: 'src/server/loop/leader/cluster-clock.ts',
    find: 'this.#last = Math.max(this.highestTimestamp, inheritedMs);',
    replace: 'this.#last = this.#applied;',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'server-compacts-past-kept-snapshot',
    effect:
      'The log is trimmed up to the newest snapshot instead of the oldest one. If the newest is corrupt, the node cannot start from the older one.',
    file: 'src/server/maintenance/snapshots/retention.ts',
    find: 'const oldest = store.manifests.findLast(({ id }) => withLog.has(id));',
    replace: 'const oldest = store.manifests.find(({ id }) => withLog.has(id));',
    detector: { test: 'test/unit/server/maintenance/snapshots/fetching.test.ts' },
  },
  {
    name: 'server-deletion-under-way-for-ever',
    effect:
      'A leader delays all writes during a large deletion, and continues to do so after its end. Writes only succeed when another node leads.',
    file: 'src/server/loop/writes/long-writes.ts',
    find: 'term === this.#view.term && index > finishedIndex',
    replace: 'term === this.#view.term && index > 0',
    detector: { simulator: { minutes: 0.3, load: 'heavy', kinds: ['crash'], extras: 'never' } },
  },
  {
    name: 'server-displaced-write-answered',
    effect:
      "A write that was replaced in the log by another leader's entry gets the response to that entry. An acknowledged write is lost.",
    file: 'src/server/loop/writes/appended-writes.ts',
    find: 'this.#waiters = this.#byIndex.get(index)?.find((group) => group.term === term)?.waiters ?? null;',
    replace: `const places = this.#byIndex.get(index) ?? [];
    const group = places.find((other) => other.term === term) ?? places[0];
    this.#waiters = group?.waiters ?? null;`,
    detector: { test: 'test/unit/server/loop/writes/appended-writes.test.ts' },
  },
  {
    name: 'server-old-state-kept-while-installing',
    effect:
      'A node builds the state of a fetched snapshot before it has released its old one. If the keys fill half of its heap, it aborts at every start.',
    file: 'src/server/node/runtime-loader.ts',
    find: 'this.#enqueue(() => this.#installSnapshotAndLoad(manifest));',
    replace: 'this.#enqueue(() => this.#installSnapshotAndLoad(manifest).then(() => old.halt()));',
    detector: { test: 'test/unit/server/maintenance/snapshots/installing.test.ts' },
  },
  {
    name: 'server-first-response-for-all',
    effect:
      'All clients with a write in the same log entry get the response to its first write. They get wrong values and revisions as soon as two clients write at once.',
    file: 'src/server/loop/writes/appended-writes.ts',
    find: 'const request = this.#waiters?.get(ordinal); if (request === undefined) return; this.#waiters?.delete(ordinal); this.#callbacks.respond(request, this.#current.term, response);',
    replace: `if (ordinal > 0 || this.#waiters === null) return;
    for (const request of this.#waiters.values()) this.#callbacks.respond(request, this.#current.term, response);
    this.#waiters.clear();`,
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'server-forwarded-write-may-not-apply',
    effect:
      'A forwarded write is considered as certainly not applied. At its deadline the client gets "not applied" for a write that the leader commits.',
    file: 'src/server/loop/writes/write-forwarder.ts',
    find: 'for (const request of group) request.mayApply = true;',
    replace: '',
    detector: { test: 'test/unit/server/loop/writes/write-forwarder.test.ts' },
  },
  {
    name: 'server-full-disks-stay-full',
    effect:
      'After disks were full, writes that grow the store are rejected forever, although there is space again.',
    file: 'src/server/maintenance/space/pressure-tracker.ts',
    find: 'this.#setRejection(null);',
    replace: '',
    detector: { firstSeed: 3, simulator: { load: 'heavy', kinds: ['low-disk'], extras: 'never' } },
  },
  {
    name: 'server-installs-what-it-has',
    effect:
      "A snapshot is installed although the missing entries have arrived through the log in the meantime. The node's state goes back.",
    file: 'src/server/maintenance/snapshots/fetcher.ts',
    find: 'return this.#options.machine.appliedIndex >= snapshotLastIndex(id);',
    replace: 'return snapshotLastIndex(id) < 0;',
    detector: { test: 'test/unit/server/maintenance/snapshots/fetching.test.ts' },
  },
  {
    name: 'server-learner-promoted-behind',
    effect:
      'A learner gets a vote as soon as it is connected. A majority that needs it has to wait until it has caught up.',
    file: 'src/server/loop/leader/placement-reconciler.ts',
    find: 'return linkUp && matchIndex > 0 && matchIndex >= through;',
    replace: 'return linkUp && matchIndex >= 0 && through >= 0;',
    detector: {
      firstSeed: 3,
      simulator: {
        minutes: 1,
        locks: 'never',
        kinds: ['other-members', 'corruption', 'copied-directory', 'partition', 'crash'],
      },
    },
  },
  {
    name: 'server-greeting-ignored',
    effect: 'A node whose peers were all replaced while it was down never learns where the cluster is.',
    file: 'src/server/cluster/members/cluster-members.ts',
    find: 'if (!hasJoinedLater || this.#isConnectedToQuorum) return false;',
    replace: 'if (hasJoinedLater || this.#isConnectedToQuorum) return false;',
    detector: { firstSeed: 4_009, simulator: { minutes: 1, load: 'light', kinds: ['replaced-peers'] } },
  },
  {
    name: 'server-lost-read-index-not-retried',
    effect:
      'If a request for a read index is lost with the link to the leader, the node waits for its response forever. It serves no linearizable reads until it restarts.',
    file: 'src/server/loop/reads/read-path.ts',
    find: 'for (const { requests } of this.#pending.splice(0)) {',
    replace: 'for (const { requests } of this.#pending) {',
    detector: { test: 'test/unit/server/loop/node-loop.test.ts' },
  },
  {
    name: 'server-missed-write-offered-again',
    effect:
      'A write that is applied before its position in the log is known counts as lost and is proposed again. An increment counts twice.',
    file: 'src/server/loop/writes/appended-writes.ts',
    find: 'if (index <= this.#current.index) return this.#callbacks.missed(request);',
    replace: 'if (index <= this.#current.index) return this.#callbacks.lost([request]);',
    detector: { test: 'test/unit/server/loop/writes/appended-writes.test.ts' },
  },
  {
    name: 'server-older-copy-believed',
    effect:
      'A node whose disk has had fewer writes than other nodes remember is accepted. It runs on an older copy of its directory, and votes as if it had kept its promises.',
    file: 'src/server/cluster/divergence/rollback-detector.ts',
    find: 'if (writes < (this.#remembered.get(peer) ?? 0)) {',
    replace: 'if (writes < 0) {',
    detector: { test: 'test/unit/server/cluster/rollback-detector.test.ts' },
  },
  {
    name: 'server-peer-reads-unconfirmed',
    effect:
      "A leader answers other nodes' requests for a read index without confirming its leadership. If it was replaced, reads return old values.",
    file: 'src/server/loop/reads/read-path.ts',
    find: 'const link = this.#view.linkIdOf(peer);',
    replace: `const index = this.#raft.status().commitIndex;
    if (index >= 0) return this.#deps.peers.send(peer, { type: 'readIndexResponse', batch, index });
    const link = null;`,
    detector: { test: 'test/unit/server/loop/node-loop-leading.test.ts' },
  },
  {
    name: 'server-appended-write-may-not-apply',
    effect:
      'A write in the leader\'s log is considered as certainly not applied. At its deadline the client gets "not applied", repeats it, and it takes effect twice.',
    file: 'src/server/loop/writes/write-path.ts',
    find: 'request.mayApply = true;',
    replace: '',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'server-quarantined-node-serves',
    effect:
      'A node that knows that its state is wrong disconnects its clients, but serves new ones from that state.',
    file: 'src/server/node/node-runtime.ts',
    find: 'return this.#repair === null && !this.#isStalled;',
    replace: 'return !this.#isStalled;',
    detector: { test: 'test/property/sim/wrong-state.test.ts' },
  },
  {
    name: 'server-read-before-applied',
    effect:
      "A follower answers a linearizable read when it knows the leader's index, without waiting until it has applied it. A client does not see its own write.",
    file: 'src/server/loop/reads/read-path.ts',
    find: 'if (index > this.#machine.appliedIndex) this.#awaitApply(index, requests);',
    replace:
      'if (index > this.#machine.appliedIndex && requests.length === 0) this.#awaitApply(index, requests);',
    detector: { firstSeed: 2, simulator: { snapshots: 'never' } },
  },
  {
    name: 'server-restore-believes-checksum-alone',
    effect:
      'Chunks of a snapshot file are only checked as a whole. A restore does not report which chunk is corrupt, and uses its contents.',
    file: 'src/restore/backups/read-backup.ts',
    find: 'if (isValidChunk(this.manifest, index, chunk, SNAPSHOT_CHUNK_BYTES)) {',
    replace: 'if (chunk.length === to - from) {',
    detector: { test: 'test/unit/restore/backups/restoring.test.ts' },
  },
  {
    name: 'server-second-entry-forgotten',
    effect:
      'If the writes of one turn need several log entries, all of them are assigned to the first entry. Clients get the responses to other writes.',
    file: 'src/server/loop/writes/write-path.ts',
    find: 'this.#onAppended(proposal, settled.term, settled.first + offset, ordinal);',
    replace: 'this.#onAppended(proposal, settled.term, settled.first, ordinal);',
    detector: { simulator: { extras: 'never', minutes: 0.1 } },
  },
  {
    name: 'server-slow-client-stays-slow',
    effect:
      'A client that has not read for a while and then continues gets no more events, and its reads time out.',
    file: 'src/server/loop/clients/client-port.ts',
    find: "this.#post({ type: 'clientSlow', connection, isSlow: false });",
    replace: '',
    detector: { test: 'test/unit/server/loop/clients/client-port.test.ts' },
  },
  {
    name: 'server-snapshot-before-its-term',
    effect:
      "A node keeps a fetched snapshot before the snapshot's term is durable. After a restart it accepts a leader that was replaced before these entries were committed.",
    file: 'src/server/maintenance/snapshots/fetcher.ts',
    find: 'if (this.#options.durableTerm() < manifest.term) return;',
    replace: '',
    detector: { test: 'test/unit/server/maintenance/snapshots/fetching.test.ts' },
  },
  {
    name: 'server-states-compared-anywhere',
    effect:
      "The nodes' states are compared by their last reports, even if these are of different log positions.",
    file: 'src/server/maintenance/integrity/state-comparison.ts',
    find: 'const reports = this.#reports.get(voter)?.find(({ at }) => at.index === index);',
    replace: 'const reports = this.#reports.get(voter)?.at(-1);',
    detector: { test: 'test/unit/server/maintenance/integrity/state-comparison.test.ts' },
  },
  {
    name: 'server-unknown-write-offered-again',
    effect:
      'When the link to the leader breaks, forwarded writes without a known position are sent again instead of being answered as unknown. Those that the leader had proposed are applied twice.',
    file: 'src/server/loop/writes/write-path.ts',
    find: "for (const request of this.#forwarding.abandonBatches(peer)) { this.#failWithUnknownOutcome(request, 'UNAVAILABLE', message); }",
    replace: 'this.#retryLost([...this.#forwarding.abandonBatches(peer)]);',
    detector: { test: 'test/unit/server/loop/node-loop.test.ts' },
  },
  {
    name: 'server-watch-filter-inverted',
    effect: 'Watches of deletions receive puts, and watches of puts receive deletions.',
    file: 'src/server/loop/watches/watch-groups.ts',
    find: "return filter === 'all' || (filter === 'deletes') === isDeletion;",
    replace: "return filter === 'all' || (filter === 'deletes') !== isDeletion;",
    detector: { firstSeed: 2, simulator: { locks: 'never', minutes: 0.1 } },
  },
  {
    name: 'server-watch-gap-after-credit',
    effect:
      'A watch without credit skips the change that could not be sent. It continues after that change when it has credit again.',
    file: 'src/server/loop/watches/watches.ts',
    find: 'watch.at = at;',
    replace: 'watch.at = at + 1;',
    detector: { firstSeed: 2, simulator: { locks: 'never', minutes: 0.1 } },
  },
  {
    name: 'server-watch-half-a-revision',
    effect: 'Each change is sent as a separate batch, so a watch receives a transaction in parts.',
    file: 'src/server/loop/watches/event-batches.ts',
    find: 'if (changes[at]?.revision === changes[start]?.revision) continue;',
    replace: '',
    detector: { simulator: { locks: 'never', minutes: 0.1 } },
  },
  {
    name: 'server-watch-outlives-leader',
    effect:
      'A node without a leader keeps its watches. They receive nothing, although other nodes have newer events.',
    file: 'src/server/loop/clients/no-leader-timeout.ts',
    find: "const hasFailedAll = clients.watches.failSomeWatches('NO_QUORUM', rejection);",
    replace: 'const hasFailedAll = true;',
    detector: { test: 'test/unit/server/loop/watches/in-the-loop.test.ts' },
  },
  {
    name: 'server-watch-part-drops-event',
    effect: "If a revision's events need a second message, the first event of that message is missing.",
    file: 'src/server/loop/watches/event-batches.ts',
    find: '({ position } = change);',
    replace: '({ position } = change); continue;',
    detector: { simulator: { extras: 'never', minutes: 0.1 } },
  },
  {
    name: 'server-watch-progress-ahead',
    effect:
      'An idle watch is told that it has received everything, even if it waits for credit. A client that continues at another node from there misses events.',
    file: 'src/server/loop/watches/watches.ts',
    find: 'if (watch.at !== null || !this.#canReceive(watch)) continue;',
    replace: '',
    detector: { test: 'test/unit/server/loop/watches/watches.test.ts' },
  },
  {
    name: 'server-watch-skips-compact-revision',
    effect:
      'A watch from the oldest readable revision begins after it, and misses a deletion at that revision.',
    file: 'src/server/loop/watches/watches.ts',
    find: 'const at = from > revision ? null : changes.positionOf(from);',
    replace:
      'const at = from > revision ? null : changes.positionOf(Math.max(from, this.#machine.history.compactRevision + 1));',
    detector: { test: 'test/unit/server/loop/watches/watches.test.ts' },
  },
  {
    name: 'server-watch-notified-twice',
    effect:
      'A watch that has caught up from history follows new changes before the others have been sent the earlier ones, and receives those twice.',
    file: 'src/server/loop/watches/watches.ts',
    find: 'if (watch.at === changes.end && !this.#unsent.hasAny) watch.at = null;',
    replace: 'if (watch.at === changes.end) watch.at = null;',
    detector: { test: 'test/property/server/watches.property.test.ts' },
  },
  {
    name: 'server-wrong-minority-wins',
    effect:
      'Two nodes with the same state count as a majority in a cluster of any size. Two wrong nodes replace the state of the others.',
    file: 'src/server/maintenance/integrity/state-comparison.ts',
    find: 'const majority = states.find((ids) => 2 * ids.filter((id) => voters.includes(id)).length > voters.length);',
    replace: 'const majority = states.find((ids) => ids.length > 1);',
    detector: { test: 'test/unit/server/maintenance/integrity/state-comparison.test.ts' },
  },
  {
    name: 'server-keys-expire-late',
    effect: 'The leader expires a key only when it has been due for three seconds.',
    file: 'src/server/loop/leader/expirer.ts',
    find: 'this.#checkedTimeMs < this.#keyDueMs(timeMs, now)',
    replace: 'this.#checkedTimeMs < this.#keyDueMs(timeMs, now) + 3_000',
    detector: { firstSeed: 2, simulator: { minutes: 0.5, load: 'light', expiry: 'often', kinds: ['crash'] } },
  },
  {
    name: 'server-stalled-leader-looks-healthy',
    effect: 'The disks of a majority hang, and doctor finds no problem.',
    file: 'src/raft/raft.ts',
    find: 'return now - Math.min(role.uncommitted.oldestSince ?? now, askedAt);',
    replace: 'return now - Math.min(now, askedAt);',
    detector: { test: 'test/property/sim/health.test.ts' },
  },
  {
    name: 'server-link-shown-one-way',
    effect: 'A status names a connection only in one direction, and doctor warns about a healthy network.',
    file: 'src/server/node/describe-node.ts',
    find: 'peers?.linked.has(member) === true),',
    replace: 'id < settings.id && peers?.linked.has(member) === true),',
    detector: { simulator: { minutes: 0.5, load: 'light', kinds: ['crash'] } },
  },
  {
    name: 'server-loop-responds-twice',
    effect: 'A request that has timed out is answered again when its result arrives.',
    file: 'src/server/loop/clients/client-requests.ts',
    find: 'if (request.settled) return 0;',
    replace: '',
    also: [
      {
        file: 'src/server/loop/clients/client-requests.ts',
        find: 'response: OperationResponse): void { if (request.settled) return;',
        replace: 'response: OperationResponse): void {',
      },
      {
        file: 'src/server/loop/clients/client-requests.ts',
        find: 'fail(request: ClientRequest, ...failure: RequestFailure): void { if (request.settled) return;',
        replace: 'fail(request: ClientRequest, ...failure: RequestFailure): void {',
      },
      {
        file: 'src/server/loop/clients/client-requests.ts',
        find: 'this.#table.settle(request);',
        replace: 'if (!request.settled) this.#table.settle(request);',
      },
    ],
    detector: { simulator: { load: 'light' } },
  },
  {
    name: 'server-loop-forgets-deadlines',
    effect:
      'After one scan for expired requests, the next one waits for a new request. Others stay open beyond their deadline.',
    file: 'src/server/loop/requests/request-table.ts',
    find: 'else this.#nextDeadline = Math.min(this.#nextDeadline, request.deadline);',
    replace: '',
    detector: { simulator: { load: 'light' } },
  },
  {
    name: 'server-loop-keeps-settled-reads',
    effect: 'The leader remembers every read index that it has given. Its memory grows without end.',
    file: 'src/server/loop/reads/read-path.ts',
    find: 'this.#requesters.delete(settled.ref);',
    replace: '',
    detector: { firstSeed: 3, simulator: { load: 'light' } },
  },
  {
    name: 'server-loop-spins',
    effect: 'An idle leader asks for its next turn at once, and uses a whole core.',
    file: 'src/server/loop/node-loop.ts',
    find: 'return isBusy ? now : Math.max(now, Math.min(this.timers.nextAt, scheduler.nextAt));',
    replace: 'return isBusy || this.view.isLeader ? now : Math.max(now, this.timers.nextAt);',
    detector: { simulator: { load: 'light' } },
  },
  {
    name: 'server-loop-stop-never-ends',
    effect: 'A node that has handed over its leadership does not end after SIGTERM.',
    file: 'src/server/loop/graceful-shutdown.ts',
    find: 'if (now < stopAt) {',
    replace: 'if (this.#lingerUntil > 0) return;\nif (now < stopAt) {',
    detector: { simulator: { load: 'light', kinds: ['stop'] } },
  },
  {
    name: 'server-loop-time-goes-back',
    effect: 'The timestamps of entries can decrease, so a restore to a time ends at the wrong entry.',
    file: 'src/server/loop/leader/cluster-clock.ts',
    find: 'this.#anchor.stamp + elapsed); return this.#last;',
    replace: 'this.#anchor.stamp + elapsed); return Math.max(0, this.#last - 9 * (elapsed % 2));',
    detector: { simulator: { load: 'light' } },
  },
  {
    name: 'server-time-runs-while-disks-hang',
    effect: 'Leases lose the time in which all disks hang.',
    file: 'src/server/loop/leader/outage-tracker.ts',
    find: 'Math.min(this.#quorumContactAt, this.#progressAt)',
    replace: 'this.#quorumContactAt',
    detector: {
      simulator: { kinds: ['impaired-nodes'] },
      invariant: 'cluster time pauses while disks hang',
      firstSeed: 20,
    },
  },
  {
    name: 'server-time-stops-on-slow-disks',
    effect: 'The lock of a dead client is never released while slow disks are busy.',
    file: 'src/server/loop/leader/outage-tracker.ts',
    find: 'else if (appliedIndex !== this.#appliedIndex) this.#progressAt = since;',
    replace: '',
    detector: {
      simulator: { kinds: ['impaired-nodes'] },
      invariant: 'an abandoned lease expires on slow disks',
      firstSeed: 22,
    },
  },
];
