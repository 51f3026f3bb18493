/**
 * Detects a fork: two histories under one cluster id. Older copies of data directories cause one if they form
 * a majority together with nodes that have missed writes. No protocol can prevent that, but the histories
 * must never mix.
 *
 * A node sends the outline of its log before its first Raft message, and again whenever the log's terms have
 * changed. So the receiver can compare the histories (fork-point.ts) before it acts on a message. Members
 * that have no link exchange outlines in join requests and their responses. After a fork is proven:
 *
 *   both nodes    ignore each other's messages, and raise the alarm
 *   one of them   stops serving for good and keeps its data, until an operator decides which history goes on
 */
import type { Millis } from '../../../base/clock.ts';
import type { LogIndex, LogOutline, MemberId, TermRun } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { ForkPoint } from '../../../storage/index.ts';
import type { JoinRequest, LogHistoryMessage, PeerMessage } from '../../../wire/messages/peer-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { CurrentRuntime } from '../../contract/active-runtime.ts';
import type { HostClock } from '../../host/node-host.ts';
import { findForkPoint, isSameTermRun, mustStopAfterFork } from './fork-point.ts';

/**
 * How long an alarm lasts after the last contact with the other history, if its node is no longer a member.
 */
const ALARM_MS: Millis = 10_000;

const UNDECIDED: PeerMessage = {
  type: 'reject',
  code: 'NO_QUORUM',
  message: 'this node cannot check for log divergence yet',
};

export interface Fork {
  /** The name of the node that has another history than this one. */
  readonly peer: string;
  /** The first log index at which the two histories differ. */
  readonly index: LogIndex;
  /** The name of the node that has stopped serving; null while neither has. */
  readonly stopped: string | null;
  /** What has happened, and the operator's choices. */
  readonly message: string;
}

export interface ForkDetectorOptions {
  /** This node's name. */
  readonly self: string;
  /** The fork because of which this node has stopped; null if it has not. */
  readonly forked: ForkPoint | null;
  readonly clock: Pick<HostClock, 'now'>;
  /** How long a node may still believe in a leader that is gone. */
  readonly staleLeaderMs: Millis;
  readonly current: CurrentRuntime;
  readonly isMember: (name: string) => boolean;
  /** Sends a message on the link to `peer`, even if that peer has another history. */
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  /** Called when this node must stop. */
  readonly stop: (forked: ForkPoint) => void;
  /** Called once for each new or changed alarm. */
  readonly alarm: (fork: Fork) => void;
}

interface PeerHistory {
  readonly name: string;
  /** The peer's latest report; null until the first. */
  received: LogHistoryMessage | null;
  /** The last run of the outline that was last sent on this link. */
  lastSentRun: TermRun | null;
  isForked: boolean;
}

interface ForkAlarm {
  readonly fork: Fork;
  /** The times of the first and the latest contact with the other history. */
  readonly since: Millis;
  readonly lastContactAt: Millis;
}

export class ForkDetector {
  readonly #options: ForkDetectorOptions;
  readonly #links = new Map<MemberId, PeerHistory>();
  readonly #alarms = new Map<string, ForkAlarm>();

  constructor(options: ForkDetectorOptions) {
    this.#options = options;
  }

  /** Null while the log is not open. */
  get #raft(): Raft | null {
    return this.#options.current.running?.raft ?? null;
  }

  /** The alarms of this node: one for each node that is known to have another history. */
  get list(): readonly Fork[] {
    const { self, forked } = this.#options;
    if (forked !== null) return [describeFork(self, { ...forked, stopped: self })];
    return [...this.#alarms.values()].map(({ fork }) => fork);
  }

  /** What this node can tell about its history now; null while its log is not open. */
  get #historyReport(): LogHistoryMessage | null {
    const { forked } = this.#options;
    if (forked !== null) return { type: 'forked', index: forked.index };
    const { outline } = this;
    return outline === null ? null : { type: 'outline', outline };
  }

  get outline(): LogOutline | null {
    return this.#raft?.outline(this.#options.clock.now()) ?? null;
  }

  /** Logs the alarm of a node that has stopped. */
  start(): void {
    for (const fork of this.list) this.#options.alarm(fork);
  }

  linkUp(peer: MemberId): void {
    this.#links.set(peer, {
      name: nodeNameOf(peer),
      received: null,
      lastSentRun: null,
      isForked: false,
    });
    this.#sendReport(peer);
  }

  linkDown(peer: MemberId): void {
    this.#links.delete(peer);
  }

  /**
   * Sends this node's outline if the peer does not have its current terms. Call it before every other
   * message.
   */
  sendOutlineIfChanged(peer: MemberId): void {
    const link = this.#links.get(peer);
    const run = this.#raft?.lastRun;
    if (link !== undefined && run !== undefined && link.lastSentRun !== run) this.#sendReport(peer);
  }

  /**
   * Takes the reports out of a peer's messages. Returns whether the peer has another history than this node.
   */
  receiveAndCheckFork(peer: MemberId, messages: readonly PeerMessage[]): boolean {
    const link = this.#links.get(peer);
    if (link === undefined) return false;
    const report = messages.findLast(isHistoryReport);
    link.received = report ?? link.received;
    if (link.received === null) return false;
    const wasForked = link.isForked;
    // This node's own log changes too, so an earlier report is compared again.
    link.isForked = this.#detectFork(link.name, link.received, report !== undefined);
    if (link.isForked && !wasForked) this.#sendReport(peer);
    if (!link.isForked && report !== undefined && this.#raft !== null) {
      this.#alarms.delete(link.name);
    }
    return link.isForked;
  }

  /**
   * Responds to a join request that concerns this node's cluster. The ordinary response tells a member to
   * adopt a membership or to give up its data, so it is given only after the histories have been compared.
   * Only the request of a `member` can stop this node.
   */
  respondToJoin(
    { nodeId, memberSince, outline }: JoinRequest,
    sender: 'member' | 'outsider',
    ordinary: () => PeerMessage,
  ): PeerMessage {
    const report = this.#historyReport;
    // An empty node no longer has the other history.
    if (memberSince === null) this.#alarms.delete(nodeId);
    if (memberSince === null) return report?.type === 'forked' ? UNDECIDED : ordinary();
    if (report === null || outline === null) return UNDECIDED;
    if (
      this.#detectFork(nodeId, { type: 'outline', outline }, sender === 'member') ||
      report.type === 'forked'
    ) {
      return report;
    }
    const response = ordinary();
    // A node that is still catching up may know of the sender's removal, but cannot see a fork beyond its own
    // log.
    const isReplaced = response.type === 'reject' && response.code === 'MEMBER_REPLACED';
    return isReplaced && report.outline.commitIndex < outline.commitIndex ? UNDECIDED : response;
  }

  /**
   * Whether this node has the same history as `other`, and has committed at least as much. Raises no alarm.
   */
  covers(other: LogOutline): boolean {
    const report = this.#historyReport;
    if (report?.type !== 'outline' || report.outline.commitIndex < other.commitIndex) return false;
    return findForkPoint(report.outline, other) === null;
  }

  /** Checks the report with which a peer has responded to this node's join request. */
  onJoinResponse(name: string, report: LogHistoryMessage): void {
    this.#detectFork(name, report, true);
  }

  /**
   * Repeats this node's report to the peers of another history, because one side may have gained or lost its
   * leader. Also clears the alarms that are over. Call it periodically.
   */
  poll(): void {
    for (const [peer, { isForked }] of this.#links) if (isForked) this.#sendReport(peer);
    const agreeing = [...this.#links.values()].flatMap((link) =>
      link.received === null || link.isForked ? [] : link.name,
    );
    const now = this.#options.clock.now();
    for (const [name, { lastContactAt }] of this.#alarms) {
      // A member that has merely been switched off still has the other history.
      const isOver = agreeing.includes(name) || !this.#options.isMember(name);
      if (isOver && now - lastContactAt > ALARM_MS) this.#alarms.delete(name);
    }
  }

  #sendReport(peer: MemberId): void {
    const link = this.#links.get(peer);
    const report = this.#historyReport;
    if (link === undefined || report === null) return;
    link.lastSentRun = this.#raft?.lastRun ?? null;
    this.#options.send(peer, report);
  }

  /**
   * Only a report that has just arrived (`isFresh`) may stop this node, because it says who has a leader now.
   */
  #detectFork(peer: string, report: LogHistoryMessage, isFresh: boolean): boolean {
    if (this.#options.forked !== null) return true;
    if (report.type === 'forked') {
      this.#raiseAlarm({ peer, index: report.index, stopped: peer });
      return true;
    }
    const raft = this.#raft;
    if (raft === null || isSameTermRun(raft.lastRun, report.outline.terms.at(-1))) return false;
    const now = this.#options.clock.now();
    const own = raft.outline(now);
    const index = findForkPoint(own, report.outline);
    if (index === null) return false;
    const isLasting = now - (this.#alarms.get(peer)?.since ?? now) > this.#options.staleLeaderMs;
    if (isFresh && mustStopAfterFork(own, report.outline, index, isLasting)) {
      this.#options.stop({ peer, index });
    } else {
      this.#raiseAlarm({ peer, index, stopped: null });
    }
    return true;
  }

  #raiseAlarm(facts: Omit<Fork, 'message'>): void {
    const fork = describeFork(this.#options.self, facts);
    const known = this.#alarms.get(fork.peer);
    const now = this.#options.clock.now();
    this.#alarms.set(fork.peer, { fork, since: known?.since ?? now, lastContactAt: now });
    if (known?.fork.message !== fork.message) this.#options.alarm(fork);
  }
}

function isHistoryReport(message: PeerMessage): message is LogHistoryMessage {
  return message.type === 'outline' || message.type === 'forked';
}

function describeFork(self: string, facts: Omit<Fork, 'message'>): Fork {
  const { peer, index, stopped } = facts;
  const what = `the history has forked at index ${index}, because a node was started from an outdated copy of its data`;
  const message =
    stopped === null
      ? `${what}. The logs of ${self} and ${peer} diverge from that index, and replication between them is suspended. ` +
        'When one group of nodes elects a leader, the other stops and logs recovery instructions'
      : `${what}. ${stopped} has stopped serving and preserves its data, which may contain acknowledged writes missing from the other nodes. ` +
        `Stop the process and back it up: quorate snapshot save ${stopped}.snapshot --data DIR. If that succeeds, either move the contents of DIR aside and ` +
        `start ${stopped}, which discards those writes and requires the others to have a quorum; or back up the others and restore that file on all nodes, which ` +
        'discards their divergent writes (docs/operate/troubleshoot.md#the-history-has-forked)';
  return { ...facts, message };
}
