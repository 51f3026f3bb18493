/** Mutants in the Raft core. */
import type { Mutant } from './mutant.ts';

export const RAFT: readonly Mutant[] = [
  {
    name: 'raft-aba-over-ack',
    effect:
      'A truncation does not reduce what pending writes will confirm. If the log was rewritten in the meantime, entries count as durable that are not, and an acknowledged write is lost in a crash.',
    file: 'src/raft/log/write-queue.ts',
    find: 'for (const write of this.#inFlight) write.lastIndex = Math.min(write.lastIndex, index - 1);',
    replace: '',
    detector: { test: 'test/unit/raft/write-queue.test.ts' },
  },
  {
    name: 'raft-ack-before-fsync',
    effect:
      'A follower acknowledges entries that are only in memory. An acknowledged write is lost in a power cut.',
    file: 'src/raft/replication/follower.ts',
    find: 'return Math.min(writes.durable.index, role.accepted);',
    replace: 'return role.accepted;',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'raft-ack-before-term-is-durable',
    effect:
      'A follower acknowledges entries of a term that is not durable. After a crash it accepts an older leader, which replaces them.',
    file: 'src/raft/replication/follower.ts',
    find: "if (role.kind !== 'follower' || leader === null || writes.durable.term !== core.currentTerm) return false;",
    replace: "if (role.kind !== 'follower' || leader === null) return false;",
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-ack-beyond-accepted',
    effect:
      'A follower acknowledges its whole log instead of the part that this leader has matched. Entries that the leader never sent count as copies, and a write without a majority is acknowledged.',
    file: 'src/raft/replication/follower.ts',
    find: 'return Math.min(writes.durable.index, role.accepted);',
    replace: 'return writes.durable.index;',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-apply-before-durable',
    effect:
      "Committed entries are applied before they are on the node's own disk. After a power cut the state machine is ahead of its log.",
    file: 'src/raft/replication/apply.ts',
    find: 'return Math.min(core.commitIndex, core.writes.durable.index);',
    replace: 'return core.commitIndex;',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'raft-cluster-time-not-heard',
    effect:
      'A follower ignores the cluster time in heartbeats. In a quiet cluster, each failover prolongs all leases by up to ten seconds.',
    file: 'src/raft/replication/follower.ts',
    find: 'recordClusterTime(core, message.term, message.clusterTimeMs);',
    replace: '',
    detector: { test: 'test/property/sim/idle-leases.test.ts' },
  },
  {
    name: 'raft-cluster-time-not-in-votes',
    effect:
      'A candidate ignores the cluster time of its voters. If it has just restarted, all leases are prolonged by up to ten seconds.',
    file: 'src/raft/elections/election.ts',
    find: 'recordClusterTime(core, message.clusterTime.term, message.clusterTime.ms);',
    replace: 'recordClusterTime(core, message.clusterTime.term, 0);',
    detector: { test: 'test/property/sim/idle-leases.test.ts' },
  },
  {
    name: 'raft-cluster-time-of-other-term',
    effect:
      "A new leader continues from a deposed leader's clock, which is ahead. Leases of the leader in between end early.",
    file: 'src/raft/elections/election.ts',
    find: 'recordClusterTime(core, message.clusterTime.term, message.clusterTime.ms);',
    replace: 'recordClusterTime(core, core.log.lastTerm, message.clusterTime.ms);',
    detector: { test: 'test/property/sim/idle-leases.test.ts' },
  },
  {
    name: 'raft-cluster-time-across-writes',
    effect:
      'A new leader continues from a clock that never saw the writes of a later term. Leases of that term end early.',
    file: 'src/raft/state/cluster-time.ts',
    find: 'previousTerm === null || previousTerm === entryTerm',
    replace: 'previousTerm === null',
    detector: { test: 'test/unit/raft/cluster-time.test.ts' },
  },
  {
    name: 'raft-commit-from-unmatched-heartbeat',
    effect:
      'A follower commits its whole log instead of the part that this leader has matched. It applies entries that were never committed.',
    file: 'src/raft/replication/follower.ts',
    find: 'commitThrough(core, Math.min(message.leaderCommit, follower.accepted));',
    replace: 'commitThrough(core, Math.min(message.leaderCommit, core.log.lastIndex));',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-commit-old-term-by-count',
    effect:
      'A leader commits entries of earlier terms by counting copies (Raft §5.4.2). The next leader can replace an acknowledged write.',
    file: 'src/raft/replication/leader.ts',
    find: 'if (index <= core.commitIndex || index < leader.noopIndex) return;',
    replace: 'if (index <= core.commitIndex) return;',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-compacted-peer-probed-again',
    effect:
      'A leader whose log begins after the last entry that it shares with a follower keeps probing at the beginning of its log. The follower is never offered a snapshot, and never catches up.',
    file: 'src/raft/replication/leader.ts',
    find: 'peer.becomeProbe((possibleMatch?.index ?? 0) + 1);',
    replace: 'peer.becomeProbe((possibleMatch?.index ?? core.log.baseIndex) + 1);',
    detector: { firstSeed: 2, simulator: { watches: 'never', load: 'light' } },
  },
  {
    name: 'raft-compaction-forgets-base-term',
    effect:
      'A compaction deletes the term of the last removed entry. A follower whose log ends exactly there is rejected as if its log were different.',
    file: 'src/raft/log/term-runs.ts',
    find: 'this.#runs.splice(0, this.#positionOfRunContaining(base) + 1 - MAX_TERM_RUNS);',
    replace: 'this.#runs.splice(0, this.#positionOfRunContaining(base) + 1, { from: base, term: 0, id: 0 });',
    detector: { firstSeed: 2, simulator: { watches: 'never', load: 'light' } },
  },
  {
    name: 'raft-durable-survives-truncation',
    effect:
      'A truncation does not lower the durable index. The entries that replace the truncated ones are acknowledged before they are durable.',
    file: 'src/raft/log/write-queue.ts',
    find: 'if (this.#durable.index >= index) this.#durable = { term, votedFor, index: index - 1 };',
    replace: 'if (this.#durable.index < 0) this.#durable = { term, votedFor, index: index - 1 };',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'raft-fetch-without-fence',
    effect:
      'Entries that were read from disk for one follower are sent to another one, without checking that they continue its log. Followers receive gaps and make no progress.',
    file: 'src/raft/replication/replication.ts',
    find: 'if (fetched?.[0]?.index === nextIndex) return toEntryBatch(fetched);',
    replace: 'if (fetched !== null) return toEntryBatch(fetched);',
    also: [
      {
        file: 'src/raft/replication/replication.ts',
        find: 'if (peer.fetch !== fetch) continue;',
        replace: '',
      },
    ],
    detector: {
      firstSeed: 6,
      simulator: { snapshots: 'never', kinds: ['crash', 'isolate', 'one-way', 'clog'] },
    },
  },
  {
    name: 'raft-forgotten-match-kept',
    effect:
      'A leader still counts what a peer had acknowledged before it lost its disk. It commits entries with too few copies.',
    file: 'src/raft/state/progress.ts',
    find: 'this.#matchIndex = 0;',
    replace: '',
    detector: { test: 'test/unit/raft/log-regression.test.ts' },
  },
  {
    name: 'raft-times-out-before-reading-messages',
    effect:
      'A process that was paused handles its timers before it has read the messages that arrived in the meantime.',
    file: 'src/raft/elections/process-pause.ts',
    find: 'if (pausedMs < heartbeatMs) return;',
    replace: 'if (pausedMs < maxElectionTimeoutMs * heartbeatMs) return;',
    detector: { test: 'test/unit/raft/process-pause.test.ts' },
  },
  {
    name: 'raft-large-append-deposes',
    effect:
      'While a large append is being sent, the leader does not count responses from its followers, and steps down.',
    file: 'src/raft/elections/link-events.ts',
    find: 'progress.contactAt = now;',
    replace: '',
    detector: { test: 'test/property/sim/connectivity/narrow-links.test.ts' },
  },
  {
    name: 'raft-leader-match-before-fsync',
    effect:
      'A leader counts its own copy before it is durable. A write is acknowledged that only one disk has.',
    file: 'src/raft/replication/leader.ts',
    find: 'id === core.id ? core.writes.durable.index : (leader.peers.get(id)?.matchIndex ?? 0),',
    replace: 'id === core.id ? core.log.lastIndex : (leader.peers.get(id)?.matchIndex ?? 0),',
    detector: { firstSeed: 2, simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-minority-commits',
    effect:
      'A leader counts one node too few as a majority. Cut off with one of four followers, it acknowledges writes that are then lost.',
    file: 'src/raft/members/quorum.ts',
    find: 'const reached = values[majoritySize(ids.length) - 1];',
    replace: 'const reached = values[Math.max(0, majoritySize(ids.length) - 2)];',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'raft-no-check-quorum',
    effect:
      'A leader without connections stays leader. It accepts reads and writes that it cannot answer until it is connected again.',
    file: 'src/raft/replication/leader.ts',
    find: 'if (now < leader.quorumDeadline) return;',
    replace: 'if (now < Infinity) return;',
    detector: {
      simulator: {
        snapshots: 'never',
        kinds: ['isolate', 'clock', 'bridge', 'lossy-network', 'clock-jump'],
        load: 'light',
      },
    },
  },
  {
    name: 'raft-pre-vote-bumps-term',
    effect:
      'A pre-vote raises the terms of its receivers, so candidates are always rejected, and no leader is elected any more.',
    file: 'src/raft/dispatch.ts',
    find: "case 'preVote': return;",
    replace: "case 'preVote': becomeFollower(core, message.term, null, now); return;",
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-pre-vote-wants-everybody',
    effect:
      'A node waits for the pre-votes of all others. With one node down there is no leader, although there is a majority.',
    file: 'src/raft/elections/election.ts',
    find: "if (result === 'won') { becomeCandidate(core, 'election', now);",
    replace: `const haveAll = votes.size >= votersOf(core.log.membership).length;
  if (result === 'won' && haveAll) { becomeCandidate(core, 'election', now);`,
    detector: { firstSeed: 3, simulator: { extras: 'never', load: 'light' } },
  },
  {
    name: 'raft-pulled-suffix-acknowledged',
    effect:
      'Entries that were fetched from a voter are acknowledged to the next leader before that leader has matched them. Copies of other entries are counted.',
    file: 'src/raft/replication/follower.ts',
    find: 'follower.accepted = Math.max(follower.accepted, matched, core.commitIndex);',
    replace: 'follower.accepted = Math.max(follower.accepted, matched, core.log.lastIndex);',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-quorum-sort',
    effect:
      'The quorum sorts numbers as text. With 9, 10 and 11 it considers 11 to be on a majority, and acknowledges a write that one node has.',
    file: 'src/raft/members/quorum.ts',
    find: 'const values = ids.map(valueOf).toSorted((a, b) => b - a);',
    replace: 'const values = ids.map(valueOf).toSorted();',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'raft-read-barrier-reused',
    effect:
      'All read barriers of a term have the same number, so a response to an earlier read confirms a later one. A leader that was replaced without noticing returns old values.',
    file: 'src/raft/state/read-barriers.ts',
    find: 'this.#latest += 1;',
    replace: 'this.#latest = 1;',
    detector: { test: 'test/unit/raft/read-index.test.ts' },
  },
  {
    name: 'raft-read-before-noop',
    effect:
      'A new leader answers reads before an entry of its term is committed. It does not know yet what is committed, and returns old values.',
    file: 'src/raft/replication/leader.ts',
    find: 'role.reads.add(ref, Math.max(core.commitIndex, role.noopIndex));',
    replace: 'role.reads.add(ref, core.commitIndex);',
    detector: { test: 'test/unit/raft/read-index.test.ts' },
  },
  {
    name: 'raft-read-without-quorum',
    effect:
      'A leader answers reads without confirming its leadership. If it was replaced without noticing, it returns old values.',
    file: 'src/raft/replication/leader.ts',
    find: 'const confirmed = highestQuorumValue(core.log.membership, (id) => id === core.id ? leader.reads.latest : (leader.peers.get(id)?.readSeq ?? 0), );',
    replace: 'const confirmed = leader.reads.latest;',
    detector: { test: 'test/unit/raft/read-index.test.ts' },
  },
  {
    name: 'raft-replacement-skips-joint',
    effect:
      'Members are compared only by name when voters change, so a new directory replaces another one without joint consensus.',
    file: 'src/raft/members/reconfigure.ts',
    find: 'return left.length === right.length && left.every((id, at) => id === right[at]);',
    replace:
      "return left.length === right.length && left.every((id, at) => id.split('#')[0] === right[at]?.split('#')[0]);",
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-replacement-without-quorum',
    effect:
      'While voters change, a majority of the new ones decides alone: a node takes the place of another without a majority of the old voters.',
    file: 'src/raft/members/quorum.ts',
    find: 'return Math.min( highestValueReachedByMajority(membership.voters, valueOf), highestValueReachedByMajority(membership.outgoing, valueOf), );',
    replace: 'return highestValueReachedByMajority(membership.voters, valueOf);',
    also: [
      {
        file: 'src/raft/members/quorum.ts',
        find: 'return isMajority(membership.voters, holds) && isMajority(membership.outgoing, holds);',
        replace: 'return isMajority(membership.voters, holds);',
      },
    ],
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-same-term-vote-reset',
    effect:
      'Stepping down deletes the vote even if the term stays the same. The node votes twice in one term, and there are two leaders.',
    file: 'src/raft/elections/role-transitions.ts',
    find: 'if (term > core.currentTerm) {\n    core.votedFor = null;',
    replace: 'core.votedFor = null;\n  if (term > core.currentTerm) {',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'raft-drain-skipped',
    effect:
      'A follower does not notice that it owes an acknowledgement, so each write waits for a heartbeat.',
    file: 'src/raft/output.ts',
    find: 'hasElectionMessages(core) || isAcknowledgementDue(core)',
    replace: 'hasElectionMessages(core)',
    detector: { simulator: { minutes: 0.1, load: 'light' } },
  },
  {
    name: 'raft-snapshot-applied-twice',
    effect:
      'After a start from a snapshot, all entries of the log are applied, including those that the snapshot contains. They take effect twice.',
    file: 'src/raft/raft.ts',
    find: 'applying: restoredThrough, lastApplied: restoredThrough,',
    replace: 'applying: durable.base.index, lastApplied: durable.base.index,',
    detector: { simulator: { watches: 'never', load: 'light' } },
  },
  {
    name: 'raft-snapshot-base-by-index',
    effect:
      "A follower compares only the index, not the term, of the leader's first entry with its own log. It commits entries of another branch.",
    file: 'src/raft/replication/follower.ts',
    find: 'if (logMatchesAt(core, message.base)) commitThrough(core, message.base.index);',
    replace: 'if (message.base.index <= core.log.lastIndex) commitThrough(core, message.base.index);',
    detector: { test: 'test/unit/raft/compaction.test.ts' },
  },
  {
    name: 'raft-snapshot-commit-forgotten',
    effect:
      'A node that restarts from a snapshot uses only the commit index in its log, which can be lower than what the state machine has applied.',
    file: 'src/raft/raft.ts',
    find: 'commitIndex: Math.max(durable.commitHint, restoredThrough),',
    replace: 'commitIndex: durable.commitHint,',
    detector: { test: 'test/unit/raft/compaction.test.ts' },
  },
  {
    name: 'raft-stale-reject-below-match',
    effect:
      "A late rejection lowers a follower's next index below its match index. The leader sends entries again that the follower has, and its state is inconsistent.",
    file: 'src/raft/state/progress.ts',
    find: 'return prevLogIndex <= this.#matchIndex || prevLogIndex >= this.#nextIndex;',
    replace: 'return prevLogIndex >= this.#nextIndex;',
    also: [
      {
        file: 'src/raft/state/progress.ts',
        find: 'this.#nextIndex = Math.max(nextIndex, this.#matchIndex + 1);',
        replace: 'this.#nextIndex = nextIndex;',
      },
    ],
    detector: { test: 'test/unit/raft/compaction.test.ts' },
  },
  {
    name: 'raft-truncate-on-overlap',
    effect:
      'A late append removes matching entries and everything after them, instead of only conflicting ones. A node loses its copy of acknowledged writes.',
    file: 'src/raft/state/store-entries.ts',
    find: 'if (term === entry.term) continue;',
    replace: '',
    detector: { test: 'test/property/raft/raft.property.test.ts' },
  },
  {
    name: 'raft-two-step-vote-write',
    effect:
      'The vote is written first, and its term only with the next write. After a crash in between, the node votes again in the same term.',
    file: 'src/raft/output.ts',
    find: 'const hardState = hasChanged ? { term: core.currentTerm, votedFor: core.votedFor } : lastHardState;',
    replace: `const term = lastHardState.votedFor === core.votedFor ? core.currentTerm : lastHardState.term;
  const hardState = hasChanged ? { term, votedFor: core.votedFor } : lastHardState;`,
    detector: { test: 'test/unit/raft/compaction.test.ts' },
  },
  {
    name: 'raft-vote-before-fsync',
    effect:
      'A vote is sent before it is durable. After a power cut the node votes again, and one term has two leaders.',
    file: 'src/raft/elections/election.ts',
    find: 'return role.voteOwedTo !== null && isVoteDurable(core, role.voteOwedTo);',
    replace: 'return role.voteOwedTo !== null;',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-vote-request-before-fsync',
    effect:
      'A candidate requests votes before its own vote is durable. After a crash it can lead the same term twice, and replicas apply different writes.',
    file: 'src/raft/elections/election.ts',
    find: 'return !role.hasSentRequests && isVoteDurable(core, core.id);',
    replace: 'return !role.hasSentRequests;',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-vote-without-log-check',
    effect:
      'A node votes for the first candidate, however old its log is (Raft §5.4.1). A new leader lacks acknowledged writes and removes them from all nodes.',
    file: 'src/raft/elections/election.ts',
    find: 'if (log.isCandidateUpToDate(theirs)) return null;',
    replace: 'if (log.last.index >= 0) return null;',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-window-never-freed',
    effect:
      'After a rejection or a new link, lost appends still count as in flight. The window stays full, and a follower that was disconnected receives nothing more.',
    file: 'src/raft/state/progress.ts',
    find: 'this.#window = new InflightWindow(this.#limits.windowMessages, this.#limits.windowBytes);',
    replace: '',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'raft-write-ack-covers-newcomers',
    effect:
      'An acknowledgement of the disk counts for the whole current log instead of for the entries of that write. Later entries count as durable before they are.',
    file: 'src/raft/raft.ts',
    find: 'core.writes.acknowledge(through);',
    replace: 'core.writes.acknowledge(through, core.log.lastIndex);',
    also: [
      {
        file: 'src/raft/log/write-queue.ts',
        find: 'acknowledge(through: WriteSeq): void {',
        replace: 'acknowledge(through: WriteSeq, lastIndex: LogIndex): void {',
      },
      {
        file: 'src/raft/log/write-queue.ts',
        find: 'this.#durable = { term, votedFor, index: newest.lastIndex };',
        replace: 'this.#durable = { term, votedFor, index: lastIndex };',
      },
    ],
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'raft-response-term-ignored',
    effect: 'A leader ignores the higher term of a response. The node with that term never rejoins.',
    file: 'src/raft/dispatch.ts',
    find: 'if (message.term > core.currentTerm) {',
    replace: `if (message.term > core.currentTerm) {
    if (['voteResponse', 'appendResponse', 'pullResponse'].includes(message.type)) return;`,
    detector: { test: 'test/unit/raft/pre-vote.test.ts' },
  },
  {
    name: 'raft-stale-term-accepted',
    effect: 'Messages of older terms are processed. Old votes count, and a deposed leader replaces entries.',
    file: 'src/raft/dispatch.ts',
    find: 'if (message.term < core.currentTerm) return rejectStaleTerm(core, message, now);',
    replace: '',
    detector: { test: 'test/unit/raft/unexpected-messages.test.ts' },
  },
  {
    name: 'raft-second-vote',
    effect: 'A node tries to vote for a second candidate in one term.',
    file: 'src/raft/elections/election.ts',
    find: "return votedFor === candidate ? null : 'already voted for another candidate';",
    replace: 'return null;',
    detector: { test: 'test/unit/raft/election.test.ts' },
  },
  {
    name: 'raft-vote-lost-on-restart',
    effect: 'A restarted node forgets its vote, and votes again in the same term.',
    file: 'src/raft/raft.ts',
    find: 'votedFor: hardState.votedFor,',
    replace: 'votedFor: null,',
    detector: { test: 'test/unit/raft/restart.test.ts' },
  },
  {
    name: 'raft-longer-log-wins',
    effect:
      'Voters compare only the lengths of logs. A leader with a long, outdated log removes acknowledged writes.',
    file: 'src/raft/log/log.ts',
    find: 'if (other.term !== this.lastTerm) return other.term > this.lastTerm;',
    replace: '',
    detector: { test: 'test/unit/raft/log.test.ts' },
  },
  {
    name: 'raft-half-elects',
    effect: 'Half of the votes win an election, so one term can have two leaders.',
    file: 'src/raft/members/quorum.ts',
    find: 'granted >= majoritySize(ids.length)',
    replace: 'granted >= ids.length / 2',
    detector: { test: 'test/unit/raft/quorum.test.ts' },
  },
  {
    name: 'raft-prev-log-term-ignored',
    effect: 'A follower checks only prevLogIndex. It keeps conflicting entries, and applies them.',
    file: 'src/raft/replication/follower.ts',
    find: 'core.log.termAt(index) === term;',
    replace: 'core.log.termAt(index) !== null;',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-conflict-kept',
    effect: "A follower keeps an entry that conflicts with the leader's, and applies it.",
    file: 'src/raft/state/store-entries.ts',
    find: 'if (term === entry.term) continue;',
    replace: 'if (term !== null) continue;',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-apply-before-commit',
    effect: 'Entries are applied before they are committed. Clients see writes that are then lost.',
    file: 'src/raft/replication/apply.ts',
    find: 'return Math.min(core.commitIndex, core.writes.durable.index);',
    replace: 'return core.writes.durable.index;',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-joint-election-by-new-voters',
    effect:
      'During joint consensus the new voters elect a leader alone, while the old voters can elect another.',
    file: 'src/raft/elections/election.ts',
    find: 'tallyVotes(core.log.membership, role.votes)',
    replace: 'tallyVotes({ ...core.log.membership, outgoing: [] }, role.votes)',
    detector: { test: 'test/unit/raft/joint-quorum.test.ts' },
  },
  {
    name: 'raft-concurrent-membership-changes',
    effect:
      'A membership change starts before the previous one is committed, and drops the old voters from the quorum.',
    file: 'src/raft/members/reconfigure.ts',
    find: 'Math.max(role.noopIndex, log.membershipIndex)',
    replace: 'role.noopIndex',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-reconfigure-before-noop',
    effect:
      'A new leader changes members before its no-op commits. It can skip the final step of an inherited change.',
    file: 'src/raft/members/reconfigure.ts',
    find: 'Math.max(role.noopIndex, log.membershipIndex)',
    replace: 'log.membershipIndex',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-joint-left-before-commit',
    effect:
      'The leader leaves the joint membership before it is committed. Old and new voters can then decide independently.',
    file: 'src/raft/members/reconfigure.ts',
    find: 'if (core.commitIndex < membershipIndex) return;',
    replace: '',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-membership-rollback-one-level',
    effect: 'A truncation undoes only one membership change, although it removes several.',
    file: 'src/raft/log/membership-history.ts',
    find: 'while (this.#stack.length > 1 &&',
    replace: 'if (this.#stack.length > 1 &&',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-removed-leader-counts-itself',
    effect:
      'A leader that removes itself counts as a new voter. It acknowledges writes that a majority of the new voters lacks.',
    file: 'src/raft/replication/leader.ts',
    find: 'const index = highestQuorumValue(core.log.membership,',
    replace:
      'const voters = [...new Set([core.id, ...core.log.membership.voters])]; const index = highestQuorumValue({ ...core.log.membership, voters },',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-snapshot-with-uncommitted-membership',
    effect:
      'A snapshot stores the newest membership, which may never commit. A node that starts from it counts the wrong voters.',
    file: 'src/raft/raft.ts',
    find: 'return this.#core.log.membershipAt(index);',
    replace: 'return this.#core.log.membershipAt(this.#core.log.lastIndex);',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-joint-read-by-new-voters',
    effect:
      'During joint consensus only the new voters confirm a read. A leader that the old voters have replaced returns old values.',
    file: 'src/raft/replication/leader.ts',
    find: 'const confirmed = highestQuorumValue(core.log.membership,',
    replace: 'const confirmed = highestQuorumValue({ ...core.log.membership, outgoing: [] },',
    detector: { test: 'test/unit/raft/joint-quorum.test.ts' },
  },
  {
    name: 'raft-read-batch-keeps-first-index',
    effect:
      'A read gets the index of an earlier read in its batch, and misses a write that committed in between.',
    file: 'src/raft/state/read-barriers.ts',
    find: 'newest.index = Math.max(newest.index, index);',
    replace: '',
    detector: { test: 'test/unit/raft/read-index.test.ts' },
  },
  {
    name: 'raft-read-confirmed-across-terms',
    effect:
      'The response to an append of an earlier term confirms a current read, which can return old values.',
    file: 'src/raft/dispatch.ts',
    find: 'readSeq: 0,',
    replace: 'readSeq: message.readSeq,',
    detector: { test: 'test/unit/raft/read-index.test.ts' },
  },
  {
    name: 'raft-proposals-during-transfer',
    effect: 'A leader accepts proposals during a transfer, so the target may never catch up.',
    file: 'src/raft/replication/leader.ts',
    find: "if (core.transfer !== null) return rejectProposal(core, ref, 'transferring', core.transfer.to);",
    replace: '',
    detector: { test: 'test/unit/raft/leadership-transfer.test.ts' },
  },
  {
    name: 'raft-transfer-before-catch-up',
    effect: 'The leader sends timeoutNow to a target that lacks entries, which delays the transfer.',
    file: 'src/raft/elections/wake-deadlines.ts',
    find: 'leader.peers.get(transfer.to)?.matchIndex === log.lastIndex',
    replace: 'leader.peers.has(transfer.to)',
    detector: { test: 'test/unit/raft/leadership-transfer.test.ts' },
  },
  {
    name: 'raft-transfer-never-ends',
    effect: 'A transfer to an unreachable node blocks writes forever.',
    file: 'src/raft/elections/leadership-transfer.ts',
    find: 'else if (now >= transfer.deadline) endTransfer(core, false);',
    replace: '',
    detector: { test: 'test/unit/raft/leadership-transfer.test.ts' },
  },
  {
    name: 'raft-transfer-vote-without-log-check',
    effect:
      'The vote request of a leadership transfer skips the log check. If it arrives after the transfer has timed out, it elects a leader that lacks a committed write.',
    file: 'src/raft/elections/election.ts',
    find: 'reasonVoteIsUnavailable(core, peer) ?? reasonCandidateLogIsStale(core, message.lastLog)',
    replace:
      "reasonVoteIsUnavailable(core, peer) ?? (message.reason === 'transfer' ? null : reasonCandidateLogIsStale(core, message.lastLog))",
    detector: { test: 'test/unit/raft/leadership-transfer.test.ts' },
  },
  {
    name: 'raft-transfer-second-vote',
    effect:
      'The vote request of a leadership transfer overrides an earlier vote. The targets of two transfers can both lead one term.',
    file: 'src/raft/elections/election.ts',
    find: "if (message.reason === 'transfer') core.transferTerm = term;",
    replace:
      "if (message.reason === 'transfer') Object.assign(core, { transferTerm: term, votedFor: null });",
    detector: { test: 'test/unit/raft/leadership-transfer.test.ts' },
  },
  {
    name: 'raft-vote-durable-in-older-term',
    effect:
      'A vote counts as durable because the node voted for the same candidate in an older term. After a crash the node can vote again, and the term has two leaders.',
    file: 'src/raft/elections/election.ts',
    find: 'return durable.term === core.currentTerm && durable.votedFor === candidate;',
    replace: 'return durable.votedFor === candidate;',
    detector: { test: 'test/unit/raft/term-change.test.ts' },
  },
  {
    name: 'raft-accepted-kept-across-terms',
    effect:
      'A follower keeps the index that the previous leader matched. It acknowledges and applies entries that the new leader does not have.',
    file: 'src/raft/elections/role-transitions.ts',
    find: 'const follower = newFollower(now);',
    replace:
      "const follower = { ...newFollower(now), accepted: core.role.kind === 'follower' ? core.role.accepted : 0 };",
    detector: { test: 'test/unit/raft/term-change.test.ts' },
  },
  {
    name: 'raft-read-barrier-kept-across-terms',
    effect:
      'A follower echoes a read barrier of the previous leader. A delayed response confirms a later read of the new leader, which may be stale.',
    file: 'src/raft/elections/role-transitions.ts',
    find: 'const follower = newFollower(now);',
    replace:
      "const follower = { ...newFollower(now), readSeq: core.role.kind === 'follower' ? core.role.readSeq : 0 };",
    detector: { test: 'test/unit/raft/term-change.test.ts' },
  },
  {
    name: 'raft-stale-term-ack-counted',
    effect:
      'A leader counts an acknowledgement of an earlier term, which was for other entries. A write without a majority is acknowledged.',
    file: 'src/raft/dispatch.ts',
    find: 'if (message.term < core.currentTerm) return',
    replace: "if (message.term < core.currentTerm && message.type !== 'appendResponse') return",
    detector: { test: 'test/unit/raft/term-change.test.ts' },
  },
  {
    name: 'raft-deposed-leader-serves-reads',
    effect: 'A leader that steps down serves its unconfirmed reads. They miss the writes of the new leader.',
    file: 'src/raft/elections/role-transitions.ts',
    find: "{ type: 'unreadable', ref, leader: core.leader }",
    replace: "{ type: 'readable', ref, index: core.commitIndex }",
    detector: { test: 'test/unit/raft/term-change.test.ts' },
  },
  {
    name: 'raft-pull-fetch-without-fence',
    effect:
      'A voter sends entries from disk although its log was replaced during the read. The receiver appends them after an entry of another log.',
    file: 'src/raft/elections/serve-pull.ts',
    find: 'if (isInLog(prevLog) && entries.every(isInLog))',
    replace: '',
    detector: { test: 'test/unit/raft/constrained-election.test.ts' },
  },
  {
    name: 'raft-rejection-hint-ignored',
    effect: 'The leader ignores the hint of a rejection. Log repair takes one round trip per entry.',
    file: 'src/raft/replication/leader.ts',
    find: 'core.log.lastWithTermAtMost(maxIndex, rejection.hint.term)',
    replace: 'core.log.lastWithTermAtMost(rejection.prevLogIndex - 1, core.currentTerm)',
    detector: { test: 'test/unit/raft/log-repair.test.ts' },
  },
  {
    name: 'raft-vote-request-deposes',
    effect: 'A vote request of a removed or isolated node deposes a healthy leader.',
    file: 'src/raft/dispatch.ts',
    find: "|| (message.type === 'vote' && message.reason === 'election')",
    replace: '',
    detector: { test: 'test/unit/raft/unexpected-messages.test.ts' },
  },
  {
    name: 'raft-outgoing-voter-never-campaigns',
    effect:
      'A voter whose removal is not committed never campaigns. If it has the newest log, no leader is elected.',
    file: 'src/raft/elections/election.ts',
    find: '|| isVoter(log.membershipAt(commitIndex).membership, id)',
    replace: '',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-removed-leader-stays',
    effect: 'A removed leader keeps leading.',
    file: 'src/raft/members/reconfigure.ts',
    find: '!membership.voters.includes(id)',
    replace: 'false',
    detector: { test: 'test/unit/raft/membership.test.ts' },
  },
  {
    name: 'raft-read-never-hedged',
    effect: 'The leader does not ask the other followers when the confirmation of a read is late.',
    file: 'src/raft/replication/replication.ts',
    find: 'if (now >= readIndexBroadcastDeadline(core, leader, now)) return true;',
    replace: '',
    detector: { test: 'test/unit/raft/read-index.test.ts' },
  },
  {
    name: 'raft-pull-without-log-check',
    effect:
      'A node appends pulled entries to a log that differs before them. Replicas apply different writes.',
    file: 'src/raft/elections/catch-up.ts',
    find: 'core.log.termAt(prevLog.index) !== prevLog.term',
    replace: 'core.log.termAt(prevLog.index) === null',
    detector: { test: 'test/unit/raft/constrained-election.test.ts' },
  },
  {
    name: 'raft-pull-mixes-logs',
    effect:
      "A node combines entries that it pulled before and after the voter's log changed. Replicas apply different writes.",
    file: 'src/raft/elections/catch-up.ts',
    find: 'isSamePosition(prevLog, catchUp.after) ? [...catchUp.pulled, ...entries] : entries',
    replace: '[...catchUp.pulled, ...entries]',
    detector: { test: 'test/unit/raft/constrained-election.test.ts' },
  },
  {
    name: 'raft-pull-regresses-log',
    effect: 'A node replaces acknowledged entries with older pulled ones.',
    file: 'src/raft/elections/catch-up.ts',
    find: 'if (core.log.isAtLeastAsNewAs(last)) return bufferAndPullMore(core, { ...catchUp, after: last, pulled });',
    replace: '',
    detector: { test: 'test/unit/raft/constrained-election.test.ts' },
  },
  {
    name: 'raft-pull-truncates-in-same-term',
    effect: 'A pull removes entries without a new term, so the leader still counts their acknowledgement.',
    file: 'src/raft/elections/catch-up.ts',
    find: 'core.currentTerm + 1',
    replace: 'core.currentTerm',
    detector: { test: 'test/unit/raft/constrained-election.test.ts' },
  },
  {
    name: 'raft-stalled-leader-stays',
    effect: 'A leader that cannot commit keeps leading, and blocks all writes.',
    file: 'src/raft/elections/wake-deadlines.ts',
    find: 'if (leader.peers.size === 0) return Infinity;',
    replace: 'if (leader.peers.size >= 0) return Infinity;',
    detector: { test: 'test/unit/raft/gray-leader.test.ts' },
  },
  {
    name: 'raft-health-slow-leader-stays',
    effect: 'A leader with a throttled disk keeps leading.',
    file: 'src/raft/elections/leadership-transfer.ts',
    find: 'if (core.diskLatency.remainsDegraded) transferToFasterNode(core, leader, now);',
    replace: '',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-health-one-write-degrades',
    effect: 'Short stalls add up, and leadership flaps.',
    file: 'src/raft/state/disk-latency.ts',
    find: '- rate * elapsedMs',
    replace: '',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-health-stalls-forgotten',
    effect: 'A leader whose disk stalls for most of the time keeps leading.',
    file: 'src/raft/state/disk-latency.ts',
    find: 'Math.max(0, this.#evidenceMs - rate * elapsedMs)',
    replace: '0',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-needed-leader-steps-down',
    effect: 'A slow leader steps down although no quorum exists without it.',
    file: 'src/raft/elections/wake-deadlines.ts',
    find: 'quorumWriteLatencyMs(core, leader, now, Infinity)',
    replace: 'quorumWriteLatencyMs(core, leader, now, 0)',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-late-vote-ignored',
    effect: 'No leader is elected while the quorum needs a slow disk.',
    file: 'src/raft/elections/role-transitions.ts',
    find: "if (core.role.kind === 'candidate') core.overdueCandidacy = core.role;",
    replace: '',
    detector: { test: 'test/unit/raft/disk-latency.test.ts' },
  },
  {
    name: 'raft-pre-vote-interrupts-vote-write',
    effect: 'Each new term discards the vote that a slow disk is writing.',
    file: 'src/raft/elections/election.ts',
    find: 'voteRejectionReason(core, peer, now) ?? reasonToAwaitVoteWrite(core)',
    replace: 'voteRejectionReason(core, peer, now)',
    detector: { test: 'test/unit/raft/disk-latency.test.ts' },
  },
  {
    name: 'raft-candidacy-outlives-term',
    effect: 'Votes of different terms are added up.',
    file: 'src/raft/elections/role-transitions.ts',
    find: 'core.votedFor = null;\n    core.overdueCandidacy = null;',
    replace: 'core.votedFor = null;',
    detector: { test: 'test/unit/raft/disk-latency.test.ts' },
  },
  {
    name: 'raft-candidacy-outlives-leadership',
    effect: 'A duplicated vote makes a former leader lead its term again.',
    file: 'src/raft/elections/role-transitions.ts',
    find: 'core.overdueCandidacy = null;\n  core.leaderlessRounds = 0;',
    replace: 'core.leaderlessRounds = 0;',
    detector: { test: 'test/unit/raft/disk-latency.test.ts' },
  },
  {
    name: 'raft-health-pause-degrades',
    effect: 'Each busy leader transfers leadership to the next.',
    file: 'src/raft/state/disk-latency.ts',
    find: 'this.#pausedMs += pausedMs;',
    replace: '',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-health-no-probe',
    effect: 'A repaired disk stays degraded until clients write.',
    file: 'src/raft/state/disk-latency.ts',
    find: '(this.#isDegraded || this.#wasLastWriteSlow) &&',
    replace: 'false &&',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-health-target-unready',
    effect: 'A replaying node becomes the leader, and writes stop.',
    file: 'src/raft/elections/leadership-transfer.ts',
    find: 'readiness(b) - readiness(a) ||',
    replace: '',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-health-campaign-unready',
    effect: 'A replaying node wins although a ready one could.',
    file: 'src/raft/elections/campaign-timer.ts',
    find: 'return campaign.at + maxTimeoutMs;',
    replace: 'return campaign.at;',
    detector: { test: 'test/unit/raft/health.test.ts' },
  },
  {
    name: 'raft-slow-quorum-never-elects',
    effect:
      'With one follower down and a slow disk on the leader, the cluster holds elections instead of serving.',
    file: 'src/raft/elections/wake-deadlines.ts',
    find: 'quorumWriteLatencyMs(core, leader, now, Infinity)',
    replace: 'quorumWriteLatencyMs(core, leader, now, 0)',
    also: [
      {
        file: 'src/raft/elections/role-transitions.ts',
        find: "if (core.role.kind === 'candidate') core.overdueCandidacy = core.role;",
        replace: '',
      },
      {
        file: 'src/raft/elections/election.ts',
        find: 'voteRejectionReason(core, peer, now) ?? reasonToAwaitVoteWrite(core)',
        replace: 'voteRejectionReason(core, peer, now)',
      },
      {
        file: 'src/raft/raft.ts',
        find: "hasVoteRoundFailed(core) ? 'retry' : 'first'",
        replace: "hasVoteRoundFailed(core) ? 'first' : 'first'",
      },
    ],
    detector: {
      simulator: { kinds: ['impaired-nodes'] },
      invariant: 'slow disks cause few elections',
      firstSeed: 33,
    },
  },
];
