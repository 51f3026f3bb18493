/** The bound of the caches in this directory. */
export const MAX_CACHE_ENTRIES = 10_000;

/** Adds an entry as the newest, and drops the oldest from a full map. */
export function addToCache<V>(map: Map<string, V>, key: string, value: V): void {
  map.delete(key);
  const [oldest] = map.size === MAX_CACHE_ENTRIES ? map.keys() : [];
  if (oldest !== undefined) map.delete(oldest);
  map.set(key, value);
}
