import type { WatchMessage } from '../../api/local-client.ts';
import type { KeyRange } from '../../kv/contract/operation.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import type { WatchEvent } from '../../wire/messages/watch-events.ts';
import type { NodeLink } from './node-link.ts';

const WINDOW_BYTES = 64 * 1024;

/**
 * Watches `range` and yields each change, starting at revision `from`. Throws if the watch fails or `signal` aborts.
 */
export async function* changes(
  range: KeyRange,
  from: number,
  { link, signal }: { readonly link: NodeLink; readonly signal: AbortSignal },
): AsyncGenerator<WatchEvent> {
  const heard: WatchMessage[] = [];
  let wake: (() => void) | null = null;
  const number = link.watch(
    { range, from, filter: 'all', previous: false, progressMs: 0, creditBytes: WINDOW_BYTES },
    (news) => {
      heard.push(news);
      wake?.();
    },
  );
  const stop = (): void => wake?.();
  signal.addEventListener('abort', stop);
  try {
    for (;;) {
      signal.throwIfAborted();
      const news = heard.shift();
      if (news === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      } else if (news.type === 'failed') {
        throw fromFailedMessage(news);
      } else if (news.type === 'changes') {
        yield* news.events;
        link.credit(number, news.bytes);
      }
    }
  } finally {
    signal.removeEventListener('abort', stop);
    link.cancel(number);
  }
}
