/** Keeps a range delete away from the keys of locks and queues that it does not name. */
import { hiddenRangesOf, isInRange } from '../../../client/arguments/internal-keys.ts';
import { compareKeys } from '../../../client/arguments/keys.ts';
import { type Range, toKeyRange } from '../../../client/arguments/ranges.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import { WAIT_QUEUE_KINDS, waitQueueNamePrefix } from '../../../wire/keys/wait-queue-keys.ts';

/** The SDK skips these keys, except in a range within `~`, such as the prefix `"~$UNSET"`. That is rejected. */
export function rejectUnnamedInternalKeys(target: Range): void {
  const range = toKeyRange(target, undefined);
  if (target.includeInternal === true || hiddenRangesOf(range).length > 0) return;
  const reached = WAIT_QUEUE_KINDS.map((kind) => waitQueueNamePrefix(kind, '')).filter((prefix) => {
    const first = Buffer.from(prefix);
    return isInRange(first, range) && compareKeys(range.start, first) < 0;
  });
  if (reached.length === 0) return;
  throw invalidArgumentError(
    `the range would also delete the internal keys under ${reached.join(', ')}`,
    'use a longer prefix; to remove locks or jobs, use quorate unlock or quorate queue purge',
  );
}
