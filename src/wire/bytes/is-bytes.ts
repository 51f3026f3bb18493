/**
 * Whether `value` is a Uint8Array. Unlike `instanceof`, this also recognizes an array from another JavaScript
 * realm, such as an array that Node.js created and passed to code running in jsdom.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array ||
    (ArrayBuffer.isView(value) && Object.prototype.toString.call(value) === '[object Uint8Array]')
  );
}
