import type { Core, ServedPull } from '../state/core.ts';
import { reasonToKeepLeader } from './election.ts';
import type { Entry } from '../contract/entry.ts';
import type { Fetch } from '../contract/io.ts';
import type { Pull } from '../contract/message.ts';
import type { MemberId, Millis, Position } from '../contract/types.ts';

/**
 * Sends log entries to a pre-candidate that needs them to win an election (catch-up.ts). Replying changes no durable
 * state. A node that hears from a leader ignores the request, because the leader will send the entries.
 */
export function onPull(core: Core, message: Pull, now: Millis): void {
  if (reasonToKeepLeader(core, message.from, now) !== null) return;
  const asked = message.after;
  // Find the last position at or before `asked` at which the two logs can match.
  const prev = core.log.lastWithTermAtMost(asked.index, asked.term);
  if (prev === null) return answer(core, message.from, asked, { index: 0, term: 0 }, []);
  if (prev.index === core.log.lastIndex) return answer(core, message.from, asked, prev, []);
  if (prev.index + 1 < core.log.tailFirst) {
    core.serving = { to: message.from, asked, prev, fetch: null };
    return;
  }
  const entries = core.log.slice(prev.index + 1, core.log.lastIndex, core.options.appendBytesMax);
  answer(core, message.from, asked, prev, entries);
}

/**
 * Requests a storage read if a pre-candidate has asked for entries that are no longer in memory. At most one read is
 * requested for each pull request.
 */
export function orderPulled(core: Core, fetches: Fetch[]): void {
  const { serving } = core;
  if (serving === null || serving.fetch !== null) return;
  const from = serving.prev.index + 1;
  const to = core.log.tailFirst - 1;
  if (from > to || core.log.isCompacted(from)) {
    core.serving = null; // The range was truncated or compacted after the pull arrived.
    return;
  }
  core.fetches.lastId += 1;
  serving.fetch = core.fetches.lastId;
  const { appendBytesMax: bytesMax } = core.options;
  fetches.push({ fetch: serving.fetch, purpose: 'election', from, to, bytesMax });
}

/**
 * Sends the entries read from storage to the pre-candidate that asked for them. Sends nothing if the entries were
 * truncated or compacted during the read.
 */
export function onPullFetched(core: Core, serving: ServedPull, entries: readonly Entry[]): void {
  core.serving = null;
  if (entries.length === 0) return;
  const { to, asked, prev } = serving;
  const holds = (place: Position): boolean => core.log.termAt(place.index) === place.term;
  if (holds(prev) && entries.every(holds)) answer(core, to, asked, prev, entries);
}

function answer(core: Core, to: MemberId, asked: Position, prev: Position, entries: readonly Entry[]): void {
  core.outbox.push({ type: 'pullReply', from: core.id, to, term: core.term, asked, prev, entries });
}
