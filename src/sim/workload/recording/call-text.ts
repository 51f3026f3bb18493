/** Formats a request or response as a single line for the simulation trace. */
export function textOf(value: object): string {
  return JSON.stringify(value, (_key, each: unknown) => {
    if (typeof each === 'bigint') return `${each}`;
    if (each instanceof Uint8Array) return Buffer.from(each).toString();
    return isBufferJson(each) ? Buffer.from(each.data).toString() : each;
  });
}

/** Whether the value is the result of `Buffer.toJSON`, which JSON.stringify calls before the replacer. */
function isBufferJson(value: unknown): value is { readonly data: readonly number[] } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'type' in value &&
    value.type === 'Buffer' &&
    'data' in value
  );
}
