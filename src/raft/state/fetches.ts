import type { LogFetch } from '../contract/io.ts';
import type { RaftState } from './raft-state.ts';

/**
 * Asks storage for a range of entries that are no longer in memory. Returns the id that the response will
 * carry.
 */
export function requestFetch({ fetches }: RaftState, range: Omit<LogFetch, 'fetch'>): number {
  fetches.lastId += 1;
  fetches.requests.push({ fetch: fetches.lastId, ...range });
  return fetches.lastId;
}
