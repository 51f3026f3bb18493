/** The action of `import keys`. It reads its input twice: first to check all of it, then to write. */
import { isNotApplied, withOutcome } from '../../admin/failures.ts';
import type { Db } from '../../client/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { CommandContext } from '../command/context.ts';
import { inputName, withInputFile } from '../terminal/files.ts';
import type { Io } from '../terminal/io.ts';
import { type KeyLine, readKeyLines } from './key-lines.ts';

export interface ImportFlags {
  readonly ifAbsent?: boolean;
  readonly dryRun?: boolean;
}

/** Half of the lowest `maxTxnOps`, which leaves room for the nested steps of `--if-absent`. */
const BATCH_KEYS = 64;
const MAX_BATCH_BYTES = 256 * 1024;
/** Upper bound of the bytes that a step needs besides its key and value. */
const STEP_BYTES = 64;
/** The same for a put that is sent alone, with its message. */
const PUT_BYTES = 96;

export async function importKeys(
  context: CommandContext,
  io: Io,
  name: string,
  flags: ImportFlags,
): Promise<void> {
  const { db, out, printNotice, interrupt } = context;
  // The client learns the limits of the nodes with its first request.
  await db.txn({ do: [] });
  const { limits } = db.status();
  const check = ({ key, value }: KeyLine): void => {
    if (limits === null) return;
    checkSize('the key', key.length, limits.maxKeyBytes);
    checkSize('the value', value.length, limits.maxValueBytes);
    checkSize('the put', key.length + value.length + PUT_BYTES, limits.maxRequestBytes);
  };
  await withInputFile(io, name, interrupt, async (file) => {
    let total = 0;
    for await (const _ of readKeyLines(file, check, inputName(name))) {
      interrupt?.throwIfAborted();
      total += 1;
    }
    if (flags.dryRun === true) {
      return await out.printOne({
        json: { valid: total },
        raw: String(total),
        cells: [`the input is valid; keys: ${total}`],
      });
    }
    const lines = readKeyLines(file, check, inputName(name));
    let imported = 0;
    try {
      const maxBytes = Math.min(MAX_BATCH_BYTES, limits?.maxRequestBytes ?? MAX_BATCH_BYTES) - PUT_BYTES;
      for await (const batch of toBatches(lines, maxBytes)) imported += await putBatch(db, batch, flags);
    } catch (error) {
      printNotice(`the import stopped after ${imported} of ${total} keys; it is safe to rerun`);
      throw imported > 0 && isNotApplied(error) ? withOutcome(error, 'unknown') : error;
    }
    const skipped = total - imported;
    const sentence = `imported ${imported} ${imported === 1 ? 'key' : 'keys'}${skipped === 0 ? '' : `; ${skipped} already existed`}`;
    await out.printOne({ json: { imported, skipped }, raw: String(imported), cells: [sentence] });
  });
}

function checkSize(what: string, bytes: number, limit: number): void {
  if (bytes > limit) {
    throw new Error(`${what} is ${bytes} bytes, which exceeds the cluster limit of ${limit}`);
  }
}

async function* toBatches(
  lines: AsyncIterable<KeyLine>,
  maxBytes: number,
): AsyncGenerator<readonly KeyLine[]> {
  const batch = new Map<string, KeyLine>();
  let bytes = 0;
  for await (const line of lines) {
    // With `--if-absent`, a step has its key twice.
    const size = 2 * line.key.length + line.value.length + STEP_BYTES;
    const key = Buffer.from(line.key).toString('latin1');
    // A transaction may write a key only once.
    if (batch.has(key) || batch.size === BATCH_KEYS || (batch.size > 0 && bytes + size > maxBytes)) {
      yield [...batch.values()];
      batch.clear();
      bytes = 0;
    }
    batch.set(key, line);
    bytes += size;
  }
  if (batch.size > 0) yield [...batch.values()];
}

/** Returns the number of keys that were written. */
async function putBatch(
  db: Db,
  batch: readonly KeyLine[],
  { ifAbsent = false }: ImportFlags,
): Promise<number> {
  const [first] = batch;
  // A put of the largest size does not fit into a transaction.
  if (first !== undefined && batch.length === 1) {
    return await db.put(first.key, first.value, { ttlMs: first.remainingMs, ifAbsent }).then(
      () => 1,
      (error: unknown) => {
        if (QuorateError.is(error) && error.code === 'CONFLICT') return 0;
        throw error;
      },
    );
  }
  const puts = batch.map(({ key, value, remainingMs }) => ({ put: key, value, ttlMs: remainingMs }));
  if (!ifAbsent) return (await db.txn({ do: puts })).results.length;
  const steps = puts.map((put) => ({ txn: { when: [{ key: put.put, version: 0 }], do: [put] } }));
  return (await db.txn({ do: steps })).results.filter(({ succeeded }) => succeeded).length;
}
