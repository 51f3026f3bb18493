/**
 * Finds members that have moved to another address. Of any two nodes, the one with the smaller name dials the
 * other. So a node that has moved cannot simply reconnect; its peers must first learn the new address:
 *
 *   n3 has moved     n1 still dials the old address. n3 notices that n1 has not connected, and sends it a join request
 *                    (join-scheduler.ts)
 *   n1 is asked      n1 now also dials the address in that request
 *   n1 reaches n3    n1 forwards the request to the leader, which appends the new address to the log
 *
 * So an address gets into the log only after another member has reached the node there.
 */
import type { MemberId } from '../../../raft/contract/types.ts';
import type { JoinRequest } from '../../../wire/messages/peer-protocol.ts';
import { parseEndpoint } from '../../../wire/names/endpoints.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { isLoopback } from '../../../wire/names/networks.ts';

interface ReportedAddress {
  readonly request: JoinRequest;
  /**
   * The member's address in the log at the time when its join request arrived. Once the log has a different
   * address, the request is ignored. Otherwise two peers that reach the member at different addresses would
   * keep overwriting each other's address in the log.
   */
  readonly replaces: string;
}

export class MovedMembers {
  readonly #reported = new Map<MemberId, ReportedAddress>();

  /**
   * Stores a member's join request. Returns true if its address differs from that of the previous request. Do
   * not call it for non-members, whose requests could fill the memory.
   */
  record(id: MemberId, request: JoinRequest, inLog: string): boolean {
    const isNew = this.#reported.get(id)?.request.address !== request.address;
    this.#reported.set(id, { request, replaces: inLog });
    return isNew;
  }

  keepOnly(members: ReadonlySet<MemberId>): void {
    for (const id of this.#reported.keys()) if (!members.has(id)) this.#reported.delete(id);
  }

  addressesOf(name: string): readonly string[] {
    return [...this.#reported].flatMap(([id, { request }]) =>
      nodeNameOf(id) === name ? request.address : [],
    );
  }

  /**
   * Returns the join requests of members that this node has reached at a new address. `reachedAt` returns the
   * address at which this node has dialed a member, or null; `inLog` returns the member's address in the log.
   */
  confirmed(
    reachedAt: (name: string) => string | null,
    inLog: (id: MemberId) => string,
  ): readonly JoinRequest[] {
    return [...this.#reported].flatMap(([id, { request, replaces }]) => {
      const { nodeId, address } = request;
      const hasMoved = address !== replaces && inLog(id) === replaces;
      return hasMoved && reachedAt(nodeId) === address ? request : [];
    });
  }
}

/**
 * Whether the other members can reach a node at this address. A loopback address works only if the whole
 * cluster is on one machine.
 */
export function isReachable(address: string, others: readonly string[]): boolean {
  return !isLoopbackAddress(address) || others.every(isLoopbackAddress);
}

function isLoopbackAddress(address: string): boolean {
  return isLoopback(parseEndpoint(address).host);
}
