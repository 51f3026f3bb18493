/** Limits on the work for watches in one event-loop turn, so that other work is not delayed. */
import type { TurnLimits } from '../reads/turn-bytes.ts';

/**
 * The most changes that are examined for one watch that is catching up, before the next watch is served. Reading and
 * encoding this many takes 2 or 3 ms. A single revision may have a million changes.
 */
export const LOOKS_PER_PIECE = 1_024;
/** The most bytes that one watch that is catching up is sent before the next watch is served. */
export const BYTES_PER_PIECE = 512 * 1_024;
/**
 * If one revision has this many changes to watched keys, the up-to-date watches that need them fall behind, and read
 * that revision from history in pieces.
 */
export const FOLLOWED_MAX = 1_024;
/**
 * The work budget of one event-loop turn for all watches that are catching up, in cost units of about 0.05 µs: a
 * millisecond or two. Up-to-date watches have a separate budget of the same size.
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
 * The most up-to-date watches that are sent a change before the work budget is checked again. A hundred thousand
 * watches may cover the same key. Each watch takes only about 0.3 µs, because all watches of a connection share one
 * message.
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
 * The most bytes sent to up-to-date watches in one event-loop turn. Watches beyond the limit catch up from history
 * later. The limit is needed because one change may go to ten thousand watches, and backpressure is noticed only after
 * the turn. `each` is the limit per connection, because the kernel buffers megabytes before it signals backpressure.
 */
export const BYTES_PER_TURN: TurnLimits = { all: 8 * 1024 * 1024, each: 512 * 1024 };
/**
 * The overhead that each message adds to the count for `BYTES_PER_TURN`, besides its events. It matters because a small
 * change may cause thousands of messages, one for each watched range that contains the key.
 */
export const BYTES_PER_MESSAGE = 512;
/**
 * The most watches that are removed in one event-loop turn, when there is no leader or their connections have closed.
 * Removing this many takes about 4 ms. A longer pause could delay an election.
 */
export const ENDS_PER_TURN = 1_000;
/** The most watches whose access rights are rechecked in one event-loop turn, after the access rules have changed. */
export const CHECKS_PER_TURN = 1_000;
