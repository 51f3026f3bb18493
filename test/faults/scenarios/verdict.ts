/**
 * Compares the acknowledged operations with the logs of the stopped nodes, and checks the history's
 * linearizability.
 */
import type { Operation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedLog, History } from '../../simulator/linearizability/index.ts';
import { checkLinearizability } from '../../simulator/linearizability/index.ts';
import { beginEntry } from '../../simulator/model/clocks.ts';
import { DEFAULT_CONTEXT } from '../../simulator/model/operation-model.ts';
import { stepRequest } from '../../simulator/model/requests.ts';
import { EMPTY_STATE } from '../../simulator/model/state.ts';

/** Returns one sentence for each violation. If there is none, the history is correct. */
export function verifyHistory(history: History, log: CommittedLog): readonly string[] {
  return [...durability(history, log), ...linearizability(history, log)];
}

function linearizability(history: History, log: CommittedLog): readonly string[] {
  const { verdict, report } = checkLinearizability(history, log);
  return verdict === 'legal' ? [] : [`not linearizable (${verdict}): ${report}`];
}

/**
 * Each acknowledged write must be in the committed log once, each rejected one must not, and each one with an
 * unknown result may be there at most once. Writes are identified by their content: values are unique, and
 * increments are counted by their amount.
 */
function durability(history: History, log: CommittedLog): readonly string[] {
  const stored = tally(doneIn(log).filter(isOfRecordedClients));
  const promised = { sure: tally([]), possible: tally([]) };
  for (const each of history) {
    if (each.type !== 'write' || each.outcome.type === 'failed') continue;
    add(promised.possible, nameOf(each.operation));
    if (each.outcome.type === 'ok') add(promised.sure, nameOf(each.operation));
  }
  const violations: string[] = [];
  for (const [name, count] of promised.sure) {
    const found = stored.get(name) ?? 0;
    if (found < count) violations.push(`${name}: acknowledged ${count} times, in the log ${found} times`);
  }
  for (const [name, found] of stored) {
    const count = promised.possible.get(name) ?? 0;
    if (found > count) {
      violations.push(`${name}: in the log ${found} times, and at most ${count} were not rejected`);
    }
  }
  return violations;
}

/** Follows the log's own rule: repeated writes of a session do not count. */
function doneIn(log: CommittedLog): readonly Operation[] {
  let state = EMPTY_STATE;
  return log.flatMap((entry) => {
    const { index, term, requests } = entry;
    state = beginEntry(state, entry);
    return requests.flatMap((request, ordinal) => {
      const done = stepRequest(state, request, { ...DEFAULT_CONTEXT, index, term, ordinal });
      ({ state } = done);
      return done.isExecuted ? [request.operation] : [];
    });
  });
}

/**
 * lease-audit.ts checks operations on leases. Nodes write the event log, and record in the rules that they
 * use TLS.
 */
function isOfRecordedClients({ type }: Operation): boolean {
  return !type.startsWith('lease') && type !== 'eventLogWrite' && type !== 'accessChange';
}

function tally(operations: readonly Operation[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const operation of operations) add(counts, nameOf(operation));
  return counts;
}

function add(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

function nameOf(operation: Operation): string {
  if (operation.type === 'put') return `put ${text(operation.key)} = ${text(operation.value)}`;
  if (operation.type === 'increment') return `increment ${text(operation.key)} by ${operation.by}`;
  if (operation.type === 'delete') return `delete ${text(operation.target.start)}`;
  if (operation.type === 'txn') return `transaction ${operation.do.map(stepName).join(', ')}`;
  throw new Error(`no client of a scenario asks for: ${operation.type}`);
}

function stepName(step: TxnStep): string {
  return step.type === 'put' ? nameOf(step) : step.type;
}

function text(bytes: Uint8Array | 'keep'): string {
  return bytes === 'keep' ? bytes : Buffer.from(bytes).toString('latin1');
}
