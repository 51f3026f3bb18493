/**
 * Inspects thrown values. `instanceof Error` is false for an error from another JavaScript realm. In Jest's
 * sandbox, that includes every error of Node.js itself.
 */

/** Whether `value` is an error, from any realm. */
export function isError(value: unknown): value is Error {
  if (value instanceof Error) return true;
  const tag = Object.prototype.toString.call(value);
  return tag === '[object Error]' || tag === '[object DOMException]';
}

/** Returns the message of an error, and any other thrown value as text. */
export function messageOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/** Returns the operating system's name of an error, such as ENOENT. */
export function errorCodeOf(error: unknown): string | undefined {
  return isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}
