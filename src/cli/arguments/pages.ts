import type { ListPage } from '../../client/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import { withHint } from '../terminal/format-error.ts';

/** Yields the items of all pages of a list of the SDK. */
export async function* allPages<Item>(
  list: (after: string | undefined) => Promise<ListPage<Item>>,
): AsyncGenerator<Item> {
  let after: string | undefined;
  do {
    const page = await list(after).catch(rethrowWithPrefixHint);
    yield* page.items;
    after = page.next;
  } while (after !== undefined);
}

function rethrowWithPrefixHint(error: unknown): never {
  if (!QuorateError.is(error) || error.code !== 'PERMISSION_DENIED') throw error;
  throw withHint(
    error,
    'specify a PREFIX (and, for locks, a --kind) that you can access, such as app/ for the permission use app/*',
  );
}
