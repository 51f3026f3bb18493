import type { Detector, Mutant } from './mutant.ts';

const RANGE_READS = 'src/client/keyspace/range-reads.ts';
const TRANSACT = 'src/client/keyspace/transact.ts';
const WRITE_BUFFER = 'src/client/keyspace/write-buffer.ts';
const SERIALIZABLE = 'a transaction commits only if its reads still hold';
const SNAPSHOT = 'a transaction reads one current snapshot';
const BOTH_COMPARISONS =
  "return [count, { target, operator: '<', operand: { type: 'modRevision', number: revision + 1 } }];";

function violates(invariant: string): Detector {
  return { simulator: { load: 'light', kinds: ['range-transactions'] }, invariant };
}

/**
 * Mutants in the range reads and deletes of `transact`: at least one for each invariant of
 * test/simulator/swarm/transact.
 */
export const TRANSACTIONS: readonly Mutant[] = [
  {
    name: 'transact-range-ignores-inserts',
    effect:
      'A transaction misses a new key in a range that it has read, so concurrent buyers exceed a limit.',
    file: RANGE_READS,
    find: BOTH_COMPARISONS,
    // The mutant checks only the keys that existed at the snapshot, so it still detects their updates and
    // deletes.
    replace:
      "return [{ target, operator: '>', operand: { type: 'count', number: storedCount - 1 } }, ...(this.seen ?? [])];",
    also: [
      {
        file: RANGE_READS,
        find: 'passed.storedCount += 1;',
        replace:
          "passed.storedCount += 1; (this.seen ??= []).push({ target: { start: new Uint8Array(record.key), end: null }, operator: '=', operand: { type: 'modRevision', number: record.modRevision } });",
      },
      { file: RANGE_READS, find: 'if (isInRange(key, range)) return true;', replace: ';' },
    ],
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-empty-range-ignores-inserts',
    effect: 'Two transactions both find a range empty, and both insert its first key.',
    file: RANGE_READS,
    find: 'if (storedCount === 0 || !scanned.has(name)) return [count];',
    replace: 'if (storedCount === 0) return []; if (!scanned.has(name)) return [count];',
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-range-ignores-deletes',
    effect:
      'A transaction misses a deleted or expired key, so concurrent removals leave a group without members.',
    file: RANGE_READS,
    find: 'return [count, {',
    replace: 'return [{',
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-range-ignores-updates',
    effect: 'A transaction commits a result that it computed from the old values of a range.',
    file: RANGE_READS,
    find: BOTH_COMPARISONS,
    replace: 'return [count];',
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-limited-scan-ignores-last-key',
    effect:
      'The conflict range of a limited scan ends too early, so two transactions both take the first entry.',
    file: RANGE_READS,
    find: 'yield pass((isReplaced ? writes.pop() : undefined) ?? record);',
    replace:
      'passed.storedCount -= 1; yield (isReplaced ? writes.pop() : undefined) ?? record; passed.storedCount += 1; pass(record);',
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-exhausted-scan-ends-at-last-key',
    effect: 'A scan that finds fewer entries than its limit misses an insert after its last entry.',
    file: RANGE_READS,
    find: 'passed.range = range;',
    replace: '',
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-pages-leave-snapshot',
    effect: 'A read-only transaction combines ranges from different revisions.',
    file: TRANSACT,
    find: 'readPage(query, atRevision));',
    replace: 'readPage(query, undefined));',
    detector: violates(SNAPSHOT),
  },
  {
    name: 'transact-range-delete-skips-gap',
    effect: 'A put into a deleted range preserves the stored keys that sort before it.',
    file: WRITE_BUFFER,
    find: 'gap === null ? put : [deleteStep(gap), put]',
    replace: 'put',
    detector: violates('a commit has the effect of its writes in call order'),
  },
  {
    name: 'transact-reads-deleted-range',
    effect: 'A scan or count returns keys of a range that its transaction has deleted.',
    file: WRITE_BUFFER,
    find: 'return subtractRanges(range, this.#deleted);',
    replace: 'return [range];',
    detector: violates(SERIALIZABLE),
  },
  {
    name: 'transact-conflict-reported-as-commit',
    effect: '`transact` reports success although a conflict has discarded its writes.',
    file: TRANSACT,
    find: 'if (isLast) break; const waits',
    replace: 'if (isLast) return { result, revision: 0 }; const waits',
    detector: violates('an acknowledged transaction is in the log'),
  },
];
