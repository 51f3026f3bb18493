import { readFileSync } from 'node:fs';

import { isOutOfDescriptors } from '../../../storage/index.ts';

/**
 * Returns how many files and sockets this process may have open; null if the system does not say. Returns
 * `exhausted` if no descriptor is left to find that out.
 */
export function maxOpenFiles(): number | 'exhausted' | null {
  if (process.platform !== 'linux') return limitFromProcessReport();
  try {
    const limit = /^Max open files +(\d+)/mu.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return limit === undefined ? null : Number(limit);
  } catch (error) {
    return isOutOfDescriptors(error) ? 'exhausted' : limitFromProcessReport();
  }
}

let reported: number | null | undefined;

/** Takes the limit from the diagnostic report of Node.js. A report is slow, so only one is made. */
function limitFromProcessReport(): number | null {
  if (reported !== undefined) return reported;
  const limit: unknown = Object(process.report.getReport()).userLimits?.open_files?.soft;
  reported = typeof limit === 'number' ? limit : null;
  return reported;
}
