/**
 * Matches each request in the log with the client operation that sent it. An acknowledged write is matched by the
 * revision in its reply. The remaining requests are matched with writes whose outcome is unknown.
 */
import type { Operation, Reply, TxnOperation, TxnReply } from '../../../kv/contract/operation.ts';
import { describeOperation, describeReply, describeWrite } from '../history/describe.ts';
import type { ClientOperation, History, WriteOperation } from '../history/history.ts';
import { notModelled } from '../history/not-modelled.ts';
import { agreeOnReply, operationName, sameOperation } from './agreement.ts';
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
  const refuted: AckedWrite[] = [];
  for (const claim of acked) {
    const change = changes.get(claim.reply.revision) ?? null;
    if (claimsChange(claim, change)) claimChange(claim, change, findings);
    else if (!claimQuiet(claim, quiet)) refuted.push(claim);
  }
  for (const claim of refuted) refuteQuiet(claim, quiet, findings);
}

function claimsChange({ write, reply }: AckedWrite, change: Slot | null): boolean {
  const claim = changeIn(write.operation, reply);
  if (claim !== 'maybe') return claim === 'yes';
  return change?.owner === null && sameOperation(change.operation, write.operation);
}

type Change = 'yes' | 'no' | 'maybe';

/**
 * Returns whether the write created a new revision, judging by its reply. Returns 'maybe' for an increment by 0, which
 * creates a revision only if its key did not exist.
 */
function changeIn(asked: Operation, reply: Reply): Change {
  switch (reply.type) {
    case 'put':
      return 'yes';
    case 'delete':
      return reply.deleted > 0 ? 'yes' : 'no';
    case 'leaseRevoke':
      return reply.deleted > 0 ? 'yes' : 'no';
    case 'compact':
    case 'failure':
    case 'leaseGrant':
    case 'leaseRenew':
    case 'fenceSet':
    case 'fenceRemove':
      return 'no';
    case 'increment':
      return asked.type === 'increment' && asked.by === 0n ? 'maybe' : 'yes';
    case 'txn':
      return asked.type === 'txn' ? changeInTxn(asked, reply) : 'no';
    case 'leaseExpire':
    case 'sessionOpen':
    case 'sessionRenew':
    case 'sessionClose':
    case 'sessionExpire':
    case 'resolve':
      return notModelled(reply.type);
  }
}

function changeInTxn(asked: TxnOperation, { succeeded, results }: TxnReply): Change {
  const changes = (succeeded ? asked.do : asked.otherwise).map((step, place): Change => {
    const result = results[place];
    if (step.type === 'get' || step.type === 'scan' || step.type === 'past') return 'no';
    if (result === undefined || result.type === 'get' || result.type === 'scan' || result.type === 'past') {
      return 'no';
    }
    return changeIn(step, result);
  });
  if (changes.includes('yes')) return 'yes';
  return changes.includes('maybe') ? 'maybe' : 'no';
}

function claimChange({ write, reply }: AckedWrite, slot: Slot | null, findings: Findings): void {
  if (slot === null) {
    const message = `no change of the log has revision ${reply.revision}: ${describeOperation(write)}`;
    findings.add('acknowledged is in the log', message, [write.callId]);
  } else if (slot.owner !== null) {
    const message = `revision ${reply.revision} was given to ${describeOperation(slot.owner)} and to ${describeOperation(write)}`;
    findings.add('revision used once', message, [slot.owner.callId, write.callId]);
  } else if (!sameOperation(slot.operation, write.operation)) {
    const message = `revision ${reply.revision} is in the log ${describeWrite(slot.operation)}, to its client ${describeOperation(write)}`;
    findings.add('acknowledged is in the log', message, [write.callId]);
  } else {
    slot.owner = write;
    if (agreeOnReply(slot.reply, reply)) return;
    const message = `the replay answers ${describeReply(slot.reply)} to ${describeOperation(write)}`;
    findings.add('reply as replayed', message, [write.callId]);
  }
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
 * Reports a violation for a write that created no revision and whose reply matches no request in the log. Call this
 * after all other acknowledged writes are matched, so that one wrong reply causes only one violation.
 */
function refuteQuiet(
  { write, reply }: AckedWrite,
  quiet: ReadonlyMap<string, Slot[]>,
  findings: Findings,
): void {
  const slot = quiet.get(quietName(write.operation, reply))?.shift();
  if (slot === undefined) {
    const message = `at revision ${reply.revision} the log has no such request without effect`;
    findings.add('acknowledged is in the log', `${message}: ${describeOperation(write)}`, [write.callId]);
    return;
  }
  slot.owner = write;
  const message = `the replay answers ${describeReply(slot.reply)} to ${describeOperation(write)}`;
  findings.add('reply as replayed', message, [write.callId]);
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
