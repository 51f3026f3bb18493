import type { MemberId, Membership, Message } from '../../../src/raft/index.ts';
import { isBytes } from '../../../src/wire/bytes/is-bytes.ts';
import { ExploredNode, entryLabel } from './explored-node.ts';
import { checkDurableBeforeSend } from './invariants.ts';
import {
  EMPTY_DISK,
  type ExploredDisk,
  type ExploredNodeEvent,
  type NodeState,
  type NodeTransition,
} from './states.ts';

/**
 * A lazily filled transition table for a single node: (node state, event) → effect. A Raft core cannot be
 * cloned, but it is deterministic. To compute a missing transition, this class replays the node's earlier
 * events on a fresh core and then applies the new event. The result is reused for every cluster state that
 * contains the same node state.
 */
export class TransitionTable {
  readonly #membership: Membership;
  readonly #states: NodeState[] = [];
  readonly #byFingerprint = new Map<string, NodeState>();
  readonly #messages: Message[] = [];
  readonly #messageNumbers = new Map<string, number>();
  replays = 0;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  get nodeStateCount(): number {
    return this.#states.length;
  }

  get messageCount(): number {
    return this.#messages.length;
  }

  initialNodeState(id: MemberId): NodeState {
    return this.#internNodeState(new ExploredNode(id, this.#membership, EMPTY_DISK), EMPTY_DISK, []);
  }

  message(number: number): Message {
    const message = this.#messages[number];
    if (message === undefined) throw new Error(`no message ${number}`);
    return message;
  }

  messageText(number: number): string {
    return JSON.stringify(this.message(number), bytesReplacer);
  }

  state(number: number): NodeState {
    const state = this.#states[number];
    if (state === undefined) throw new Error(`no node state ${number}`);
    return state;
  }

  /**
   * Returns the effect of the event `what` on a node state. The result is cached under `key`.
   * @throws if the Raft core throws or an invariant is violated. The exploration reports the error as its
   *   finding.
   */
  transition(state: NodeState, key: number, what: ExploredNodeEvent): NodeTransition {
    const known = state.next.get(key);
    if (known !== undefined) return known;
    const transition = this.computeTransition(state, what);
    state.next.set(key, transition);
    return transition;
  }

  /** Like `transition`, but does not cache the result. */
  computeTransition(state: NodeState, what: ExploredNodeEvent): NodeTransition {
    this.replays += 1;
    const node = new ExploredNode(state.id, this.#membership, state.origin);
    for (const earlier of state.history) node.handleEvent(earlier);
    node.takeOutput();
    node.handleEvent(what);
    const { sent, elected, confirmedReads } = node.takeOutput();
    for (const message of sent) checkDurableBeforeSend(message, node.disk);
    const [origin, history] =
      what.type === 'crash' ? [node.disk, []] : [state.origin, [...state.history, what]];
    const numbers = sent.map((message) => this.#internMessage(message));
    return {
      to: this.#internNodeState(node, origin, history),
      sent: [...new Set(numbers)],
      elected,
      confirmedReads,
    };
  }

  #internNodeState(
    node: ExploredNode,
    origin: ExploredDisk,
    history: readonly ExploredNodeEvent[],
  ): NodeState {
    const fingerprint = node.fingerprint();
    const known = this.#byFingerprint.get(fingerprint);
    if (known !== undefined) return known;
    const { status } = node;
    const state: NodeState = {
      number: this.#states.length,
      id: node.id,
      fingerprint,
      term: status.term,
      leads: status.role === 'leader',
      isTransferring: status.transferTarget !== null,
      openWrites: node.pendingWriteCount,
      commitIndex: status.commitIndex,
      membership: status.membership,
      last: status.last,
      log: node.log.map(entryLabel),
      onDisk: node.disk.entries.map(entryLabel),
      origin,
      history,
      next: new Map(),
    };
    this.#states.push(state);
    this.#byFingerprint.set(fingerprint, state);
    return state;
  }

  #internMessage(message: Message): number {
    const text = JSON.stringify(message, bytesReplacer);
    const known = this.#messageNumbers.get(text);
    if (known !== undefined) return known;
    const number = this.#messages.length;
    this.#messages.push(message);
    this.#messageNumbers.set(text, number);
    return number;
  }
}

function bytesReplacer(_key: string, value: unknown): unknown {
  return isBytes(value) ? [...value] : value;
}
