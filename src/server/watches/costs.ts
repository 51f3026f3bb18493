/** Limits on the work for watches in one event-loop turn, so that other work is not delayed. */
import type { TurnLimits } from '../reads/turn-bytes.ts';

/**
 * A watch that is catching up examines at most this many changes before the next watch is served. Reading and encoding
 * this many takes 2 or 3 ms. The limit also applies within a revision, which may have a million changes.
 */
export const LOOKS_PER_PIECE = 1_024;
/** A watch that is catching up is sent at most this many bytes before the next watch is served. */
export const BYTES_PER_PIECE = 512 * 1_024;
/**
 * A revision with at least this many changes to watched keys is too large to send at once. The affected watches switch
 * to catching up, and read the revision from history in pieces.
 */
export const FOLLOWED_MAX = 1_024;
/**
 * The work budget of one event-loop turn for all watches that are catching up, in cost units of about 0.05 µs: a
 * millisecond or two. Up-to-date watches have a separate budget of the same size.
 */
export const COST_PER_TURN = 32_768;
/**
 * The fixed cost of serving a watch that is catching up, in units of about 0.05 µs. The variable cost is
 * `COST_PER_CHANGE` for each change that is read, plus one unit for every `BYTES_PER_LOOK` bytes that are sent.
 */
export const COST_PER_PIECE = 64;
export const COST_PER_CHANGE = 48;
export const BYTES_PER_LOOK = 64;
/**
 * The node sends a change to at most this many watches before it checks whether to pause for other work. The limit is
 * needed because a hundred thousand watches may cover the same key. It can be high because each watch takes only about
 * 0.3 µs: all watches of a connection share one message.
 */
export const FOLLOWERS_PER_PIECE = 1_024;
/** The cost of each up-to-date watch that is notified, and of each change sent, in units of about 0.05 µs. */
export const COST_PER_FOLLOWER = 8;
/** The fixed cost of sending one message of watch events, in units of about 0.05 µs. Its bytes cost extra. */
export const COST_PER_MESSAGE = 32;
/**
 * If sending live changes to watches lags by more than this many revisions, the affected watches switch to reading from
 * history. History cannot be freed past an unsent live change. So without this limit, history would grow for as
 * long as writes arrive faster than they are sent to watches.
 */
export const REVISIONS_UNTOLD_MAX = 4_096;
/**
 * The most bytes of new changes sent to watches in one event-loop turn: in total (`all`) and per connection (`each`). A
 * watch that exceeds a limit reads the remaining changes from history later. Backpressure alone would act too late: one
 * change may go to ten thousand watches in a single turn, and the kernel buffers megabytes for each connection.
 */
export const BYTES_PER_TURN: TurnLimits = { all: 8 * 1024 * 1024, each: 512 * 1024 };
/**
 * Each message counts towards `BYTES_PER_TURN` with this fixed overhead plus the size of its events. The overhead
 * matters because a small change may cause thousands of messages, one for each watched range that contains the key.
 */
export const BYTES_PER_MESSAGE = 512;
/**
 * The most watches that are removed in one event-loop turn after the leader is lost or connections have closed.
 * Removing this many takes about 4 ms. Blocking the loop for longer could delay an election.
 */
export const ENDS_PER_TURN = 1_000;
/** The most watches whose access rights are rechecked in one event-loop turn, after the access rules have changed. */
export const CHECKS_PER_TURN = 1_000;
