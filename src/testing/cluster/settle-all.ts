/**
 * Like `Promise.all`, but rejects only when all have settled, so that nothing is still starting during a
 * cleanup.
 */
export async function settleAll<T>(promises: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(promises);
  return await Promise.all(promises);
}
