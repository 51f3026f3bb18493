/**
 * The cost of the work for watches, and the size of its chunks. The scheduler limits the work in each turn.
 */
import type { Micros } from '../../scheduling/lane.ts';

/**
 * A watch that is catching up examines at most this many changes before the next watch is served. Reading and
 * encoding this many takes 2 or 3 ms. The limit also applies within a revision, which may have a million
 * changes.
 */
export const MAX_SCANNED_PER_CHUNK = 1_024;
/** A watch that is catching up is sent at most this many bytes before the next watch is served. */
export const MAX_CHUNK_BYTES = 512 * 1_024;
/**
 * A revision with at least this many changes to watched keys is too large to send at once. The affected
 * watches switch to catching up, and read the revision from history in chunks.
 */
export const MAX_SYNCED_CHANGES = 1_024;
/** The fixed cost of serving a watch that is catching up. Its range checks, changes and bytes cost extra. */
export const CHUNK_COST_US: Micros = 3.2;
/** The cost of checking whether a change is in a watched range. */
export const RANGE_CHECK_COST_US: Micros = 0.05;
/** The cost of reading one change from history. */
export const CHANGE_COST_US: Micros = 2.4;
/** Sending this many bytes of new changes takes a microsecond. They are encoded only once for all watches. */
export const SENT_BYTES_PER_US = 1_280;
/**
 * The node sends a change to at most this many watches before it checks whether to pause for other work. The
 * limit is needed because a hundred thousand watches may cover the same key. It can be high because each
 * watch takes only about 0.3 µs: all watches of a connection share one message.
 */
export const MAX_WATCHES_PER_STEP = 1_024;
/** The cost of each up-to-date watch that is notified, and of each change sent. */
export const NOTIFY_COST_US: Micros = 0.4;
/** The fixed cost of sending one message of watch events. Its bytes cost extra. */
export const MESSAGE_COST_US: Micros = 1.6;
/** The cost of removing a watch, and of rechecking its access permissions. */
export const MAINTENANCE_COST_US: Micros = 4;
/**
 * If sending live changes to watches lags by more than this many revisions, the affected watches switch to
 * reading from history. History cannot be freed past an unsent live change. So without this limit, history
 * would grow for as long as writes arrive faster than they are sent to watches.
 */
export const MAX_UNSENT_REVISIONS = 4_096;
/**
 * The most bytes of new changes sent to watches in one event-loop turn: in total (`all`) and per connection
 * (`each`). A watch that exceeds a limit reads the remaining changes from history later. Backpressure alone
 * would act too late: one change may go to ten thousand watches in a single turn, and the kernel buffers
 * megabytes for each connection.
 */
export const MAX_BYTES_PER_TURN = { all: 8 * 1024 * 1024, each: 512 * 1024 } as const;
/**
 * Each message counts toward `MAX_BYTES_PER_TURN` with this fixed overhead plus the size of its events. The
 * overhead matters because a small change may cause thousands of messages, one for each watched range that
 * contains the key.
 */
export const MESSAGE_OVERHEAD_BYTES = 512;
