/**
 * Adds a `toJSON` method that writes the result's bigint fields as decimal strings, because `JSON.stringify`
 * throws on a bigint. The fields themselves stay bigints.
 */
export function withBigintJson<T extends object>(result: T): T {
  return Object.defineProperty(result, 'toJSON', { value: stringifyBigints });
}

function stringifyBigints(this: object): object {
  const fields = Object.entries(this).map(([name, value]: [string, unknown]) => [
    name,
    typeof value === 'bigint' ? String(value) : value,
  ]);
  return Object.fromEntries(fields);
}
