/** Whether a value is an object, which includes arrays, but neither null nor functions. */
export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
