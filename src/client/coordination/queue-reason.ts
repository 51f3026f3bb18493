/** Turns what a handler has thrown into the text that is stored with its job. */
import { encoder } from '../../wire/bytes/text-coders.ts';
import { isError } from '../../wire/thrown.ts';
import { describeValue } from '../arguments/checked-options.ts';

/** Workers read the states of many jobs at once, so these must stay small. It counts the bytes in JSON. */
const MAX_REASON_BYTES = 500;
/** The inner errors of an AggregateError that a reason names. */
const MAX_INNER_ERRORS = 8;

/** Never throws, because the attempt must be recorded as failed. */
export function reasonOf(thrown: unknown): string {
  let text: string;
  try {
    text = describe(thrown);
  } catch {
    text = describeValue(thrown);
  }
  let reason = '';
  let bytes = 0;
  for (const character of text) {
    bytes += encoder.encode(JSON.stringify(character)).length - '""'.length;
    if (bytes > MAX_REASON_BYTES) break;
    reason += character;
  }
  return reason;
}

function describe(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown);
  const message = 'message' in thrown ? describe(thrown.message ?? '') : '';
  const inner: readonly unknown[] = 'errors' in thrown && Array.isArray(thrown.errors) ? thrown.errors : [];
  const parts = [message, inner.slice(0, MAX_INNER_ERRORS).map(describe).join('; ')].filter(
    (part) => part !== '',
  );
  if (parts.length > 0) return parts.join(': ');
  if (isError(thrown)) return describe(thrown.name);
  const json = JSON.stringify(thrown, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
  return json ?? describeValue(thrown);
}
