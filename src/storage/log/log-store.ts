/**
 * The durable log. Each write from the Raft core becomes one atomic, synced LevelDB batch. Only one batch is
 * written at a time; the core collects the changes that arrive meanwhile into its next write (group commit).
 */
import assert from 'node:assert/strict';
import { callbackify } from 'node:util';

import { sumBy } from '../../base/sum.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { DurableState, LogWrite } from '../../raft/contract/io.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { type EarlierLog, nameRules } from '../contract/earlier-formats.ts';
import { corruptError, ioError } from '../contract/errors.ts';
import type { ChainPoint } from '../contract/hash-chain.ts';
import type {
  EngineRecord,
  KeyValueEngine,
  LogCheck,
  LogCheckCursor,
  LogStore,
} from '../contract/interfaces.ts';
import { encodeBlock, packBlocks } from './block-codec.ts';
import { blockKey, stateKey } from './keys.ts';
import { checkBlocks } from './log-check.ts';
import { type CompactionStep, LogCompaction } from './log-compaction.ts';
import { LogReader } from './log-reader.ts';
import { keysFrom } from './log-records.ts';
import { encodeState, type StateRecord } from './state-record.ts';
import type { DurableWatermark, ScheduleTimer } from './watermark.ts';

/**
 * Size limit of a block of entries, in bytes. A block is read and checked as a whole. This size is small
 * enough for one append message, and large enough for the entries of one busy event-loop iteration.
 */
export const MAX_BLOCK_BYTES = 256 * 1024;
/**
 * Size of the cache of recently read entries, in bytes. It holds a few append messages for lagging followers.
 */
export const MAX_CACHE_BYTES = 4 * 1024 * 1024;
/**
 * The size limit of a "small" LevelDB batch, in bytes. After small batches, the log updates the watermark
 * file (its count of durable batches) less often, which saves syncs. Size is measured in bytes, because a
 * single entry can hold the requests of hundreds of clients.
 */
const MAX_SMALL_BYTES = 1_024;
/**
 * How long compacted entries may wait for deletion, in milliseconds. Normally the next write deletes them. If
 * no write comes within this time, the log writes an extra batch to delete them, because the disk space may
 * be needed.
 */
const IDLE_MS = 1_000;
/**
 * The pause between the batches that an idle log writes only to delete compacted blocks of entries. The pause
 * is short, because each batch deletes only a few blocks, and a log of 1 GB can have a million blocks.
 */
const COMPACTION_WRITE_INTERVAL_MS = 50;

export interface DurableLogOptions {
  readonly engine: KeyValueEngine;
  readonly earlierLog?: EarlierLog | undefined;
  readonly recovered: DurableState;
  readonly clusterTimeMs: number;
  readonly state: StateRecord;
  readonly maxBlockBytes: number;
  readonly maxCacheBytes: number;
  readonly schedule: ScheduleTimer;
  /**
   * Creates the writer of the watermark file, which records how far the log is durable. The writer must call
   * `onFailure` if a write fails; the log then stops accepting writes.
   */
  readonly watermark: (onFailure: (error: Error) => void) => DurableWatermark;
}

type LogWriteCallback = (error: Error | null) => void;

/**
 * The changes that truncate the log: the keys to delete, a shortened block to rewrite, and the log's new end.
 */
interface Truncation {
  readonly end: ChainPoint;
  readonly deletes: readonly Uint8Array[];
  readonly puts: readonly EngineRecord[];
}

export class DurableLog implements LogStore {
  readonly recovered: DurableState;
  readonly clusterTimeMs: number;
  readonly earlierLog: EarlierLog | undefined;
  readonly #engine: KeyValueEngine;
  readonly #reader: LogReader;
  readonly #compaction: LogCompaction;
  readonly #watermark: DurableWatermark;
  readonly #maxBlockBytes: number;
  readonly #schedule: ScheduleTimer;
  /**
   * The term, vote and log bounds of the newest durable batch. All entries up to its `end` are durable too.
   */
  #state: StateRecord;
  /**
   * Incremented before and after each batch that deletes blocks, so it is odd while such a batch is in
   * flight.
   */
  #deleteEpoch = 0;
  #busy = false;
  /** True while the log writes an extra batch that only deletes compacted blocks. */
  #isCompactionWrite = false;
  /**
   * Starts a write that was postponed because the log was busy deleting compacted blocks; null if no write is
   * waiting.
   */
  #deferredWrite: (() => void) | null = null;
  #cancelCompactionWrite: (() => void) | null = null;
  /**
   * True if no `write` call has arrived since the log last started a batch that only deletes compacted
   * blocks.
   */
  #isIdle = false;
  /** Called with the last removed index after each durable compaction step. Set by `compact`. */
  #onCompacted: (base: LogIndex) => void = () => {};
  #failure: Error | null = null;
  #closed = false;
  #released = false;
  #onIdle: (() => void) | null = null;

  constructor(options: DurableLogOptions) {
    this.recovered = options.recovered;
    this.clusterTimeMs = options.clusterTimeMs;
    this.earlierLog = options.earlierLog;
    this.#engine = options.engine;
    this.#reader = new LogReader(options.engine, options.maxCacheBytes, options.state.base.index);
    this.#compaction = new LogCompaction(options.engine, options.state.base, () =>
      this.#scheduleCompactionWrite(),
    );
    this.#schedule = options.schedule;
    this.#watermark = options.watermark((error) => this.#stopAfterFailure(error));
    this.#maxBlockBytes = options.maxBlockBytes;
    this.#state = options.state;
  }

  get baseIndex(): LogIndex {
    return this.#state.base.index;
  }

  get writes(): number {
    return this.#state.writes;
  }

  /**
   * Whether the log was closed without a failure. Only then may another log be opened on the same database.
   */
  get isClosedCleanly(): boolean {
    return this.#released;
  }

  /**
   * The error that stopped the log; null if there is none. It may come from a write that no caller awaited.
   */
  get failure(): Error | null {
    return this.#failure;
  }

  write(write: LogWrite, done: LogWriteCallback): void {
    assert(!this.#closed, 'the log is closed');
    assert(
      !this.#busy || (this.#isCompactionWrite && this.#deferredWrite === null),
      'writes to the log must not overlap',
    );
    this.#isIdle = false;
    if (this.#isCompactionWrite) this.#deferredWrite = () => this.#startWrite(write, done);
    else this.#startWrite(write, done);
  }

  #startWrite(write: LogWrite, done: LogWriteCallback): void {
    assertWriteContinuesLog(write, this.#state);
    assert(
      (write.truncateFrom ?? Infinity) > this.#compaction.through,
      'committed entries must not be truncated',
    );
    this.#busy = true;
    const from = write.truncateFrom;
    if (this.#failure !== null) queueMicrotask(() => this.#completeWrite(done));
    else if (from !== null && from <= this.#state.end.index) this.#truncateAndWriteBatch(from, write, done);
    else this.#watermark.whenBatchAllowed(() => this.#writeBatch(write, null, done));
  }

  #scheduleCompactionWrite(): void {
    if (this.#closed || this.#cancelCompactionWrite !== null) return;
    this.#cancelCompactionWrite = this.#schedule(
      this.#isIdle ? COMPACTION_WRITE_INTERVAL_MS : IDLE_MS,
      () => {
        this.#cancelCompactionWrite = null;
        if (this.#closed || this.#failure !== null || !this.#compaction.hasPendingStep) return;
        if (this.#busy) this.#scheduleCompactionWrite();
        else this.#writeCompactionOnly();
      },
    );
  }

  #writeCompactionOnly(): void {
    const { commitHint } = this.#state;
    this.#isCompactionWrite = true;
    this.#isIdle = true;
    // This empty write only serves to delete compacted blocks. If it fails, `#failure` stores the error, and
    // the next call of `write` reports it.
    this.#startWrite({ seq: 0, append: [], truncateFrom: null, hardState: null, commitHint }, () => {
      const next = this.#deferredWrite;
      this.#isCompactionWrite = false;
      this.#deferredWrite = null;
      next?.();
    });
  }

  compact(through: LogIndex, onCompacted: (base: LogIndex) => void): void {
    assert(through <= this.#state.end.index, 'the compaction index must not exceed the last index');
    this.#onCompacted = onCompacted;
    this.#compaction.allowCompactionThrough(
      through,
      through === this.#state.end.index ? this.#state.end : null,
    );
  }

  read(
    from: LogIndex,
    to: LogIndex,
    maxBytes: number,
    done: (error: Error | null, entries: readonly Entry[]) => void,
  ): void {
    const last = Math.min(to, this.#state.end.index);
    callbackify(() => this.#reader.read(from, last, maxBytes))((error: Error | null, entries) => {
      done(error, error === null ? entries.map((entry) => nameRules(entry, this.earlierLog)) : []);
    });
  }

  check(cursor: LogCheckCursor | null, done: (error: Error | null, checked: LogCheck) => void): void {
    const deleteEpoch = this.#deleteEpoch;
    const { base, end, writes } = this.#state;
    // A log that was never written to has no records to check.
    if (writes === 0) return queueMicrotask(() => done(null, { bytes: 0, next: null, corruptAt: null }));
    const after = cursor?.deleteEpoch === deleteEpoch ? cursor.after : base;
    callbackify(() => checkBlocks(this.#engine, after, end))((error: Error | null, checked) => {
      if (error !== null) return done(error, { bytes: 0, next: null, corruptAt: null });
      const { bytes, verifiedTo, hasMore, corruptAt } = checked;
      const next = { after: verifiedTo, deleteEpoch };
      // Report no corruption if a batch deleted blocks during the check: those blocks would look as if they
      // were lost.
      if (deleteEpoch % 2 === 1 || this.#deleteEpoch !== deleteEpoch) {
        return done(null, { bytes, next, corruptAt: null });
      }
      done(null, { bytes, next: hasMore ? next : null, corruptAt });
    });
  }

  /**
   * Waits for the write in progress, then records the log's end in the watermark file. Leaves the database
   * open, because the `DataDirectory` owns it.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#cancelCompactionWrite?.();
    await new Promise<void>((resolve) => {
      if (this.#busy) this.#onIdle = resolve;
      else resolve();
    });
    // The data directory keeps a closed log until it opens the next one. The callback would keep the caller's
    // state machine in memory meanwhile, when the node needs the room for the state of a snapshot.
    this.#onCompacted = () => {};
    if (this.#failure === null) {
      await new Promise<void>((resolve) => {
        this.#watermark.flush(resolve);
      });
      if (this.#failure !== null) throw this.#failure;
    }
    this.#watermark.stop();
    this.#released = this.#failure === null;
  }

  #writeBatch(write: LogWrite, truncation: Truncation | null, done: LogWriteCallback): void {
    if (this.#failure !== null) {
      this.#completeWrite(done);
      return;
    }
    const start = truncation?.end ?? this.#state.end;
    const compacted = this.#compaction.takeStep();
    const blocks = packBlocks(start, write.append, this.#maxBlockBytes);
    const state: StateRecord = {
      origin: this.#state.origin,
      writes: this.#state.writes + 1,
      hardState: write.hardState ?? this.#state.hardState,
      commitHint: write.commitHint,
      base: compacted?.base ?? this.#state.base,
      end: blocks.at(-1)?.end ?? start,
    };
    const puts = [
      ...(truncation?.puts ?? []),
      ...blocks.map((block) => ({ key: blockKey(block.previous.index + 1), value: block.value })),
      { key: stateKey(state.end.index), value: encodeState(state) },
    ];
    const deletes = [...(compacted?.deletes ?? []), ...(truncation?.deletes ?? [])];
    // Tell the `LogReader` which entries this batch deletes, before the batch is written. A concurrent read
    // may find the entries missing before the write's callback runs, and would otherwise report corruption.
    this.#reader.setBaseIndex(state.base.index);
    if (truncation !== null) this.#reader.beginTruncation();
    const putBytes = sumBy(puts, ({ value }) => value.length);
    const isSmall = truncation === null && write.hardState === null && putBytes <= MAX_SMALL_BYTES;
    const epochStep = deletes.length > 0 ? 1 : 0;
    this.#deleteEpoch += epochStep;
    this.#engine.write({ deletes, puts }, (error) => {
      this.#deleteEpoch += epochStep;
      if (error === null) this.#onBatchDurable(state, truncation, compacted, isSmall);
      else this.#stopAfterFailure(error);
      this.#completeWrite(done);
      if (error === null && compacted !== null) this.#onCompacted(compacted.base.index);
    });
  }

  #onBatchDurable(
    state: StateRecord,
    truncation: Truncation | null,
    compacted: CompactionStep | null,
    isSmall: boolean,
  ): void {
    this.#state = state;
    if (truncation !== null) this.#reader.endTruncation(truncation.end.index + 1);
    if (compacted !== null) this.#compaction.onStepDurable(compacted);
    this.#watermark.onBatchDurable({ writes: state.writes, end: state.end, isSmall });
  }

  /**
   * Truncates the log at `from` and executes the write. The watermark file records how far the log is
   * durable, so after a crash the truncated entries would look like lost data. To prevent that, this method
   * first lowers the watermark to the end of the last block that the truncation leaves unchanged.
   */
  #truncateAndWriteBatch(from: LogIndex, write: LogWrite, done: LogWriteCallback): void {
    callbackify(() => this.#planTruncation(from))((error: Error | null, plan) => {
      if (error === null) {
        this.#watermark.lowerBeforeTruncation(plan.intactEnd, () =>
          this.#writeBatch(write, plan.truncation, done),
        );
      } else {
        this.#stopAfterFailure(error);
        this.#completeWrite(done);
      }
    });
  }

  /**
   * Computes the changes that remove all entries from index `from` on. If `from` is in the middle of a block,
   * that block is rewritten with only its earlier entries.
   */
  async #planTruncation(
    from: LogIndex,
  ): Promise<{ readonly truncation: Truncation; readonly intactEnd: ChainPoint }> {
    const block = await this.#reader.blockAt(from);
    if (block === null) throw corruptError(`the block with index ${from} is missing from the log`);
    const intactEnd = block.previous;
    const kept = block.entries.filter((entry) => entry.index < from);
    const deletes = await keysFrom(this.#engine, block.previous.index + 1);
    if (kept.length === 0) return { truncation: { end: intactEnd, deletes, puts: [] }, intactEnd };
    const rest = encodeBlock(intactEnd, kept);
    const puts = [{ key: blockKey(intactEnd.index + 1), value: rest.value }];
    return { truncation: { end: rest.end, deletes, puts }, intactEnd };
  }

  /**
   * Records a failure and stops all further writes: after a failure LevelDB may acknowledge writes that it
   * then loses.
   */
  #stopAfterFailure(error: Error): void {
    this.#failure ??= ioError('the log could not be written', error);
    this.#watermark.stop();
  }

  #completeWrite(done: LogWriteCallback): void {
    this.#busy = false;
    done(this.#failure);
    if (!this.#busy) this.#onIdle?.();
  }
}

/**
 * Asserts that the write leaves no gap in the log, and appends no entry with a term above the stored current
 * term. The next start would reject such a log.
 */
function assertWriteContinuesLog({ truncateFrom, append, hardState }: LogWrite, state: StateRecord): void {
  const end = Math.min(state.end.index, (truncateFrom ?? Infinity) - 1);
  assert.equal(append[0]?.index ?? end + 1, end + 1, 'appended entries must be contiguous with the log');
  const term = (hardState ?? state.hardState).term;
  assert(
    (append.at(-1)?.term ?? 0) <= term,
    'the term of an appended entry must not exceed the current term',
  );
}
