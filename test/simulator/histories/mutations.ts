/**
 * Changes legal histories in typical wrong ways. Some results are legal histories again, so a checker does
 * not have to reject all of them.
 */
import type { KvRecord } from '../../../src/kv/contract/operation-and-query-types.ts';
import type {
  ClientOperation,
  RecordedReadOperation,
  RecordedWriteOperation,
} from '../linearizability/index.ts';
import type { Execution } from './execution.ts';

export type Mutation = keyof typeof MUTATIONS;

type AnsweredRead = RecordedReadOperation & { readonly outcome: { readonly type: 'ok' } };
type AckedWrite = RecordedWriteOperation & { readonly outcome: { readonly type: 'ok' } };

/**
 * Each function gets two numbers for its choices. It returns null if the history has nothing that it can
 * change.
 */
const MUTATIONS = {
  /** A read gets the response of another read of the same keys. */
  readResponseOfAnother(execution: Execution, first: number, second: number): Execution | null {
    const read = choose(answeredReads(execution), first);
    const other = choose(read === null ? [] : sameReads(execution, read), second);
    if (read === null || other === null) return null;
    return replaced(execution, { ...read, outcome: other.outcome });
  },

  /** The same, but the read keeps its revision. Only the contents are from another time. */
  contentsOfAnother(execution: Execution, first: number, second: number): Execution | null {
    const read = choose(answeredReads(execution), first);
    const other = choose(read === null ? [] : sameReads(execution, read), second);
    if (read === null || other === null) return null;
    const output = { ...read.outcome.output, result: other.outcome.output.result };
    return replaced(execution, { ...read, outcome: { type: 'ok', output } });
  },

  /** Swaps the responses of two reads of the same keys. */
  responsesSwapped(execution: Execution, first: number, second: number): Execution | null {
    const read = choose(answeredReads(execution), first);
    const other = choose(read === null ? [] : sameReads(execution, read), second);
    if (read === null || other === null) return null;
    return replaced(replaced(execution, { ...read, outcome: other.outcome }), {
      ...other,
      outcome: read.outcome,
    });
  },

  /** A record is missing from a read's response. */
  oneGone(execution: Execution, first: number, second: number): Execution | null {
    return reshown(execution, first, second, () => null);
  },

  /** A record in a read's response has another lease, or one instead of none. */
  otherLease(execution: Execution, first: number, second: number): Execution | null {
    return reshown(execution, first, second, (record) => ({
      ...record,
      lease: record.lease === 7n ? 0n : 7n,
    }));
  },

  /** A write gets the response of another write of the same type. */
  writeResponseOfAnother(execution: Execution, first: number, second: number): Execution | null {
    const write = choose(ackedWrites(execution), first);
    const kin = ackedWrites(execution).filter(({ operation }) => operation.type === write?.operation.type);
    const other = choose(
      kin.filter((one) => one !== write),
      second,
    );
    if (write === null || other === null) return null;
    return replaced(execution, { ...write, outcome: other.outcome });
  },

  /** A write gets the revision of any other write. */
  revisionTwice(execution: Execution, first: number, second: number): Execution | null {
    const write = choose(ackedWrites(execution), first);
    const other = choose(
      ackedWrites(execution).filter((one) => one !== write),
      second,
    );
    if (write === null || other === null) return null;
    const output = { ...write.outcome.output, revision: other.outcome.output.revision };
    return replaced(execution, { ...write, outcome: { type: 'ok', output } });
  },

  /** A write that took effect is reported as failed. */
  appliedYetFailed(execution: Execution, first: number): Execution | null {
    const write = choose(ackedWrites(execution), first);
    return write === null ? null : replaced(execution, { ...write, outcome: { type: 'failed' } });
  },

  /** Removes a request from the log. */
  lostFromLog(execution: Execution, first: number): Execution | null {
    const entry = choose(execution.log, first);
    return entry === null ? null : { ...execution, log: execution.log.filter((other) => other !== entry) };
  },

  /** Adds a copy of a request to the end of the log. */
  twiceInLog(execution: Execution, first: number): Execution | null {
    const entry = choose(execution.log, first);
    const last = execution.log.at(-1);
    if (entry === null || last === undefined) return null;
    return {
      ...execution,
      log: [...execution.log, { ...last, index: last.index + 1, requests: entry.requests }],
    };
  },

  /** An operation begins after all others have ended, so its response is stale. */
  late(execution: Execution, first: number): Execution | null {
    const operation = choose(execution.history, first);
    if (operation === null || operation.returnMs === Infinity) return null;
    const endMs = Math.max(
      ...execution.history.map(({ returnMs }) => (returnMs === Infinity ? 0 : returnMs)),
    );
    return replaced(execution, { ...operation, client: 'late', callMs: endMs + 1, returnMs: endMs + 2 });
  },
} as const;

export const MUTATION_NAMES = Object.keys(MUTATIONS).filter(isMutation);

export function mutate(
  execution: Execution,
  mutation: Mutation,
  first: number,
  second: number,
): Execution | null {
  return MUTATIONS[mutation](execution, first, second);
}

function isMutation(name: string): name is Mutation {
  return name in MUTATIONS;
}

function answeredReads({ history }: Execution): AnsweredRead[] {
  return history.filter(
    (operation): operation is AnsweredRead => operation.type === 'read' && operation.outcome.type === 'ok',
  );
}

function ackedWrites({ history }: Execution): AckedWrite[] {
  return history.filter(
    (operation): operation is AckedWrite => operation.type === 'write' && operation.outcome.type === 'ok',
  );
}

/** Replaces one of the records in a read's response. */
function reshown(
  execution: Execution,
  first: number,
  second: number,
  change: (record: KvRecord) => KvRecord | null,
): Execution | null {
  const shows = answeredReads(execution).flatMap((read) => {
    const { result } = read.outcome.output;
    const there = result.type === 'get' ? result.records.filter((record) => record !== null) : [];
    return result.type === 'get' && there.length > 0 ? [{ read, records: result.records, there }] : [];
  });
  const show = choose(shows, first);
  const shown = choose(show?.there ?? [], second);
  if (show === null || shown === null) return null;
  const records = show.records.map((record) => (record === shown ? change(shown) : record));
  const output = { ...show.read.outcome.output, result: { type: 'get', records } } as const;
  return replaced(execution, { ...show.read, outcome: { type: 'ok', output } });
}

/** Reads with the same query and another response. */
function sameReads(execution: Execution, read: AnsweredRead): AnsweredRead[] {
  return answeredReads(execution).filter(
    (other) =>
      other.level === read.level &&
      JSON.stringify(other.query) === JSON.stringify(read.query) &&
      printed(other.outcome.output.result) !== printed(read.outcome.output.result),
  );
}

function printed(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? String(part) : part));
}

function replaced(execution: Execution, changed: ClientOperation): Execution {
  const history = execution.history.map((one) => (one.callId === changed.callId ? changed : one));
  return { ...execution, history };
}

function choose<Item>(items: readonly Item[], number: number): Item | null {
  return items[number % Math.max(items.length, 1)] ?? null;
}
