/** The actions of `txn`, `compact` and `resolve`, which read and write JSON. */
import type { CompactResult, Db, Grant, Txn, TxnResult } from '../../client/index.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { jsonText, textOf } from '../terminal/bytes-text.ts';
import { ticket } from '../fence/command.ts';
import { entryJson } from '../keys/actions.ts';
import type { Output } from '../terminal/output.ts';

export async function doTxn(db: Db, out: Output, written: Uint8Array): Promise<void> {
  const txn = txnOf(written);
  const result = await db.txn(txn);
  const { succeeded, revision, results } = result;
  const json = { succeeded, revision, results: results.map(jsonOfResult) };
  if (out.format === 'table') {
    const branch = succeeded ? 'do' : 'otherwise';
    const rows = json.results.map((each, place) => [`${branch}[${place}]`, jsonText(each)]);
    await out.many(
      ['STEP', 'RESULT'],
      [...rows, [branch, `revision ${revision}`]].map((cells) => ({ json, raw: '', cells })),
    );
  } else {
    await out.one({ json, raw: jsonText(json), cells: [] });
  }
  if (!succeeded && (txn.otherwise ?? []).length === 0) {
    throw new QuorateError('CONFLICT', 'a condition in "when" does not hold, and there is no "otherwise"');
  }
}

/** Discards the history before `revision`, or all history if `revision` is undefined. */
export async function compact(db: Db, out: Output, revision: number | undefined): Promise<void> {
  const result = await (revision === undefined ? compactAll(db) : db.compact(revision));
  const { floor } = result;
  const cells = [`history begins at revision ${floor}`];
  await out.one({ json: result, raw: String(floor), cells });
}

async function compactAll(db: Db): Promise<CompactResult> {
  const { revision } = await db.txn({ do: [] });
  // Compact to the current revision plus one. Compacting only to the current revision would keep the old value that the
  // latest write replaced.
  const floor = revision + 1;
  return await db.compact(floor).catch((error: unknown) => {
    // COMPACTED means that the history was already discarded up to this revision, which counts as success.
    if (QuorateError.is(error) && error.code === 'COMPACTED') return { floor, revision };
    throw error;
  });
}

export async function resolve(db: Db, out: Output, operation: string): Promise<void> {
  const resolved = await db.resolve(operation);
  if (resolved.outcome === 'not-applied') {
    const why = resolved.error === undefined ? '' : `: ${resolved.error.message}`;
    throw new QuorateError('RESOLVED_NEVER', `it has not taken effect, and never will${why}`);
  }
  const { outcome, revision } = resolved;
  const cells = [`it has taken effect (revision ${revision})`];
  await out.one({ json: { outcome, revision }, raw: String(revision), cells });
}

/** Parses a transaction from JSON. Its fields are not validated here, because the SDK checks every name and type. */
function txnOf(written: Uint8Array): Txn {
  const text = textOf(written);
  if (text === null) {
    throw new QuorateError('INVALID_ARGUMENT', 'the transaction is not UTF-8', {
      details: { hint: 'write other bytes as {"b64": "…"}' },
    });
  }
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
    return JSON.parse(text, revived) as Txn;
  } catch (cause) {
    if (QuorateError.is(cause)) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('INVALID_ARGUMENT', `the transaction is not JSON: ${why}`, { cause });
  }
}

/**
 * A `JSON.parse` reviver for the types that JSON lacks: bytes, 64-bit integers and fencing tokens. In the input, a
 * fencing token is written as the key of the lock's holder.
 */
function revived(name: string, value: unknown): unknown {
  if (name === 'fence' && typeof value === 'string') return fenceOf(value);
  if (name === 'by' || name === 'lease') return integerOf(value);
  return typeof value === 'object' && value !== null && 'b64' in value ? bytesOf(value) : value;
}

/** Decodes `{"b64": …}` strictly. `Buffer.from` alone would skip invalid characters and return the wrong bytes. */
function bytesOf({ b64, ...more }: { readonly b64: unknown }): Uint8Array {
  const bytes = Buffer.from(typeof b64 === 'string' ? b64 : '', 'base64');
  if (bytes.toString('base64') === b64 && Object.keys(more).length === 0) return new Uint8Array(bytes);
  const message = `${jsonText({ b64, ...more })} must be {"b64": "…"} with valid base64`;
  const hint = 'base64 has groups of four characters, the last padded with =';
  throw new QuorateError('INVALID_ARGUMENT', message, { details: { hint } });
}

function fenceOf(text: string): Grant {
  try {
    return ticket(text);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('INVALID_ARGUMENT', `fence is "${text}": ${why}`, { cause });
  }
}

function integerOf(value: unknown): unknown {
  if (typeof value === 'number' && Number.isSafeInteger(value)) return BigInt(value);
  return typeof value === 'string' && /^-?\d{1,20}$/.test(value) ? BigInt(value) : value;
}

type Result = TxnResult['results'][number];

function jsonOfResult(result: Result): unknown {
  if (result === undefined) return null;
  if (typeof result === 'number') return result;
  if (isList(result)) return result.map(jsonOfResult);
  if ('keyBytes' in result) return entryJson(result);
  if ('entries' in result) return { entries: result.entries.map(entryJson), more: result.more };
  if ('succeeded' in result) return { ...result, results: result.results.map(jsonOfResult) };
  if ('deleted' in result) return { ...result, previous: result.previous.map(entryJson) };
  if ('value' in result) return { value: result.value.toString(), revision: result.revision };
  const { revision, previous } = result;
  return previous === undefined ? { revision } : { revision, previous: entryJson(previous) };
}

/** A type guard for array results, because `Array.isArray` does not narrow to a readonly array. */
function isList(result: Result): result is Extract<Result, readonly unknown[]> {
  return Array.isArray(result);
}
