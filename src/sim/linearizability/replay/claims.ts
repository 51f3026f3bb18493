/**
 * Matches each request in the log with the client operation that sent it. An acknowledged write is matched by the
 * revision in its reply. The remaining requests are matched with writes whose outcome is unknown.
 */
import type { Operation, Reply } from '../../../kv/contract/operation.ts';
import { agreeOnReply, operationName, sameOperation } from '../history/agreement.ts';
import { describeOperation, describeReply, describeWrite } from '../history/describe.ts';
import type { ClientOperation, History, WriteOperation } from '../history/history.ts';
import type { Finished } from './finished.ts';
import { isOfNode } from './node-writes.ts';
import type { Slot } from './slot.ts';
import type { Findings } from './violation.ts';

export interface AckedWrite {
  readonly write: WriteOperation;
  readonly reply: Reply;
}

/** Matches each acknowledged write with its request in the log. `acked` must be ordered by call time. */
export function claimAcknowledged(
  history: History,
  acked: readonly AckedWrite[],
  slots: readonly Slot[],
  findings: Findings,
): void {
  const changes = new Map<number, Slot>();
  const quiet = new Map<string, Slot[]>();
  for (const slot of slots) {
    if (slot.changed) changes.set(slot.reply.revision, slot);
    else pushTo(quiet, quietName(slot.operation, slot.reply), slot);
  }
  const refuted = acked.filter((claim) => !claimChange(claim, changes) && !claimQuiet(claim, quiet));
  for (const claim of refuted) refute(claim, changes, quiet, findings);
  for (const twin of [...quiet.values()].flat()) {
    const change = changes.get(twin.reply.revision);
    if (change !== undefined) yieldChange(change, twin, history, slots);
  }
}

/**
 * Two equal requests can get equal replies although only the first creates the revision: an increment by 0 creates a
 * missing key. `twin` is the second, and is not matched yet. If the first can be a write with an unknown outcome that
 * began earlier, the acknowledged write is matched with `twin` instead.
 */
function yieldChange(change: Slot, twin: Slot, history: History, slots: readonly Slot[]): void {
  const { owner, operation } = change;
  if (owner === null || !sameOperation(operation, twin.operation) || !agreeOnReply(change.reply, twin.reply))
    return;
  const writes = history.filter(
    (each) =>
      each.type === 'write' &&
      each.outcome.type === 'unknown' &&
      each.callMs < owner.callMs &&
      sameOperation(each.operation, operation),
  );
  // `claimUnknown` gives the earliest of these writes to the requests before `change`.
  const before = slots.filter(
    (slot) =>
      slot.owner === null && slot.position < change.position && sameOperation(slot.operation, operation),
  );
  if (writes.length <= before.length) return;
  twin.owner = owner;
  change.owner = null;
}

/** Matches an acknowledged write with the request that created its revision. Returns false if they differ. */
function claimChange({ write, reply }: AckedWrite, changes: ReadonlyMap<number, Slot>): boolean {
  const slot = changes.get(reply.revision);
  if (slot?.owner !== null || !sameOperation(slot.operation, write.operation)) return false;
  if (!agreeOnReply(slot.reply, reply)) return false;
  slot.owner = write;
  return true;
}

/**
 * Matches an acknowledged write that created no revision with its request in the log. Returns false if no request has
 * the same operation, revision and reply. The reply is compared because equal requests can get different replies at the
 * same revision: leases, fences and compactions change the state without creating a revision.
 */
function claimQuiet({ write, reply }: AckedWrite, quiet: ReadonlyMap<string, Slot[]>): boolean {
  const equal = quiet.get(quietName(write.operation, reply)) ?? [];
  const place = equal.findIndex((slot) => agreeOnReply(slot.reply, reply));
  const [slot] = place < 0 ? [] : equal.splice(place, 1);
  if (slot === undefined) return false;
  slot.owner = write;
  return true;
}

/**
 * Reports a violation for a write whose reply matches no request in the log. Call this after all other acknowledged
 * writes are matched, so that one wrong reply causes only one violation.
 */
function refute(
  { write, reply }: AckedWrite,
  changes: ReadonlyMap<number, Slot>,
  quiet: ReadonlyMap<string, Slot[]>,
  findings: Findings,
): void {
  const own = describeOperation(write);
  const change = changes.get(reply.revision);
  const isOwnChange = change?.owner === null && sameOperation(change.operation, write.operation);
  const slot = isOwnChange ? change : quiet.get(quietName(write.operation, reply))?.shift();
  if (slot !== undefined) {
    slot.owner = write;
    findings.add('reply as replayed', `the replay answers ${describeReply(slot.reply)} to ${own}`, [
      write.callId,
    ]);
  } else if (change?.owner && change.reply.type === reply.type) {
    const message = `revision ${reply.revision} was given to ${describeOperation(change.owner)} and to ${own}`;
    findings.add('revision used once', message, [change.owner.callId, write.callId]);
  } else {
    const other = change === undefined ? '' : `, which was created by ${describeWrite(change.operation)}`;
    const message = `the log has no such request at revision ${reply.revision}${other}: ${own}`;
    findings.add('acknowledged is in the log', message, [write.callId]);
  }
}

/**
 * Checks the log's requests that remain after all acknowledged writes are matched. Each must match a client write whose
 * outcome is unknown. The exceptions are requests that nodes issue themselves, such as compactions.
 *
 * Requests are matched in log order. If several identical writes match, the one that started first is chosen. This
 * cannot cause a false violation. A write only has to follow the operations that returned before it started, so the
 * earliest write has the fewest ordering constraints.
 */
export function claimUnknown(
  history: History,
  slots: readonly Slot[],
  finished: Finished,
  findings: Findings,
): void {
  const waiting = new Map<string, WriteOperation[]>();
  for (const operation of history) {
    if (operation.type === 'write' && operation.outcome.type === 'unknown') {
      pushTo(waiting, operationName(operation.operation), operation);
    }
  }
  for (const own of waiting.values()) own.sort((a, b) => a.callMs - b.callMs);
  const orphans: Slot[] = [];
  for (const slot of slots) {
    if (slot.owner !== null) continue;
    const own = waiting.get(operationName(slot.operation));
    const first = own?.[0];
    if (first !== undefined && finished.before(first.callMs).position <= slot.position) {
      slot.owner = first;
      own?.shift();
    } else if (slot.operation.type !== 'compact' && !isOfNode(slot.operation)) {
      orphans.push(slot);
    }
  }
  if (orphans.length > 0) explain(orphans, history, findings);
}

function explain(orphans: readonly Slot[], history: History, findings: Findings): void {
  const askedFor = new Map<string, ClientOperation[]>();
  for (const operation of history) {
    if (operation.type === 'write') pushTo(askedFor, operationName(operation.operation), operation);
  }
  for (const slot of orphans) {
    const same = askedFor.get(operationName(slot.operation)) ?? [];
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

function quietName(operation: Operation, reply: Reply): string {
  return `${reply.revision} ${reply.type} ${operationName(operation)}`;
}

function pushTo<Item>(lists: Map<string, Item[]>, name: string, item: Item): void {
  const list = lists.get(name);
  if (list === undefined) lists.set(name, [item]);
  else list.push(item);
}
