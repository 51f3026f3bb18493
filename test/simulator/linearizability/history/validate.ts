/**
 * Checks that a history (the recorded client operations) is well-formed. The linearizability checkers reject
 * a malformed history, because it proves nothing about the store. They also assume that the store was empty
 * at the start, but that cannot be checked here.
 */
import type { ClientOperation, History } from './history.ts';

/**
 * The recorded history is invalid: its recorder has a bug, or its file is corrupt. The store is not at fault.
 */
export class MalformedHistory extends Error {
  override readonly name = 'MalformedHistory';
}

export function validateHistory(history: History): void {
  const callIds = new Set<number>();
  const byClient = new Map<string, ClientOperation[]>();
  for (const operation of history) {
    checkInterval(operation);
    if (callIds.has(operation.callId)) throw new MalformedHistory(`${describeCall(operation)} appears twice`);
    callIds.add(operation.callId);
    const own = byClient.get(operation.client);
    if (own === undefined) byClient.set(operation.client, [operation]);
    else own.push(operation);
  }
  for (const own of byClient.values()) checkOneAtATime(own);
}

function checkInterval(operation: ClientOperation): void {
  const { callMs, returnMs, outcome } = operation;
  if (!Number.isFinite(callMs)) {
    throw new MalformedHistory(`${describeCall(operation)} was called at ${callMs}`);
  }
  if (outcome.type === 'unknown') {
    if (returnMs === Infinity) return;
    throw new MalformedHistory(
      `${describeCall(operation)} is of unknown outcome, so it must end at Infinity`,
    );
  }
  if (Number.isFinite(returnMs) && returnMs >= callMs) return;
  throw new MalformedHistory(
    `${describeCall(operation)} was called at ${callMs} and returned at ${returnMs}`,
  );
}

/**
 * Checks that the operations of one client do not overlap. An operation with an unknown outcome is exempt,
 * because the client may have given up on it at any time.
 */
function checkOneAtATime(own: ClientOperation[]): void {
  own.sort((a, b) => a.callMs - b.callMs || endOf(a) - endOf(b));
  let previous: ClientOperation | null = null;
  for (const operation of own) {
    if (previous !== null && operation.callMs < previous.returnMs) {
      throw new MalformedHistory(`${describeCall(operation)} began while ${describeCall(previous)} was open`);
    }
    if (operation.outcome.type !== 'unknown') previous = operation;
  }
}

function endOf({ callMs, returnMs, outcome }: ClientOperation): number {
  return outcome.type === 'unknown' ? callMs : returnMs;
}

function describeCall({ client, callId }: ClientOperation): string {
  return `call ${callId} of client ${client}`;
}
