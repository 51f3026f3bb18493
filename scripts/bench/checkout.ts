/** The parts of a built checkout of Quorate: this tree, or the one that `--baseline` names. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';

import { attempt } from '../../test/support/engine/command.mjs';

export const THIS_CHECKOUT = path.resolve(import.meta.dirname, '../..');

/** @param {string} checkout */
export function commandLineOf(checkout) {
  return path.join(checkout, 'dist/bin/quorate.js');
}

/** @param {string} checkout @returns {Promise<typeof import('quorate-kv')>} */
export async function sdkOf(checkout) {
  return await import(pathToFileURL(path.join(checkout, 'dist/client/index.js')).href);
}

/** @param {string} checkout */
export async function commitOf(checkout) {
  const commit = await attempt('git', ['rev-parse', '--short=8', 'HEAD'], { cwd: checkout });
  return commit?.trim() ?? 'unknown';
}
