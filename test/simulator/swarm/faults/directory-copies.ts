/**
 * Saves copies of data directories, as a machine backup would, and follows the nodes that run on such a copy.
 *
 * A node cannot detect by itself that its directory is an older copy. A peer can, if it remembers a higher
 * count of the node's disk writes (server/cluster/divergence/rollback-detector.ts). It then ignores the node,
 * which counts as one lost disk. A peer that has missed those writes believes the node, and from then on the
 * cluster can have two histories.
 */
import type { MemberId, Message, Term } from '../../../../src/raft/index.ts';
import { votersOf } from '../../../../src/raft/members/quorum.ts';
import {
  decodePeerWriteCounts,
  PEER_WRITE_COUNTS_FILE,
} from '../../../../src/storage/directory/peer-write-counts.ts';
import { decodeStateRecord } from '../../../../src/storage/log/log-records.ts';
import { memberId, nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { type DiskImage, readIdentity } from '../../disk/index.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export type DirectoryCopies = ReadonlyMap<SimulatedNode, DiskImage>;

export function copyDirectories(nodes: readonly SimulatedNode[]): DirectoryCopies {
  return new Map(nodes.map((node) => [node, node.disk.snapshot()]));
}

export class RolledBackNodes {
  readonly #nodes: readonly SimulatedNode[];
  /** The nodes that run on an older copy, with the member id and the count of disk writes in that copy. */
  readonly #older = new Map<string, { readonly member: MemberId; readonly writes: number }>();
  /** The highest term in which any node has led. */
  #term: Term = 0;

  constructor(nodes: readonly SimulatedNode[]) {
    this.#nodes = nodes;
  }

  /** Records that the node's directory was replaced by `copy`, which belongs to `member`. */
  recordRollback(node: SimulatedNode, member: MemberId, copy: DiskImage): void {
    this.#older.set(node.id, { member, writes: readWriteCount(copy) });
  }

  has(node: SimulatedNode): boolean {
    return this.#older.has(node.id);
  }

  /**
   * Whether the event is from a node on an older copy. The invariants of one history must skip it, because
   * the simulator has removed durable data from that node. A new member id shows that the node has discarded
   * the copy.
   */
  isFromRolledBackNode(observation: Observation): boolean {
    const { type, node } = observation;
    if (type === 'turned' && observation.status.role === 'leader') {
      this.#term = Math.max(this.#term, observation.status.term);
    }
    if (this.#older.size === 0) return false;
    const isOlder = this.#older.get(nodeNameOf(node))?.member === node;
    if (type === 'opened' && !isOlder) this.#older.delete(nodeNameOf(node));
    return isOlder && type !== 'ended';
  }

  /**
   * Takes an event from a node on an older copy. Returns why it can begin a second history, or null if it
   * cannot.
   */
  findForkRisk(observation: Observation): string | null {
    const { node } = observation;
    if (observation.type === 'turned') {
      const isAlone = votersOf(observation.status.membership).every((voter) => voter === node);
      return isAlone ? `the older copy of ${node} is the only voter that it knows` : null;
    }
    if (observation.type !== 'sent' || !this.#affectsQuorum(observation.message)) return null;
    const { type, to } = observation.message;
    const peer = this.#nodes.find(({ member, isRunning }) => member === to && isRunning);
    const writes = this.#older.get(nodeNameOf(node))?.writes ?? 0;
    if (peer === undefined || writeCountKnownTo(peer, node) > writes) return null;
    return `the older copy of ${node} sends ${type} to ${to}, which has not stored its later writes`;
  }

  /**
   * Whether the message can help to elect a leader, to commit an entry, or to keep a deposed leader in
   * office.
   */
  #affectsQuorum(message: Message): boolean {
    if (message.type === 'appendResponse') return message.result.accepted || message.term < this.#term;
    if (message.type === 'voteResponse') return message.granted;
    return message.type !== 'preVote' && message.type !== 'preVoteResponse';
  }

  /** Checks at the end of a run that no member runs on an older copy. @throws InvariantViolation */
  checkAllDetected(members: readonly SimulatedNode[], nowMs: number): void {
    const node = members.find((each) => this.has(each));
    if (node === undefined) return;
    const detail = 'it runs on an older copy of its directory and has not detected it';
    // Guarantees: SAFETY-2
    throw new InvariantViolation('a node detects an older copy of its directory', node.member, nowMs, detail);
  }
}

/**
 * Returns the node's count of disk writes as stored in the disk image; 0 if that record is missing or
 * corrupt.
 */
export function readWriteCount({ records }: DiskImage): number {
  const last = records.at(records.size - 1);
  const state = last === undefined ? null : decodeStateRecord(last);
  return state?.kind === 'valid' ? state.state.writes : 0;
}

/** Returns the member to which the disk image belongs; null if it has no readable identity file. */
export function readMemberId(image: DiskImage): MemberId | null {
  const identity = readIdentity(image);
  return identity === null ? null : memberId(identity.nodeId, identity.incarnation);
}

function writeCountKnownTo(other: SimulatedNode, member: MemberId): number {
  const file = other.disk.file(PEER_WRITE_COUNTS_FILE);
  return file === undefined ? 0 : (decodePeerWriteCounts(file)[member] ?? 0);
}
