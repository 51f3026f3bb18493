/**
 * Repairs the key of a registration after a put has detached it from its lease. Without a lease, the key
 * would outlive its process.
 *
 *   versions of the key, oldest first      the key
 *   our lease, none                        is ours: attach it again, or delete it if the registration stops
 *   our lease, another lease, none         belongs to a successor
 *   our lease, deleted, none               was lost, and the registration starts again
 */
import { hasCode } from '../../wire/errors.ts';
import type { Call } from '../requests/call.ts';
import type { CoordinationContext } from './lock-handle.ts';

/** How many versions are searched for the last lease, which a poll or a watch that lags may have missed. */
const HISTORY_LIMIT = 16;

/** The put by which a registration has taken its key. */
export interface RegistrationPut {
  readonly key: Uint8Array;
  readonly lease: bigint;
  readonly revision: number;
  /** The last lease with which a version of the key was seen. */
  seenLease: bigint;
}

/**
 * If the key is detached, calls `write` with its revision, and again after each conflict. `write` attaches the
 * key or deletes it.
 */
export async function writeIfDetached(
  { store }: CoordinationContext,
  call: Call,
  put: RegistrationPut,
  write: (revision: number) => Promise<unknown>,
): Promise<void> {
  // The deadline ends the loop if another client keeps writing the key.
  const keys = store(call.start());
  for (;;) {
    const { versions } = await keys.history(put.key, { limit: HISTORY_LIMIT });
    const current = versions[0]?.entry;
    if (current?.lease !== 0n || current.createRevision > put.revision) return;
    const lastLease = versions.find(({ entry }) => entry?.lease !== 0n)?.entry?.lease ?? put.seenLease;
    if (lastLease !== put.lease) return;
    try {
      await write(current.modRevision);
      return;
    } catch (error) {
      if (!hasCode(error, 'CONFLICT')) throw error;
    }
  }
}
