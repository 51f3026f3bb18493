import { isNodejsTooOld, nodejsTooOldMessage } from '../base/nodejs-version.ts';
import { QuorateError } from '../wire/errors.ts';

/** Throws CONFIG_INVALID on an older Node.js, where a missing function would otherwise fail a later call. */
export function checkNodejsVersion(version: string): void {
  if (isNodejsTooOld(version)) throw new QuorateError('CONFIG_INVALID', nodejsTooOldMessage(version));
}
