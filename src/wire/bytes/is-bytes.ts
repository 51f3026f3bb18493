/**
 * Whether `value` is a Uint8Array. Unlike `instanceof`, this also recognises arrays from another JavaScript realm, such
 * as those of Node.js in a simulated browser.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || Object.prototype.toString.call(value) === '[object Uint8Array]';
}
