/**
 * Matches each request in the log with the client operation that sent it. An acknowledged write is matched by
 * the revision in its response. The remaining requests are matched with writes whose outcome is unknown.
 */
import type { Operation, OperationResponse } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { operationKey, responsesMatch, sameOperation } from '../history/compare.ts';
import { describeOperation, describeResponse, describeWrite } from '../history/describe.ts';
import type { ClientOperation, History, RecordedWriteOperation } from '../history/history.ts';
import type { CompletedOperations } from './completed-operations.ts';
import type { ReplayedRequest } from './replayed-request.ts';
import type { ViolationCollector } from './violation.ts';

/** Nodes also propose these by themselves, so they need no request of a client. */
const PROPOSED_BY_NODES: ReadonlySet<string> = new Set(['compact', 'eventLogWrite', 'accessChange']);

export interface AckedWrite {
  readonly write: RecordedWriteOperation;
  readonly response: OperationResponse;
}

/** Matches each acknowledged write with its request in the log. `acked` must be ordered by call time. */
export function matchAcknowledged(
  history: History,
  acked: readonly AckedWrite[],
  slots: readonly ReplayedRequest[],
  findings: ViolationCollector,
): void {
  const changes = new Map<number, ReplayedRequest>();
  const noOps = new Map<string, ReplayedRequest[]>();
  for (const slot of slots) {
    if (slot.changed) changes.set(slot.response.revision, slot);
    else pushTo(noOps, noOpKey(slot.operation, slot.response), slot);
  }
  const refuted = acked.filter((claim) => !matchChange(claim, changes) && !matchNoOp(claim, noOps));
  for (const claim of refuted) reportMismatch(claim, changes, noOps, findings);
  for (const twin of [...noOps.values()].flat()) {
    const change = changes.get(twin.response.revision);
    if (change !== undefined) reassignToDuplicate(change, twin, history, slots);
  }
}

/**
 * Two equal requests can get equal responses although only the first creates the revision: an increment by 0
 * creates a missing key. `twin` is the second, and is not matched yet. If the first can be a write with an
 * unknown outcome that began earlier, the acknowledged write is matched with `twin` instead.
 */
function reassignToDuplicate(
  change: ReplayedRequest,
  twin: ReplayedRequest,
  history: History,
  slots: readonly ReplayedRequest[],
): void {
  const { owner, operation } = change;
  if (
    owner === null ||
    !sameOperation(operation, twin.operation) ||
    !responsesMatch(change.response, twin.response)
  ) {
    return;
  }
  const writes = history.filter(
    (each) =>
      each.type === 'write' &&
      each.outcome.type === 'unknown' &&
      each.callMs < owner.callMs &&
      sameOperation(each.operation, operation),
  );
  // `matchUnknown` gives the earliest of these writes to the requests before `change`.
  const before = slots.filter(
    (slot) =>
      slot.owner === null && slot.position < change.position && sameOperation(slot.operation, operation),
  );
  if (writes.length <= before.length) return;
  twin.owner = owner;
  change.owner = null;
}

/** Matches an acknowledged write with the request that created its revision. Returns false if they differ. */
function matchChange(
  { write, response }: AckedWrite,
  changes: ReadonlyMap<number, ReplayedRequest>,
): boolean {
  const slot = changes.get(response.revision);
  if (slot?.owner !== null || !sameOperation(slot.operation, write.operation)) return false;
  if (!responsesMatch(slot.response, response)) return false;
  slot.owner = write;
  return true;
}

/**
 * Matches an acknowledged write that created no revision with its request in the log. Returns false if no
 * request has the same operation, revision and response. The response is compared because equal requests can
 * get different responses at the same revision: leases, fences and compactions change the state without
 * creating a revision.
 */
function matchNoOp({ write, response }: AckedWrite, noOps: ReadonlyMap<string, ReplayedRequest[]>): boolean {
  const equal = noOps.get(noOpKey(write.operation, response)) ?? [];
  const position = equal.findIndex((slot) => responsesMatch(slot.response, response));
  const [slot] = position < 0 ? [] : equal.splice(position, 1);
  if (slot === undefined) return false;
  slot.owner = write;
  return true;
}

/**
 * Reports a violation for a write whose response matches no request in the log. Call this after all other
 * acknowledged writes are matched, so that one wrong response causes only one violation.
 */
function reportMismatch(
  { write, response }: AckedWrite,
  changes: ReadonlyMap<number, ReplayedRequest>,
  noOps: ReadonlyMap<string, ReplayedRequest[]>,
  findings: ViolationCollector,
): void {
  const own = describeOperation(write);
  const change = changes.get(response.revision);
  const isOwnChange = change?.owner === null && sameOperation(change.operation, write.operation);
  const slot = isOwnChange ? change : noOps.get(noOpKey(write.operation, response))?.shift();
  if (slot !== undefined) {
    slot.owner = write;
    findings.add('response as replayed', `the replay returns ${describeResponse(slot.response)} for ${own}`, [
      write.callId,
    ]);
  } else if (change?.owner && change.response.type === response.type) {
    const message = `revision ${response.revision} was given to ${describeOperation(change.owner)} and to ${own}`;
    findings.add('revision used once', message, [change.owner.callId, write.callId]);
  } else {
    const other = change === undefined ? '' : `, which was created by ${describeWrite(change.operation)}`;
    const message = `the log has no such request at revision ${response.revision}${other}: ${own}`;
    findings.add('acknowledged is in the log', message, [write.callId]);
  }
}

/**
 * Checks the log's requests that remain after all acknowledged writes are matched. Each must match a client
 * write whose outcome is unknown. The exceptions are requests that nodes issue themselves, such as
 * compactions.
 *
 * Requests are matched in log order. If several identical writes match, the one that started first is chosen.
 * This cannot cause a false violation. A write only has to follow the operations that returned before it
 * started, so the earliest write has the fewest ordering constraints.
 */
export function matchUnknown(
  history: History,
  slots: readonly ReplayedRequest[],
  finished: CompletedOperations,
  findings: ViolationCollector,
): void {
  const waiting = new Map<string, RecordedWriteOperation[]>();
  for (const operation of history) {
    if (operation.type === 'write' && operation.outcome.type === 'unknown') {
      pushTo(waiting, operationKey(operation.operation), operation);
    }
  }
  for (const own of waiting.values()) own.sort((a, b) => a.callMs - b.callMs);
  const orphans: ReplayedRequest[] = [];
  for (const slot of slots) {
    if (slot.owner !== null) continue;
    const own = waiting.get(operationKey(slot.operation));
    const first = own?.[0];
    if (first !== undefined && finished.before(first.callMs).position <= slot.position) {
      slot.owner = first;
      own?.shift();
    } else if (!PROPOSED_BY_NODES.has(slot.operation.type)) {
      orphans.push(slot);
    }
  }
  if (orphans.length > 0) reportUnmatched(orphans, history, findings);
}

function reportUnmatched(
  orphans: readonly ReplayedRequest[],
  history: History,
  findings: ViolationCollector,
): void {
  const askedFor = new Map<string, ClientOperation[]>();
  for (const operation of history) {
    if (operation.type === 'write') pushTo(askedFor, operationKey(operation.operation), operation);
  }
  for (const slot of orphans) {
    const same = askedFor.get(operationKey(slot.operation)) ?? [];
    const where = `(${slot.index}, ${slot.ordinal}) of the log: ${describeWrite(slot.operation)}`;
    const callIds = same.map((operation) => operation.callId);
    if (same.some(({ outcome }) => outcome.type === 'failed')) {
      findings.add('failed is not applied', `reported as not applied, but is at ${where}`, callIds);
    } else if (same.some(({ outcome }) => outcome.type === 'ok')) {
      findings.add('applied once', `applied more often than requested, at ${where}`, callIds);
    } else if (same.length > 0) {
      findings.add('real-time order', `before a call that had finished earlier, at ${where}`, callIds);
    } else {
      findings.add('every applied write was requested', `no client requested ${where}`);
    }
  }
}

function noOpKey(operation: Operation, response: OperationResponse): string {
  return `${response.revision} ${response.type} ${operationKey(operation)}`;
}

function pushTo<Item>(lists: Map<string, Item[]>, name: string, item: Item): void {
  const list = lists.get(name);
  if (list === undefined) lists.set(name, [item]);
  else list.push(item);
}
