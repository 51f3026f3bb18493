/** The actions of `txn`, `compact` and `resolve`, which read and write JSON. */
import type { CompactResult, Db, TxnResult } from '../../../client/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { toPrintableJson } from '../../terminal/bytes-to-text.ts';
import type { Output } from '../../terminal/output.ts';
import { parseText } from '../../terminal/text-input.ts';
import { toEntryJson } from '../keys/actions.ts';
import { parseTxn } from './parse-txn.ts';

export async function runTxn(db: Db, out: Output, input: Uint8Array): Promise<void> {
  const encodingHint = 'encode binary data as {"b64": "…"}';
  const txn = parseText(input, { name: 'the transaction', encodingHint }, parseTxn);
  const result = await db.txn(txn);
  const { succeeded, revision, results } = result;
  const json = { succeeded, revision, results: results.map(toResultJson) };
  if (out.format === 'table') {
    const branch = succeeded ? 'do' : 'otherwise';
    const rows = json.results.map((each, index) => [`${branch}[${index}]`, toPrintableJson(each)]);
    await out.printMany(
      ['OPERATION', 'RESULT'],
      [...rows, [branch, `revision ${revision}`]].map((cells) => ({ json, raw: '', cells })),
    );
  } else {
    await out.printOne({ json, raw: toPrintableJson(json), cells: [] });
  }
  if (!succeeded && (txn.otherwise ?? []).length === 0) {
    throw new QuorateError('CONFLICT', 'a condition in "when" failed, and there is no "otherwise"');
  }
}

/** Discards the history before `revision`, or all history if `revision` is undefined. */
export async function compact(db: Db, out: Output, revision: number | undefined): Promise<void> {
  const result = await (revision === undefined ? compactAll(db) : db.compact(revision));
  const { compactRevision } = result;
  const cells = [`history begins at revision ${compactRevision}`];
  await out.printOne({ json: result, raw: String(compactRevision), cells });
}

async function compactAll(db: Db): Promise<CompactResult> {
  const { revision } = await db.txn({ do: [] });
  // Compact to the current revision plus one. Compacting only to the current revision would keep the old
  // value that the latest write replaced.
  const compactRevision = revision + 1;
  return await db.compact(compactRevision).catch((error: unknown) => {
    // COMPACTED means that the history was already discarded up to this revision, which counts as success.
    if (QuorateError.is(error) && error.code === 'COMPACTED') return { compactRevision, revision };
    throw error;
  });
}

export async function resolveWrite(db: Db, out: Output, operation: string): Promise<void> {
  const resolved = await db.resolve(operation);
  if (resolved.outcome === 'not-applied') {
    const why = resolved.error === undefined ? '' : `: ${resolved.error.message}`;
    throw new QuorateError('WRITE_CANCELED', `the write was not applied${why}`);
  }
  const { outcome, revision } = resolved;
  const cells = [`the write took effect (revision ${revision})`];
  await out.printOne({ json: { outcome, revision }, raw: String(revision), cells });
}

type TxnStepResult = TxnResult['results'][number];

function toResultJson(result: TxnStepResult): unknown {
  if (result === undefined) return null;
  if (typeof result === 'number') return result;
  if (isArrayResult(result)) return result.map(toResultJson);
  if ('isDuplicate' in result) return result;
  if ('keyBytes' in result) return toEntryJson(result);
  if ('entries' in result) return { entries: result.entries.map(toEntryJson), more: result.more };
  if ('succeeded' in result) return { ...result, results: result.results.map(toResultJson) };
  if ('deleted' in result) return { ...result, previous: result.previous.map(toEntryJson) };
  if ('value' in result) {
    return { value: result.value.toString(), revision: result.revision, remainingMs: result.remainingMs };
  }
  const { revision, previous } = result;
  return previous === undefined ? { revision } : { revision, previous: toEntryJson(previous) };
}

/** A type guard for array results, because `Array.isArray` does not narrow to a readonly array. */
function isArrayResult(result: TxnStepResult): result is Extract<TxnStepResult, readonly unknown[]> {
  return Array.isArray(result);
}
