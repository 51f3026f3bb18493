/**
 * Rules for ordering writes and for grouping them into log entries and into batches forwarded to the leader. Also
 * defines the options of `WritePath`.
 */
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import type { Operation, Reply } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { MemberId, Millis, Term } from '../../raft/contract/types.ts';
import type { EncodedRequest } from '../../wire/log/envelope.ts';
import { encodeEnvelope } from '../../wire/log/envelope.ts';
import type { ErrorCode, Outcome } from '../../wire/errors.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { ForwardResult } from '../../wire/messages/peer-protocol.ts';
import { isDeferrable, isExpiry, isRenewal } from '../../wire/operations/write-priority.ts';
import { groupByBytes } from '../contract/group-by-bytes.ts';
import type { ConnectionId } from '../contract/loop-io.ts';
import type { WriteRequest } from '../contract/requests.ts';
import { costBytes, mayTakeLong, takesLong } from './long-writes.ts';
import type { InboundBatch, Proposal } from './proposal.ts';

export function goesAhead(proposal: Proposal): boolean {
  return !canWait(proposal) && !takesLong(proposal);
}

/**
 * Returns the caller (client identity) under which the request is queued for fair scheduling. Renewals of leases and
 * sessions, and operations that a node creates itself, get null. So they never wait behind a caller's other writes.
 */
export function callerOf({ caller, operation }: EncodedRequest): Caller | null {
  return caller === 'node' || isRenewal(operation) ? null : caller;
}

/**
 * Returns the sender of a write: the client's connection, the peer that forwarded the write, or null for the leader's
 * own operations. Writes from the same sender must stay in order.
 */
export function ownerOf({ origin }: Proposal): ConnectionId | MemberId | null {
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
 * Whether two proposals belong to the same forwarded batch, and so must enter the log together. The leader reports the
 * log positions of a whole batch in one message. If the batch were split, the follower could apply some of its writes
 * before it learns their positions.
 */
export function areAnsweredTogether({ origin: one }: Proposal, { origin: other }: Proposal): boolean {
  return one.type === 'peer' && other.type === 'peer' && one.batch === other.batch;
}

/** Returns the other nodes whose clients wait for these proposals. */
export function peersOf(proposals: readonly Proposal[]): ReadonlySet<MemberId> {
  const peers = new Set<MemberId>();
  for (const { origin } of proposals) if (origin.type === 'peer') peers.add(origin.batch.peer);
  return peers;
}

export function openBatch(
  peer: MemberId,
  link: number | null,
  batch: number,
  requests: readonly (EncodedRequest | ForwardResult)[],
): InboundBatch {
  const results = requests.map(() => undefined);
  const isPatient = requests.some((request) => 'operation' in request && isDeferrable(request.operation));
  return { peer, link, batch, results, missing: requests.length, canWait: isPatient };
}

function canWait({ origin, encoded }: Proposal): boolean {
  return origin.type === 'peer' ? origin.batch.canWait : isDeferrable(encoded.operation);
}

/** Stores the result of one request of a forwarded batch. Returns all results once none is missing, or else null. */
export function resultsWith(
  inbound: InboundBatch,
  slot: number,
  result: ForwardResult,
): ForwardResult[] | null {
  inbound.results[slot] = result;
  inbound.missing -= 1;
  return inbound.missing > 0 ? null : inbound.results.filter((each) => each !== undefined);
}

export interface WritePathOptions {
  readonly machine: StateMachine;
  /** The most bytes of requests in one entry. A larger request has its own entry. */
  readonly entryBytesMax: number;
  /** The most uncommitted bytes in the leader's log. Further writes wait in the fair queue. */
  readonly proposedBytesMax: number;
  readonly weights: CallerWeights | undefined;
  /** How long a refused write waits before it is proposed again. */
  readonly retryMs: Millis;
  /** Returns why the operation is refused for lack of disk space or memory, or null if it may enter the log. */
  readonly lacksSpace: (operation: Uint8Array) => string | null;
}

/** The callbacks through which the write path answers clients. */
export interface WriteAnswers {
  written(request: WriteRequest, term: Term, reply: Reply): void;
  failed(request: WriteRequest, code: ErrorCode, message: string, outcome: Outcome): void;
}

export function notLeading(): ForwardResult {
  return { accepted: false, code: 'NO_QUORUM', message: 'this node does not lead', outcome: 'not-applied' };
}

/**
 * Divides proposals into log entries with at least one request each. `bytesMax` limits an entry's size plus a charge
 * for the keys that it affects. A request that may take long to apply is always the last in its entry.
 */
export function asEntries(
  proposals: readonly Proposal[],
  bytesMax: number,
): readonly (readonly Proposal[])[] {
  return groupByBytes(endsLast(proposals), costBytes, bytesMax, (proposal) => proposal.mayTakeLong);
}

/**
 * Moves lease and session expiries behind the other proposals. An expiry may take long to apply, and delays all writes
 * after it. With this order, a write that has already waited for one expiry is applied before the next.
 */
function endsLast(proposals: readonly Proposal[]): readonly Proposal[] {
  if (!proposals.some(isEnd)) return proposals;
  return [...proposals.filter((each) => !isEnd(each)), ...proposals.filter(isEnd)];
}

function isEnd({ origin, encoded }: Proposal): boolean {
  return origin.type === 'own' && isExpiry(encoded.operation);
}

/** Encodes the data of one entry. */
export function entryOf(
  proposals: readonly Proposal[],
  clusterTimeMs: number,
  weights?: CallerWeights,
): Uint8Array {
  return encodeEnvelope(
    clusterTimeMs,
    proposals.map(({ encoded }) => encoded),
    weights,
  );
}

/** Wraps an operation that the leader creates itself as a request without a session. */
export function ownRequest(operation: Operation): EncodedRequest {
  return {
    session: 0n,
    sequence: 0,
    caller: 'node',
    isConfined: false,
    operation: encodeOperation(operation),
  };
}

/**
 * Groups writes into batches for forwarding to the leader. Renewals, writes that may affect many keys, and each
 * caller's other writes get separate batches, because the leader may append them at different times. The leader reports
 * log positions only once a whole batch is appended. So with a mixed batch, this node could apply a write before it
 * knows that one of its own clients waits for the reply.
 */
export function asForwardBatches(
  requests: readonly WriteRequest[],
  bytesMax: number,
): readonly (readonly WriteRequest[])[] {
  const renewals = requests.filter(({ operation }) => isRenewal(operation));
  const others = requests.filter(({ operation }) => !isRenewal(operation));
  const bytesOf = (request: WriteRequest): number =>
    mayTakeLong(request.operation) ? bytesMax : forwardedBytes(request);
  return [...byCaller(others), renewals].flatMap((each) => groupByBytes(each, bytesOf, bytesMax));
}

function byCaller(requests: readonly WriteRequest[]): Iterable<readonly WriteRequest[]> {
  const groups = new Map<Caller, WriteRequest[]>();
  for (const request of requests) {
    const group = groups.get(request.caller);
    if (group === undefined) groups.set(request.caller, [request]);
    else group.push(request);
  }
  return groups.values();
}

/** Returns an upper bound for the size of a forwarded write: its operation, its caller, and 40 bytes for the rest. */
export function forwardedBytes({ caller, operation }: WriteRequest): number {
  return caller.length + operation.length + 40;
}
