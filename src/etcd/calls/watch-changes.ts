import type { LocalWatchMessage } from '../../api/local-client.ts';
import type { KeyRange } from '../../kv/contract/operation-and-query-types.ts';
import { errorFromFailedMessage } from '../../wire/messages/failure-to-error.ts';
import type { WireWatchEvent } from '../../wire/messages/watch-events.ts';
import type { CallContext } from '../contract/call-context.ts';
import type { EtcdError } from '../contract/etcd-errors.ts';

const WINDOW_BYTES = 64 * 1024;

/**
 * Watches `range` and yields each change, starting at revision `from`. Throws if the watch fails, if the call
 * ends, or if the call requires a leader and the node has lost it.
 */
export async function* watchChanges(
  range: KeyRange,
  from: number,
  { link, signal, node, requiresLeader }: CallContext,
): AsyncGenerator<WireWatchEvent> {
  const received: (LocalWatchMessage | { readonly type: 'leaderless'; readonly error: EtcdError })[] = [];
  let wake: (() => void) | null = null;
  const watchId = link.watch(
    { range, from, filter: 'all', previous: false, progressMs: 0, creditBytes: WINDOW_BYTES },
    (message) => {
      received.push(message);
      wake?.();
    },
  );
  const stopFollowing = requiresLeader
    ? node.leader.follow((error) => {
        received.push({ type: 'leaderless', error });
        wake?.();
      })
    : null;
  const stop = (): void => wake?.();
  signal.addEventListener('abort', stop);
  try {
    for (;;) {
      signal.throwIfAborted();
      const message = received.shift();
      if (message === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      } else if (message.type === 'leaderless') {
        // Thousands of calls can end at the same moment.
        await link.turn();
        throw message.error;
      } else if (message.type === 'failed') {
        throw errorFromFailedMessage(message);
      } else if (message.type === 'changes') {
        yield* message.events;
        link.grantWatchCredit(watchId, message.bytes);
      }
    }
  } finally {
    signal.removeEventListener('abort', stop);
    stopFollowing?.();
    link.cancel(watchId);
  }
}
