/**
 * Lists the revisions that changed one key. The walk follows the key's own events, so other keys add no work.
 */
import type { MetadataQuery, MetadataResult, Revision } from '../contract/operation-and-query-types.ts';
import type { PageLimits } from '../contract/request.ts';
import { keyToLatin1 } from '../tables/key-text.ts';
import type { ReadView } from './historical-reads.ts';

export function runKeyHistoryQuery(
  view: ReadView,
  query: MetadataQuery<'keyHistory'>,
  limits: PageLimits,
): MetadataResult<'keyHistory'> {
  const max = query.limit === 0 ? limits.maxPageRecords : Math.min(query.limit, limits.maxPageRecords);
  const { compactRevision } = view.history;
  const revisions: Revision[] = [];
  for (const revision of revisionsOf(view, query)) {
    if (revisions.length === max) return { type: 'keyHistory', revisions, more: true, compactRevision };
    revisions.push(revision);
  }
  return { type: 'keyHistory', revisions, more: false, compactRevision };
}

function* revisionsOf(
  { records, history, revision }: ReadView,
  { key, maxRevision }: MetadataQuery<'keyHistory'>,
): Generator<Revision> {
  const { events, compactRevision } = history;
  const text = keyToLatin1(key);
  const newest = maxRevision === 0 ? revision : maxRevision;
  let event = records.lastEventBefore(events.firstEventAfterRevision(newest), text);
  // Events below the compact revision are skipped even if this node has not freed them, so that all nodes
  // return the same result.
  for (; event >= events.front && events.revision(event) >= compactRevision; event = events.previous(event)) {
    yield events.revision(event);
  }
  const oldest = Math.min(compactRevision, revision);
  const kept = records.readBeforeEvent(events.firstEventAfterRevision(oldest), text, key, 'nothing');
  if (kept !== null && kept.modRevision < compactRevision && kept.modRevision <= newest) yield oldest;
}
