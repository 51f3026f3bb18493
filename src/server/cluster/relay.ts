/**
 * Fetches the reports of another node for a client that reaches only this one: the routes with the parameter
 * `node`. A request travels over an open peer connection, in the client's name, and is never passed on again.
 * Unlike `LeaderRequests` it needs neither a leader nor a runtime, because reports matter most when those are
 * missing.
 *
 * An HTTP proxy between the client ports would let a client make a node dial an address.
 */

import type { Principal, SenderIdentity } from '../../kv/contract/principal.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import {
  type AdminResult,
  MAX_RELAYED_BYTES,
  type PeerMessage,
  type PeerMessageOf,
  type RouteCall,
} from '../../wire/messages/peer-protocol.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { HostClock } from '../host/node-host.ts';
import { errorToFailure, failureToError } from './members/leader-requests.ts';

/**
 * The most pending requests to one peer. Their responses add at most 4 MiB to a connection that Raft needs.
 */
const MAX_OPEN_REQUESTS = 16;
const TIMEOUT_MS = 2_000;

export interface RelayDeps {
  readonly clock: Pick<HostClock, 'schedule'>;
  /** Checks the route and the sender's right, and resolves with the JSON of this node's response. */
  readonly report: (call: RouteCall, sender: SenderIdentity) => Promise<string>;
  readonly linked: ReadonlyMap<MemberId, unknown>;
  send(peer: MemberId, message: PeerMessage): void;
  newRequestId(): string;
}

interface OpenRequest {
  readonly peer: MemberId;
  readonly principal: Principal;
  readonly result: PromiseWithResolvers<AdminResult>;
}

export class Relay {
  readonly #node: RelayDeps;
  /**
   * By their ids. A request stays after its timeout, so that responses cannot pile up on a slow connection.
   */
  readonly #open = new Map<string, OpenRequest>();

  constructor(node: RelayDeps) {
    this.#node = node;
  }

  /**
   * Resolves with the JSON of the response of the node `name`. Rejects with its error, UNAVAILABLE or
   * OVERLOADED.
   */
  async callRoute(
    name: string,
    call: RouteCall,
    { principal, credential = '' }: SenderIdentity,
  ): Promise<string> {
    const peer = this.#node.linked.keys().find((id) => nodeNameOf(id) === name);
    if (peer === undefined) throw noReportError(name, 'no node with that name is connected');
    const open = [...this.#open.values()].filter((each) => each.peer === peer);
    // One principal gets no more than are still free.
    if (open.filter((each) => each.principal === principal).length >= MAX_OPEN_REQUESTS - open.length) {
      throw new QuorateError('OVERLOADED', `${open.length} requests to ${name} are pending; try again later`);
    }
    const request = this.#node.newRequestId();
    const result = Promise.withResolvers<AdminResult>();
    this.#open.set(request, { peer, principal, result });
    const cancel = this.#node.clock.schedule(TIMEOUT_MS, () =>
      result.resolve(errorToFailure(noReportError(name, `no response within ${TIMEOUT_MS} ms`))),
    );
    const task = { type: 'report', call } as const;
    this.#node.send(peer, {
      type: 'adminRequest',
      request,
      task,
      principal,
      credential,
      timeoutMs: TIMEOUT_MS,
    });
    const response = await result.promise;
    cancel();
    if (response.type === 'failed') throw failureToError(response);
    if (response.type === 'report') return response.json;
    throw new QuorateError('INTERNAL', `unexpected response to ${call.name}: ${response.type}`);
  }

  onRequest(
    peer: MemberId,
    { request, principal, credential }: PeerMessageOf<'adminRequest'>,
    call: RouteCall,
  ): void {
    const respond = (result: AdminResult): void =>
      this.#node.send(peer, { type: 'adminResponse', request, result });
    this.#report(call, { principal, credential }).then(respond, (error: unknown) =>
      respond(errorToFailure(error)),
    );
  }

  onResponse(peer: MemberId, { request, result }: PeerMessageOf<'adminResponse'>): void {
    if (this.#open.get(request)?.peer === peer) this.#end(request, result);
  }

  linkDown(peer: MemberId): void {
    for (const [request, open] of this.#open) {
      if (open.peer === peer) {
        this.#end(request, errorToFailure(noReportError(nodeNameOf(peer), 'connection closed')));
      }
    }
  }

  close(): void {
    for (const { peer } of this.#open.values()) this.linkDown(peer);
  }

  async #report(call: RouteCall, sender: SenderIdentity): Promise<AdminResult> {
    const json = await this.#node.report(call, sender);
    if (Buffer.byteLength(json) <= MAX_RELAYED_BYTES) return { type: 'report', json };
    throw new QuorateError(
      'RESULT_TOO_LARGE',
      'the response is too large to relay; query that node directly',
    );
  }

  #end(request: string, result: AdminResult): void {
    this.#open.get(request)?.result.resolve(result);
    this.#open.delete(request);
  }
}

function noReportError(name: string, reason: string): QuorateError {
  return new QuorateError('UNAVAILABLE', `no report from "${name}": ${reason}; query that node directly`);
}
