/** The limits for watches in one turn of the loop, so that other work is not delayed. */
import type { TurnLimits } from '../reads/turn-bytes.ts';

/**
 * The most changes that are examined for one watch that is catching up, before the next watch is served. Reading and
 * encoding them takes 2 or 3 ms. A single revision may have a million.
 */
export const LOOKS_PER_PIECE = 1_024;
/** The most bytes that one watch that is catching up is sent before the next watch is served. */
export const BYTES_PER_PIECE = 512 * 1_024;
/** If up-to-date watches need this many changes of one revision, they switch to reading it from history in pieces. */
export const FOLLOWED_MAX = 1_024;
/**
 * The work budget of one turn for all watches that are catching up, in cost units of about 0.05 µs: a millisecond or
 * two. Up-to-date watches have a separate budget of the same size.
 */
export const COST_PER_TURN = 32_768;
/**
 * The fixed cost of serving a watch that is catching up, in units of about 0.05 µs. Each change read adds
 * `COST_PER_CHANGE`, and each `BYTES_PER_LOOK` bytes sent add one unit.
 */
export const COST_PER_PIECE = 64;
export const COST_PER_CHANGE = 48;
export const BYTES_PER_LOOK = 64;
/**
 * The most up-to-date watches that are sent a change before the turn's budget is checked again. A hundred thousand may
 * watch the same key. Each takes about 0.3 µs, because all watches of a connection share one message.
 */
export const FOLLOWERS_PER_PIECE = 1_024;
/** The cost of each up-to-date watch that is notified, and of each change sent, in units of about 0.05 µs. */
export const COST_PER_FOLLOWER = 8;
/** The fixed cost of sending one message of watch events, in units of about 0.05 µs. Its bytes cost extra. */
export const COST_PER_MESSAGE = 32;
/**
 * Up-to-date watches that lag by more revisions than this switch to reading from history. Otherwise history could not
 * be freed while writes arrive faster than watches can be notified.
 */
export const REVISIONS_UNTOLD_MAX = 4_096;
/**
 * The most bytes sent to up-to-date watches in one turn; watches beyond the limit catch up from history later. One
 * change may go to ten thousand watches, and a slow connection is noticed only after the turn. `each` limits all
 * watches of one connection together, because the kernel buffers megabytes before there is backpressure.
 */
export const BYTES_PER_TURN: TurnLimits = { all: 8 * 1024 * 1024, each: 512 * 1024 };
/**
 * The bytes charged to the turn's limit for each message, in addition to its events. A small change may cause thousands
 * of messages, one for each watched range that contains it.
 */
export const BYTES_PER_MESSAGE = 512;
/**
 * How many watches are ended in a turn when there is no leader or their connections have closed. This takes about 4 ms,
 * and the node may have to take part in an election meanwhile.
 */
export const ENDS_PER_TURN = 1_000;
/** How many watches are checked again in a turn after the access rules have changed. */
export const CHECKS_PER_TURN = 1_000;
