/**
 * Saves copies of data directories, as a machine backup would, and follows the nodes that run on such a copy.
 *
 * A node cannot detect by itself that its directory is an older copy. A peer can, if it remembers a higher count of the
 * node's disk writes (server/cluster/write-counts.ts). It then ignores the node, which counts as one lost disk. A peer
 * that has missed those writes believes the node, and from then on the cluster can have two histories.
 */
import type { MemberId, Message, Term } from '../../../raft/index.ts';
import { votersOf } from '../../../raft/members/quorum.ts';
import { stateOf } from '../../../storage/log/log-records.ts';
import { decodeRemembered, REMEMBERED_FILE } from '../../../storage/directory/remembered-writes.ts';
import { memberId, nameOf } from '../../../wire/names/member-id.ts';
import { type DiskImage, identityIn } from '../../disk/index.ts';
import { LawBroken, type Observation } from '../../laws/model/law.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export type Copies = ReadonlyMap<SimulatedNode, DiskImage>;

export function copiesOf(nodes: readonly SimulatedNode[]): Copies {
  return new Map(nodes.map((node) => [node, node.disk.snapshot()]));
}

export class OlderCopies {
  readonly #nodes: readonly SimulatedNode[];
  /** The nodes that run on an older copy, with the member id and the count of disk writes in that copy. */
  readonly #older = new Map<string, { readonly member: MemberId; readonly writes: number }>();
  /** The highest term in which any node has led. */
  #term: Term = 0;

  constructor(nodes: readonly SimulatedNode[]) {
    this.#nodes = nodes;
  }

  /** Records that the node's directory was replaced by `copy`, which belongs to `member`. */
  putBack(node: SimulatedNode, member: MemberId, copy: DiskImage): void {
    this.#older.set(node.id, { member, writes: writesOf(copy) });
  }

  has(node: SimulatedNode): boolean {
    return this.#older.has(node.id);
  }

  /**
   * Whether the event is from a node on an older copy. The invariants of one history must skip it, because the
   * simulator has removed durable data from that node. A new member id shows that the node has discarded the copy.
   */
  isFromOne(observation: Observation): boolean {
    const { type, node } = observation;
    if (type === 'turned' && observation.status.role === 'leader')
      this.#term = Math.max(this.#term, observation.status.term);
    if (this.#older.size === 0) return false;
    const isOlder = this.#older.get(nameOf(node))?.member === node;
    if (type === 'opened' && !isOlder) this.#older.delete(nameOf(node));
    return isOlder && type !== 'ended';
  }

  /** Takes an event from a node on an older copy. Returns why it can begin a second history, or null if it cannot. */
  whyBelieved(observation: Observation): string | null {
    const { node } = observation;
    if (observation.type === 'turned') {
      const isAlone = votersOf(observation.status.membership).every((voter) => voter === node);
      return isAlone ? `the older copy of ${node} is the only voter that it knows` : null;
    }
    if (observation.type !== 'sent' || !this.#counts(observation.message)) return null;
    const { type, to } = observation.message;
    const peer = this.#nodes.find(({ member, isRunning }) => member === to && isRunning);
    const writes = this.#older.get(nameOf(node))?.writes ?? 0;
    if (peer === undefined || rememberedBy(peer, node) > writes) return null;
    return `the older copy of ${node} sends ${type} to ${to}, which has not stored its later writes`;
  }

  /** Whether the message can help to elect a leader, to commit an entry, or to keep a deposed leader in office. */
  #counts(message: Message): boolean {
    if (message.type === 'appendReply') return message.result.accepted || message.term < this.#term;
    if (message.type === 'voteReply') return message.granted;
    return message.type !== 'preVote' && message.type !== 'preVoteReply';
  }

  /** Checks at the end of a run that no member runs on an older copy. @throws LawBroken */
  areDetected(members: readonly SimulatedNode[], nowMs: number): void {
    const node = members.find((each) => this.has(each));
    if (node === undefined) return;
    const sentence = 'it runs on an older copy of its directory and has not detected it';
    throw new LawBroken('a node detects an older copy of its directory', node.member, nowMs, sentence);
  }
}

/** Returns the node's count of disk writes as stored in the disk image; 0 if that record is missing or damaged. */
export function writesOf({ records }: DiskImage): number {
  const last = records.at(records.size - 1);
  const state = last === undefined ? null : stateOf(last);
  return state?.kind === 'sound' ? state.state.writes : 0;
}

/** Returns the member to which the disk image belongs; null if it has no readable identity file. */
export function memberIn(image: DiskImage): MemberId | null {
  const identity = identityIn(image);
  return identity === null ? null : memberId(identity.nodeId, identity.incarnation);
}

function rememberedBy(other: SimulatedNode, member: MemberId): number {
  const file = other.disk.file(REMEMBERED_FILE);
  return file === undefined ? 0 : (decodeRemembered(file)[member] ?? 0);
}
