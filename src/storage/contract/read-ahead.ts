/**
 * Reading a file takes a turn of the event loop each to open, read and close it. So this many reads keep a
 * disk busy.
 */
export const FILE_READ_AHEAD_COUNT = 3;

/**
 * Yields `read(0)`, `read(1)` and so on, until a result is null. The next `count` reads run while the caller
 * works on the last result. No read outlasts the iteration.
 */
export async function* readAhead<T>(
  count: number,
  read: (position: number) => Promise<T | null>,
): AsyncGenerator<T> {
  const begin = (position: number): Promise<T | null> => {
    const result = read(position);
    // A failure is thrown when the iteration reaches it.
    result.catch(() => {});
    return result;
  };
  const pending = Array.from({ length: count }, (_, position) => begin(position));
  try {
    for (let position = count; ; position += 1) {
      const current = (await pending.shift()) ?? null;
      if (current === null) return;
      pending.push(begin(position));
      yield current;
    }
  } finally {
    await Promise.allSettled(pending);
  }
}
