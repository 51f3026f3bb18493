/** Tells the operator what could not be salvaged from a data directory. */
import type { SalvagedState } from '../../../restore/inspection/salvage.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import { withHint } from '../../terminal/format-error.ts';

export function describeDataLoss({ ignoredCorruption, losses }: SalvagedState): string[] {
  return [...ignoredCorruption.map((corruption) => `skipped corrupt data: ${corruption}`), ...losses];
}

/**
 * Closes the state and throws CORRUPT if it may lack acknowledged writes. `consent` says how to accept that.
 */
export function requireNoDataLoss(salvaged: SalvagedState, consent: string): void {
  if (salvaged.losses.length === 0) return;
  const { revision, keyCount } = salvaged.machine;
  salvaged.machine.close();
  const summary = `acknowledged writes may be lost: the data can be salvaged up to revision ${revision} (keys: ${keyCount})`;
  const hint = `nothing was changed. If you have no newer backup or copy, and accept the loss, ${consent}`;
  throw errorWithHint('CORRUPT', [summary, ...describeDataLoss(salvaged)].join('; '), hint);
}

/** Converts a failed system call to IO_FAILED, and replaces the hints that are meant for a starting node. */
export function toSalvageError(dataDir: string, error: unknown): unknown {
  const hint =
    'check the disk (space, permissions, health) and rerun the command. If a file stays unreadable, use a copy made with ddrescue';
  if (Error.isError(error) && 'syscall' in error) {
    return errorWithHint('IO_FAILED', `${dataDir}: ${error.message}`, hint, { cause: error });
  }
  if (!QuorateError.is(error)) return error;
  if (error.code === 'DATA_LOCKED') {
    return withHint(
      error,
      'stop the node that uses this directory; to back up a running cluster, use snapshot save --endpoints',
    );
  }
  return error.code === 'IO_FAILED' ? withHint(error, hint) : error;
}
