/** Reads committed entries from a node's log, for `GET /v1/log`. */

import type { LogIndex } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { LogStore } from '../../storage/index.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import type { CommittedEntries } from '../admin/node-admin-deps.ts';

export interface CommittedLog {
  readonly clusterId: string;
  readonly raft: Pick<Raft, 'status' | 'termsThrough'>;
  readonly store: Pick<LogStore, 'read'>;
}

/** See `AdminRuntime.readLog`. A failed read fails only the request; the scrubber handles a corrupt log. */
export async function readCommittedEntries(
  { clusterId, raft, store }: CommittedLog,
  index: LogIndex,
  maxBytes: number,
): Promise<CommittedEntries> {
  // Applied entries are both committed and on this node's disk.
  const { base, lastApplied: lastIndex } = raft.status();
  if (index > lastIndex) {
    throw new QuorateError(
      'FUTURE_REVISION',
      `index ${index} is not committed; the log ends at ${lastIndex}`,
    );
  }
  const run = index < base.index ? undefined : raft.termsThrough(index).at(-1);
  if (run === undefined) throw compactedError(index);
  const after = { clusterId, index, term: run.term, termId: run.id };
  if (index === lastIndex) return { after, entries: [], lastIndex };
  return await new Promise((resolve, reject) => {
    store.read(index + 1, lastIndex, maxBytes, (cause, entries) => {
      if (cause !== null) {
        reject(new QuorateError('UNAVAILABLE', `failed to read the log: ${cause.message}`, { cause }));
      } else if (entries.length === 0) {
        reject(compactedError(index));
      } else {
        resolve({ after, entries, lastIndex });
      }
    });
  });
}

function compactedError(index: LogIndex): QuorateError {
  const hint = 'use another node, or save a snapshot and resume after its index';
  return errorWithHint('COMPACTED', `log entry ${index + 1} has been compacted on this node`, hint);
}
