/**
 * Counts the work of a state machine. The data structures charge it where they hash, compare, read or store
 * bytes, so an operation is counted without knowing of it. An estimate from the request would miss the stored
 * data that it touches, so a request of less than 1 KiB could crash every node.
 *
 *   figure    same on every node?                        decides
 *   workUs    no: a value may be on one node's disk      when a node pauses for other work
 *   tally     yes                                        whether a transaction fails; when a snapshot is due
 */

/**
 * Estimated CPU time in microseconds, for each byte or each time. These figures decide which operations
 * are rejected, also when a log is replayed, so changing one needs a feature level.
 */
export const COST_US = {
  /** A key is hashed or converted by a loop in JavaScript. */
  keyByte: 1 / 256,
  /** A value is hashed, copied or compared. */
  valueByte: 1 / 1_024,
  /** A response is copied and hashed for its session, or encoded for its client. */
  responseByte: 1 / 256,
  /** A loop passes an element of a list. */
  element: 1 / 64,
  /** A row of a table is examined. */
  row: 1,
  write: 3,
  /** The cost of reading a value on disk if it is in the page cache. */
  coldRead: 15,
  /** A list of access changes is applied, and its JSON is decoded or hashed. */
  accessChange: 10,
  /** Adding or removing the row of a login token. */
  login: 2,
  accessByte: 1 / 16,
  /** The JSON of a job's state is parsed, and written again. */
  jobStateByte: 1 / 64,
} as const;

/** The least that a step costs, so that work without charges also uses up a budget. */
export const MIN_STEP_US = 2;
/** A loop over parts of unknown cost yields after this much work. */
const FULL_STEP_US = 16;
/**
 * An entry pauses between two requests, or two jobs, after this much work. A full batch of small puts needs
 * less, which matters because reads and new writes wait while an entry is partly applied.
 */
export const YIELD_THRESHOLD_US = 8_192;
/**
 * A page of a scan or of watch events ends after waiting this long for values on disk, because the node does
 * nothing else meanwhile. On a network volume, that is about five values, whereas a full page takes 400 ms.
 */
export const MAX_PAGE_DISK_WAIT_US = 8_000;
/** The most that one read is charged for waiting, so that no principal pays for a pause of the process. */
const MAX_DISK_WAIT_US = 20_000;
/** What reading a record counts, in addition to its key and value. */
const READ_RECORD_BYTES = 64;

/** What the applied entries, or one query, have done. */
export class WorkCounters {
  readBytes = 0;
  readKeys = 0;
  /** The number of changes of records, leases and sessions. */
  writes = 0;
}

export class WorkMeter {
  #workUs = 0;
  #diskWaitUs = 0;
  #stepBeganAtUs = 0;
  /**
   * Work outside a step, such as reading for a snapshot or a watch, is counted in a tally that has no reader.
   */
  #tally = new WorkCounters();

  /** All work since the state machine was created. */
  get workUs(): number {
    return this.#workUs;
  }

  /** The part of `workUs` that was spent waiting for values on disk. */
  get diskWaitUs(): number {
    return this.#diskWaitUs;
  }

  /** The tally that was passed to the running `step`. */
  get tally(): Readonly<WorkCounters> {
    return this.#tally;
  }

  /** The work of the running step so far. */
  get stepUs(): number {
    return this.#workUs - this.#stepBeganAtUs;
  }

  /** Whether a generator should yield now. */
  get isStepFull(): boolean {
    return this.stepUs >= FULL_STEP_US;
  }

  /** Runs `work` until it yields or finishes, and counts its reads and writes in `tally`. */
  step<T>(work: Iterator<unknown, T>, tally: WorkCounters): IteratorResult<unknown, T> {
    const outside = this.#tally;
    this.#tally = tally;
    this.#stepBeganAtUs = this.#workUs;
    try {
      return work.next();
    } finally {
      this.#tally = outside;
      this.#workUs = Math.max(this.#workUs, this.#stepBeganAtUs + MIN_STEP_US);
    }
  }

  /** Adds work, given as a multiple of a figure of `COST_US`. */
  charge(costUs: number): void {
    this.#workUs += costUs;
  }

  /**
   * Counts a record that is examined. Neither the call nor `bytes` may depend on the node that applies the
   * entry.
   */
  countRead(bytes: number): void {
    this.#tally.readBytes += READ_RECORD_BYTES + bytes;
    this.#tally.readKeys += 1;
    this.#workUs += COST_US.row;
  }

  /** Counts the read of a value on disk. Any time beyond a read from the page cache counts as waiting. */
  countColdRead(bytes: number, measuredUs: number): void {
    const cachedUs = COST_US.coldRead + COST_US.valueByte * bytes;
    const waitUs = Math.min(MAX_DISK_WAIT_US, Math.max(0, measuredUs - cachedUs));
    this.#diskWaitUs += waitUs;
    this.#workUs += cachedUs + waitUs;
  }

  countWrite(): void {
    this.#tally.writes += 1;
    this.#workUs += COST_US.write;
  }
}
