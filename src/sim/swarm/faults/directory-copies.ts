/**
 * Saves copies of data directories, as a machine backup would, so that a fault can restore them later. A node cannot
 * detect such a rollback by itself, but its peers can. Each peer remembers how many disk writes the node has made, and
 * notices if that count goes down (server/cluster/write-counts.ts). So the simulator restores a copy only after every
 * peer has stored a higher count than the one in the copy.
 */
import type { MemberId } from '../../../raft/contract/types.ts';
import { decodeIdentity, IDENTITY_FILE } from '../../../storage/directory/identity.ts';
import { stateOf } from '../../../storage/log/log-records.ts';
import { decodeRemembered, REMEMBERED_FILE } from '../../../storage/directory/remembered-writes.ts';
import { memberId } from '../../../wire/names/member-id.ts';
import type { DiskImage } from '../../disk/index.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export class DirectoryCopies {
  readonly #nodes: readonly SimulatedNode[];
  readonly #copies = new Map<SimulatedNode, DiskImage>();

  constructor(nodes: readonly SimulatedNode[]) {
    this.#nodes = nodes;
  }

  take(): void {
    for (const node of this.#nodes) this.#copies.set(node, node.disk.snapshot());
  }

  /**
   * Returns the saved copy of the node's directory. Returns null if there is no copy, or if some peer would be unable
   * to detect a rollback to the copy.
   */
  of(node: SimulatedNode): DiskImage | null {
    const copy = this.#copies.get(node);
    if (copy === undefined || !hasIdentity(copy)) return null;
    const writes = writesOf(copy);
    const member = memberIn(copy);
    const others = this.#nodes.filter((other) => other !== node);
    const canTell = writes !== null && others.every((other) => rememberedBy(other, member) > writes);
    return canTell ? copy : null;
  }
}

/** Returns the node's count of disk writes as stored in the disk image; null if that record is missing or damaged. */
function writesOf({ records }: DiskImage): number | null {
  const last = records.at(records.size - 1);
  const state = last === undefined ? null : stateOf(last);
  return state?.kind === 'sound' ? state.state.writes : null;
}

/** Whether the disk image has a readable identity file. Without that file, the image belongs to no member. */
function hasIdentity(image: DiskImage): boolean {
  try {
    memberIn(image);
    return true;
  } catch {
    return false;
  }
}

export function memberIn({ files }: DiskImage): MemberId {
  const { nodeId, incarnation } = decodeIdentity(files.get(IDENTITY_FILE) ?? new Uint8Array(0), 'a copy');
  return memberId(nodeId, incarnation);
}

function rememberedBy(other: SimulatedNode, member: MemberId): number {
  const file = other.disk.snapshot().files.get(REMEMBERED_FILE);
  return file === undefined ? 0 : (decodeRemembered(file)[member] ?? 0);
}
