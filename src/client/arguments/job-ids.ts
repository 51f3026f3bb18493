/**
 * Converts between the id of a job that applications see, such as `42-1`, and the padded one that ends its
 * keys.
 */
import { invalidArgumentError } from '../../wire/errors.ts';
import { parseStoredJobId, storedJobId } from '../../wire/keys/queue-keys.ts';
import { describeValue } from './checked-options.ts';

export function jobIdOf({
  pushRevision,
  ordinal,
}: Readonly<Record<'pushRevision' | 'ordinal', number>>): string {
  return ordinal === 0 ? String(pushRevision) : `${pushRevision}-${ordinal}`;
}

export function storedJobIdFromKey(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

export function jobIdFromKey(key: string): string {
  const parts = parseStoredJobId(storedJobIdFromKey(key));
  return parts === null ? key : jobIdOf(parts);
}

export function toStoredJobId(id: string): string {
  const [, revision, ordinal = 0] = /^(\d{1,16})(?:-(\d{1,5}))?$/u.exec(id) ?? [];
  if (revision !== undefined) return storedJobId(Number(revision), Number(ordinal));
  const message = `expected a job ID returned by push, such as "42" or "42-1", not ${describeValue(id)}`;
  throw invalidArgumentError(message);
}
