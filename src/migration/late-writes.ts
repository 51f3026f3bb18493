/** Looks for writes that the source has accepted after its data was copied. */
import { keyToLatin1 } from '../kv/tables/key-text.ts';
import type { Revision } from '../ops/records.ts';
import { QuorateError } from '../wire/errors.ts';
import type { EtcdReader } from './etcd-reader.ts';
import { formatKeyForDisplay, type MigrationReporter } from './reporter.ts';

interface CopiedState {
  readonly revision: Revision;
  /** Returns the lease that a key had at that revision. */
  readonly leaseOf: (text: string) => bigint;
  readonly reporter: MigrationReporter;
}

const MAX_SHOWN_KEYS = 5;

/** Throws IMPORT_REJECTED if there are any. A source that was stopped meanwhile is only reported. */
export async function checkNoWritesAfterCutover(
  source: EtcdReader,
  { revision, leaseOf, reporter }: CopiedState,
): Promise<void> {
  const keys = new Set<string>();
  const endedLeases = new Set<bigint>();
  try {
    const reached = await source.readChanges(revision, await source.revision(), async (changes) => {
      for (const change of changes) {
        const { key } = change.record;
        if (
          keys.size < MAX_SHOWN_KEYS &&
          (await source.isWrite(change, leaseOf(keyToLatin1(key)), endedLeases))
        ) {
          keys.add(formatKeyForDisplay(key));
        }
      }
    });
    if (reached === null) keys.add('unknown keys (history compacted)');
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'UNAVAILABLE') throw error;
    reporter.notice(`failed to check the source for writes after revision ${revision}: ${error.message}`);
  }
  if (keys.size === 0) return;
  const message = `the copy is complete up to revision ${revision}, but is missing later writes to the source, including writes to ${[...keys].join(', ')}`;
  const hint = `a writer is still running. Stop it, and copy again into an empty cluster; etcdctl watch "" --prefix --rev ${revision + 1} shows the writes`;
  throw new QuorateError('IMPORT_REJECTED', message, { outcome: 'applied', details: { hint } });
}
