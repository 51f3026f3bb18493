/**
 * Prints a human-readable trace of a simulation. Each line describes one event-loop iteration of a node, in
 * the form "inputs -> effects". In the trace, #n is a disk write, and a log position is shown as index@term.
 *
 *   [    310.0] n1 > asks n2, n3 whether they would vote for it in term 1
 *   [    312.4] n2 > hears that n1 asks it for a vote in term 1: its log (0@0) is at least as up to date as its own
 *                    (0@0) -> writes #1: term 1, vote for n1
 *   [    313.0] n2 > has #1 on disk -> grants its vote to n1 in term 1
 *               ... 24 heartbeats and responses
 *   [    900.0] n1 ! ends
 */
import type { LogIndex, MemberId, Message, RaftStatus } from '../../../src/raft/index.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import { PerNode } from '../invariants/model/per-node.ts';
import { ShadowLogs } from '../invariants/model/shadow-logs.ts';
import {
  describeApplied,
  describeDiskWrite,
  describeReceived,
  describeSent,
  describeVote,
  formatPosition,
  isHeartbeat,
} from './trace-texts.ts';

/**
 * Matches the zero padding in a member id (name#directory id), so that the trace can shorten the id to
 * `n3#2`.
 */
const LEADING_ZEROS = /#0{8,}/gu;

/** What a node has received and done since the narrator last printed a line for it. */
interface PendingLine {
  readonly causes: string[];
  readonly effects: string[];
  /**
   * The unfinished sentence about the last message sent. Receivers of identical messages are collected in
   * `to`.
   */
  lastSend: { readonly before: string; readonly after: string; readonly to: string[] } | null;
  applied: { readonly from: LogIndex; to: LogIndex } | null;
  heartbeats: number;
  roleText: string;
  committed: LogIndex;
}

export class TracePrinter {
  readonly #print: (line: string) => void;
  readonly #shadows = new ShadowLogs();
  readonly #turns = new PerNode<PendingLine>(() => ({
    causes: [],
    effects: [],
    lastSend: null,
    applied: null,
    heartbeats: 0,
    roleText: 'follows no leader in term 0',
    committed: 0,
  }));
  #heartbeats = 0;

  /** `print` is called with each line of the trace, without a line break. */
  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** Prints an event from outside the nodes, such as the beginning of a fault or a client's request. */
  printEvent(what: string, nowMs: number): void {
    this.#printLine(nowMs, `== ${what}`);
  }

  /**
   * Adds a received message to the trace. Call it before the node handles the message. Calling it is
   * optional.
   */
  onReceive(message: Message, nowMs: number): void {
    const turn = this.#turns.of(message.to);
    if (isHeartbeat(message)) turn.heartbeats += 1;
    else this.#addCause(message.to, describeReceived(message, this.#shadows.of(message.to)), nowMs);
  }

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    const turn = this.#turns.of(node);
    switch (observation.type) {
      case 'started': {
        const { hardState, last } = observation.recovered;
        const held = `term ${hardState.term}, ${describeVote(hardState.votedFor)}, log up to ${formatPosition(last)}`;
        this.#printLine(nowMs, `${node} * starts with ${held}`);
        turn.roleText = `follows no leader in term ${hardState.term}`;
        turn.committed = 0;
        break;
      }
      case 'restored':
        if (observation.last.index > 0) {
          this.#printLine(nowMs, `${node} * has a snapshot of ${formatPosition(observation.last)}`);
        }
        break;
      case 'ended':
        this.#flush(node, turn, nowMs);
        this.#printLine(nowMs, `${node} ! ends`);
        break;
      case 'persist':
        this.#addEffect(turn, describeDiskWrite(observation.write));
        break;
      case 'opened':
      case 'bootstrapped':
      case 'answered':
      case 'read':
        break;
      case 'durable':
        this.#addCause(node, `has #${observation.through} on disk`, nowMs);
        break;
      case 'sent':
        this.#addSentMessage(turn, observation.message);
        break;
      case 'applied':
        if (turn.applied === null) {
          turn.applied = { from: observation.entry.index, to: observation.entry.index };
        } else {
          turn.applied.to = observation.entry.index;
        }
        break;
      case 'turned':
        this.#recordStatus(turn, observation.status);
        this.#flush(node, turn, nowMs);
        break;
    }
    this.#shadows.observe(observation);
  }

  /** Prints all buffered output. Call this after the last event of the run. */
  end(nowMs: number): void {
    for (const [node, turn] of this.#turns.all()) this.#flush(node, turn, nowMs);
    this.#flushHeartbeats();
  }

  /**
   * Adds an input, such as a received message, to the node's pending trace line. If that line already has
   * effects, it is printed first, so that those effects do not appear to result from this input.
   */
  #addCause(node: MemberId, cause: string, nowMs: number): void {
    const turn = this.#turns.of(node);
    if (turn.effects.length > 0 || turn.lastSend !== null || turn.applied !== null) {
      this.#flush(node, turn, nowMs);
    }
    turn.causes.push(cause);
  }

  #addEffect(turn: PendingLine, effect: string): void {
    this.#flushSentMessages(turn);
    turn.effects.push(effect);
  }

  #addSentMessage(turn: PendingLine, message: Message): void {
    if (isHeartbeat(message)) {
      turn.heartbeats += 1;
      return;
    }
    const { before, after } = describeSent(message);
    if (turn.lastSend?.before === before && turn.lastSend.after === after) {
      turn.lastSend.to.push(message.to);
      return;
    }
    this.#flushSentMessages(turn);
    turn.lastSend = { before, after, to: [message.to] };
  }

  #flushSentMessages(turn: PendingLine): void {
    if (turn.lastSend === null) return;
    const { before, after, to } = turn.lastSend;
    turn.lastSend = null;
    turn.effects.push(`${before} ${to.join(', ')} ${after}`);
  }

  #recordStatus(turn: PendingLine, status: RaftStatus): void {
    const roleText = describeRole(status);
    if (roleText !== turn.roleText) this.#addEffect(turn, roleText);
    turn.roleText = roleText;
    if (status.commitIndex > turn.committed) {
      this.#addEffect(turn, `knows ${status.commitIndex} to be committed`);
    }
    turn.committed = status.commitIndex;
  }

  #flush(node: MemberId, turn: PendingLine, nowMs: number): void {
    this.#flushSentMessages(turn);
    if (turn.applied !== null) turn.effects.push(describeApplied(turn.applied.from, turn.applied.to));
    turn.applied = null;
    this.#heartbeats += turn.heartbeats;
    turn.heartbeats = 0;
    const parts = [turn.causes.join(', '), turn.effects.join(', ')].filter((part) => part !== '');
    turn.causes.length = 0;
    turn.effects.length = 0;
    if (parts.length > 0) this.#printLine(nowMs, `${node} > ${parts.join(' -> ')}`);
  }

  #printLine(nowMs: number, line: string): void {
    this.#flushHeartbeats();
    this.#print(`[${nowMs.toFixed(1).padStart(9)}] ${line.replaceAll(LEADING_ZEROS, '#')}`);
  }

  #flushHeartbeats(): void {
    if (this.#heartbeats > 0) this.#print(`            ... ${this.#heartbeats} heartbeats and responses`);
    this.#heartbeats = 0;
  }
}

function describeRole({ role, term, leader }: RaftStatus): string {
  switch (role) {
    case 'leader':
      return `leads term ${term}`;
    case 'candidate':
      return `is a candidate in term ${term}`;
    case 'preCandidate':
      return `starts a pre-vote for term ${term + 1}`;
    case 'follower':
      return `follows ${leader ?? 'no leader'} in term ${term}`;
  }
}
