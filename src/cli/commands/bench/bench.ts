/**
 * The action of `bench`: a closed loop, in which each of several workers sends its next request after the
 * previous response.
 */
import { randomBytes } from 'node:crypto';
import { createHistogram } from 'node:perf_hooks';

import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { connectWithDeadlines } from '../../arguments/client-flags.ts';
import type { ConnectionSettings } from '../../cluster/connection.ts';
import { withCliUnavailableHint } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';

export type BenchOperation = 'put' | 'get';

export interface BenchFlags {
  readonly duration: number;
  readonly concurrency: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly prefix: string;
}

interface BenchContext {
  readonly connection: ConnectionSettings;
  readonly timeoutMs: number;
  readonly out: Output;
  readonly io: Io;
  readonly interrupt: AbortSignal;
}

const COLUMNS = ['OPERATION', 'REQUESTS', 'PER SECOND', 'P50', 'P99', 'MAX', 'ERRORS'];
const LEASE_TTL_MS = 30_000;
const MAX_DATA_BYTES = 256 * 1024 * 1024;
/** A request that the client rejects immediately must not be retried in a busy loop. */
const PAUSE_AFTER_ERROR_MS = 10;

export async function runBench(
  context: BenchContext,
  operations: readonly BenchOperation[],
  flags: BenchFlags,
): Promise<void> {
  const { connection, timeoutMs, out, io, interrupt } = context;
  const { keys, valueBytes, concurrency } = flags;
  if (keys * valueBytes > MAX_DATA_BYTES) {
    throw invalidArgumentError(
      `total data size (--keys * --value-bytes) must not exceed ${MAX_DATA_BYTES} bytes`,
    );
  }
  const prefix = `${flags.prefix}${randomBytes(8).toString('hex')}/`;
  const value = randomBytes(valueBytes);
  // Closing the client revokes its lease, which deletes the keys and rejects a put that is still in flight.
  await using db = await connectWithDeadlines(connection, timeoutMs);
  try {
    const lease = await db.lease({ ttlMs: LEASE_TTL_MS });
    const send = {
      put: (index: number) => db.put(prefix + (index % keys), value, { lease }),
      get: (index: number) => db.get(prefix + (index % keys)),
    };
    io.stderr.write(
      `${keys} keys of ${valueBytes} bytes under ${prefix}, ${concurrency} requests in flight\n`,
    );
    using filling = out.progress.start({ label: 'writing', unit: 'keys', total: keys });
    const fill = (index: number): Promise<void> => send.put(index).then(() => filling.advance());
    await inParallel(concurrency, (index) => index < keys && !interrupt.aborted, fill);
    const rows: OutputRow[] = [];
    for (const operation of operations) {
      interrupt.throwIfAborted();
      rows.push(await measure(operation, send[operation], flags, context));
    }
    await out.printMany(COLUMNS, rows);
    interrupt.throwIfAborted();
    await lease.revoke();
  } catch (error) {
    // An interrupt leaves no write in doubt: all keys are deleted with the lease.
    if (interrupt.aborted) throw new QuorateError('ABORTED', 'interrupted', { outcome: 'not-applied' });
    throw withCliUnavailableHint(error);
  }
}

async function measure(
  operation: BenchOperation,
  send: (index: number) => Promise<unknown>,
  { duration, concurrency }: BenchFlags,
  { interrupt, out }: BenchContext,
): Promise<OutputRow> {
  const micros = createHistogram();
  const failures = new Map<string, number>();
  const startMs = performance.now();
  const shouldContinue = (): boolean => performance.now() < startMs + duration && !interrupt.aborted;
  using task = out.progress.start({ label: `measuring ${operation}`, unit: 'ms', total: duration });
  await inParallel(concurrency, shouldContinue, async (index) => {
    const sentMs = performance.now();
    task.update(Math.min(sentMs - startMs, duration));
    try {
      await send(index);
      micros.record(Math.max(1, Math.round(1_000 * (performance.now() - sentMs))));
    } catch (error) {
      if (!QuorateError.is(error) || !(error.retryable || error.outcome === 'unknown')) throw error;
      failures.set(error.code, (failures.get(error.code) ?? 0) + 1);
      await sleep(systemClock, PAUSE_AFTER_ERROR_MS);
    }
  });
  if (!interrupt.aborted) task.finish();
  const requests = micros.count;
  const perSecond = Math.round((1_000 * requests) / (performance.now() - startMs));
  const times = [50, 99, 100].map((share) => (requests === 0 ? null : micros.percentile(share) / 1_000));
  const [p50Ms, p99Ms, maxMs] = times;
  const cells = [
    operation,
    String(requests),
    String(perSecond),
    ...times.map((ms) => (ms === null ? '-' : `${ms.toFixed(1)} ms`)),
    [...failures].map(([code, count]) => `${count} ${code}`).join(', ') || '0',
  ];
  const errors = Object.fromEntries(failures);
  return {
    json: { operation, requests, perSecond, p50Ms, p99Ms, maxMs, errors },
    raw: cells.join('\t'),
    cells,
  };
}

/**
 * Calls `step` with 0, 1, 2, … while `shouldContinue`. After a failure, it waits for the running steps and
 * then rejects.
 */
async function inParallel(
  workers: number,
  shouldContinue: (index: number) => boolean,
  step: (index: number) => Promise<unknown>,
): Promise<void> {
  const errors: unknown[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    while (errors.length === 0 && shouldContinue(next)) {
      next += 1;
      await step(next - 1).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  if (errors.length > 0) throw errors[0];
}
