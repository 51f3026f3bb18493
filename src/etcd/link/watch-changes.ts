import type { LocalWatchMessage } from '../../api/local-client.ts';
import type { KeyRange } from '../../kv/contract/operation-and-query-types.ts';
import { errorFromFailedMessage } from '../../wire/failure-to-error.ts';
import type { WireWatchEvent } from '../../wire/messages/watch-events.ts';
import type { NodeLink } from './node-link.ts';

const WINDOW_BYTES = 64 * 1024;

/**
 * Watches `range` and yields each change, starting at revision `from`. Throws if the watch fails or `signal` aborts.
 */
export async function* watchChanges(
  range: KeyRange,
  from: number,
  { link, signal }: { readonly link: NodeLink; readonly signal: AbortSignal },
): AsyncGenerator<WireWatchEvent> {
  const received: LocalWatchMessage[] = [];
  let wake: (() => void) | null = null;
  const watchId = link.watch(
    { range, from, filter: 'all', previous: false, progressMs: 0, creditBytes: WINDOW_BYTES },
    (message) => {
      received.push(message);
      wake?.();
    },
  );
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
      } else if (message.type === 'failed') {
        throw errorFromFailedMessage(message);
      } else if (message.type === 'changes') {
        yield* message.events;
        link.grantWatchCredit(watchId, message.bytes);
      }
    }
  } finally {
    signal.removeEventListener('abort', stop);
    link.cancel(watchId);
  }
}
