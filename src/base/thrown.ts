/**
 * Inspects thrown values. `instanceof Error` is false for an error from another JavaScript realm. In Jest's
 * sandbox, that includes every error of Node.js itself.
 */

/**
 * Whether `value` is an error, also if an application or a browser made it. `Error.isError` alone is false for
 * errors that only inherit from `Error.prototype`, and for a DOMException in Safari, Bun and jsdom.
 */
export function isErrorLike(value: unknown): value is Error {
  return value instanceof Error || Error.isError(value);
}

/** Returns the message of an error, and any other thrown value as text. */
export function messageOf(thrown: unknown): string {
  return isErrorLike(thrown) ? thrown.message : String(thrown);
}

/** Returns the operating system's name of an error, such as ENOENT. */
export function errorCodeOf(error: unknown): string | undefined {
  return isErrorLike(error) && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}
