/**
 * Rules for ordering writes and for grouping them into log entries and into batches forwarded to the leader.
 * Also defines the options of `WritePath`.
 */
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { Operation, OperationResponse } from '../../../kv/contract/operation-and-query-types.ts';
import type { Principal, PrincipalWeights } from '../../../kv/contract/principal.ts';
import type { TimedRules } from '../../../kv/contract/request.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { MemberId, Term } from '../../../raft/contract/types.ts';
import type { ErrorCode, Outcome } from '../../../wire/errors.ts';
import type { EncodedRequest } from '../../../wire/log/envelope.ts';
import { encodeEnvelope, maxEncodedRequestBytes } from '../../../wire/log/envelope.ts';
import type { ForwardResult } from '../../../wire/messages/peer-protocol.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import { isExpiry, isRenewal } from '../../../wire/operations/write-priority.ts';
import type { ConnectionId } from '../../contract/loop-types.ts';
import { groupByBytes } from '../requests/group-by-bytes.ts';
import type { WriteRequest } from '../requests/request-table.ts';
import { estimateRequestKeyCount, mayAffectManyKeys, proposalCostBytes } from './long-writes.ts';
import type { InboundBatch, Proposal } from './proposal.ts';

/**
 * Returns the principal under which the request is queued for fair scheduling. Renewals of leases and
 * sessions, and operations that a node creates itself, get null. So they never wait behind a principal's
 * other writes.
 */
export function queuePrincipalOf({ principal, operation }: EncodedRequest): Principal | null {
  return principal === 'node' || isRenewal(operation) ? null : principal;
}

/**
 * Returns the sender of a write: the client's connection, the peer that forwarded the write, or null for the
 * leader's own operations. The queue keeps each sender's writes in order, which avoids retries.
 */
export function senderOf({ origin }: Proposal): ConnectionId | MemberId | null {
  switch (origin.type) {
    case 'client':
      return origin.request.connection;
    case 'peer':
      return origin.batch.peer;
    case 'own':
      return null;
  }
}

/**
 * Whether two proposals belong to the same forwarded batch, and so must enter the log together. The leader
 * reports the log positions of a whole batch in one message. If the batch were split, the follower could
 * apply some of its writes before it learns their positions.
 */
export function areInSameBatch({ origin: one }: Proposal, { origin: other }: Proposal): boolean {
  return one.type === 'peer' && other.type === 'peer' && one.batch === other.batch;
}

/** Returns the other nodes whose clients wait for these proposals. */
export function forwardingPeersOf(proposals: readonly Proposal[]): ReadonlySet<MemberId> {
  const peers = new Set<MemberId>();
  for (const { origin } of proposals) if (origin.type === 'peer') peers.add(origin.batch.peer);
  return peers;
}

export function createInboundBatch(
  peer: MemberId,
  link: number | null,
  batch: number,
  requests: readonly EncodedRequest[],
): InboundBatch {
  const results = requests.map(() => undefined);
  return { peer, link, batch, results, missing: requests.length };
}

/**
 * Stores the result of one request of a forwarded batch. Returns all results once none is missing, or else
 * null.
 */
export function recordResult(
  inbound: InboundBatch,
  slot: number,
  result: ForwardResult,
): ForwardResult[] | null {
  invariant(inbound.results[slot] === undefined, 'a forwarded write must get only one result');
  inbound.results[slot] = result;
  inbound.missing -= 1;
  return inbound.missing > 0 ? null : inbound.results.filter((each) => each !== undefined);
}

export interface WritePathOptions {
  readonly machine: StateMachine;
  /** The most bytes of requests in one entry. A larger request has its own entry. */
  readonly maxEntryBytes: number;
  /** The most uncommitted bytes in the leader's log. Further writes wait in the fair queue. */
  readonly maxProposedBytes: number;
  readonly weights: PrincipalWeights | undefined;
  /** The heartbeat interval. A rejected write waits this long before it is proposed again. */
  readonly heartbeatMs: Millis;
  /** Returns the request as it may enter the log, or why it is rejected for lack of disk space or memory. */
  readonly checkSpace: (request: EncodedRequest) => EncodedRequest | string;
  /** Checks a write of a peer. An entry that cannot be decoded would stop every node. */
  readonly checkForwarded: (request: EncodedRequest) => { code: ErrorCode; message: string } | null;
}

/** The callbacks through which the write path responds to clients. */
export interface WriteResponses {
  respond(request: WriteRequest, term: Term, response: OperationResponse): void;
  failed(request: WriteRequest, code: ErrorCode, message: string, outcome: Outcome): void;
}

/**
 * Divides proposals into log entries with at least one request each. `maxBytes` limits an entry's size plus a
 * charge for the keys that it affects. A request that may take long to apply is always the last in its entry.
 */
export function groupIntoEntries(
  proposals: readonly Proposal[],
  maxBytes: number,
): readonly (readonly Proposal[])[] {
  return groupByBytes(
    moveExpiriesLast(proposals),
    (proposal) =>
      proposal.mayTakeLong ? proposalCostBytes(proposal) : maxEncodedRequestBytes(proposal.encoded),
    maxBytes,
    (proposal) => proposal.mayTakeLong,
  );
}

/**
 * Moves lease and session expiries behind the other proposals. An expiry may take long to apply, and delays
 * all writes after it. With this order, a write that has already waited for one expiry is applied before the
 * next.
 */
function moveExpiriesLast(proposals: readonly Proposal[]): readonly Proposal[] {
  if (!proposals.some(isExpiryProposal)) return proposals;
  return [...proposals.filter((each) => !isExpiryProposal(each)), ...proposals.filter(isExpiryProposal)];
}

function isExpiryProposal({ origin, encoded }: Proposal): boolean {
  return origin.type === 'own' && isExpiry(encoded.operation);
}

/** Encodes the data of each entry. Only the first one can report a pause. */
export function encodeProposals(
  groups: readonly (readonly Proposal[])[],
  clusterTimeMs: number,
  weights: PrincipalWeights | undefined,
  timed: TimedRules | undefined,
): Uint8Array[] {
  return groups.map((proposals, at) =>
    encodeEnvelope(
      clusterTimeMs,
      proposals.map(({ encoded }) => encoded),
      weights,
      at === 0 ? timed : timed && { ...timed, realTime: { ...timed.realTime, pausedMs: 0 } },
    ),
  );
}

/** Wraps an operation that the leader creates itself as a request without a session. */
export function toInternalRequest(operation: Operation): EncodedRequest {
  return {
    session: 0n,
    sequence: 0,
    principal: 'node',
    credential: '',
    operation: encodeOperation(operation),
  };
}

/** Limits the estimated work of a forwarded batch, because the leader cannot split it. */
const MAX_BATCH_KEYS = 1_024;

/**
 * Groups writes into batches for forwarding to the leader. Renewals, writes that may affect many keys, and
 * each principal's other writes get separate batches, because the leader may append them at different times.
 * The leader reports log positions only once a whole batch is appended. So with a mixed batch, this node
 * could apply a write before it knows that one of its own clients waits for the response.
 */
export function groupIntoForwardBatches(
  requests: readonly WriteRequest[],
  { machine, maxEntryBytes: maxBytes }: Pick<WritePathOptions, 'machine' | 'maxEntryBytes'>,
): readonly (readonly WriteRequest[])[] {
  const renewals = requests.filter(({ operation }) => isRenewal(operation));
  const others = requests.filter(({ operation }) => !isRenewal(operation));
  const bytesOf = (request: WriteRequest): number =>
    mayAffectManyKeys(request.operation)
      ? maxBytes
      : forwardedBytes(request) + (maxBytes * estimateRequestKeyCount(machine, request)) / MAX_BATCH_KEYS;
  const byPrincipal = Map.groupBy(others, ({ principal }) => principal);
  return [...byPrincipal.values(), renewals].flatMap((each) => groupByBytes(each, bytesOf, maxBytes));
}

/**
 * Returns an upper bound for the size of a forwarded write: its operation, its principal, and 40 bytes for
 * the rest.
 */
export function forwardedBytes({ principal, operation }: WriteRequest): number {
  return principal.length + operation.length + 40;
}
