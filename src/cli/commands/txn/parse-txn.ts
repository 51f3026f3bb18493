/** Converts the JSON of a transaction to the argument of `db.txn`, which checks the names and types of fields. */
import { checkNoUnknownFields } from '../../../client/arguments/checked-options.ts';
import type { LockToken, Range, Txn } from '../../../client/index.ts';
import { describeField, JsonError, parseStrictJson } from '../../../input/strict-json.ts';
import { fromBase64Json } from '../../../wire/bytes/json-bytes.ts';
import { invalidArgumentError, QuorateError, wrapError } from '../../../wire/errors.ts';
import { parseSequentialKey } from '../fence/command.ts';
import { rejectUnnamedInternalKeys } from '../keys/internal-keys.ts';

export function parseTxn(text: string): Txn {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the SDK checks it
    return parseStrictJson(text, reviveTxnValue) as Txn;
  } catch (error) {
    const details = error instanceof JsonError && QuorateError.is(error.cause) ? error.cause.details : {};
    throw wrapError('INVALID_ARGUMENT', 'invalid transaction', error, { details });
  }
}

/**
 * Creates the types that JSON lacks: bytes, 64-bit integers and fencing tokens. In the input, a fencing token
 * is written as the key of the lock's holder. As in all commands, a read has the keys of locks and queues.
 */
function reviveTxnValue(name: string, value: unknown): unknown {
  if (value === null) {
    // `jq` writes null for a field that its input lacks, so null must not select a default.
    const subject = name === '' || name.endsWith('[]') ? 'a value' : describeField(name);
    throw invalidArgumentError(`${subject} is null`, 'give it a value, or omit it');
  }
  if (name === 'fence' && typeof value === 'string') return parseFence(value);
  if (name === 'push') throw invalidArgumentError('only the SDK can push a job');
  if (name === 'by' || name === 'lease') return toBigInt(name, value);
  if (typeof value !== 'object' || Array.isArray(value)) return value;
  if ('b64' in value) return decodeBase64(value);
  if (name === 'fence') checkFenceFields(value);
  if (name === 'delete') checkDeleteRange(value);
  return name === 'scan' || name === 'count' ? { includeInternal: true, ...value } : value;
}

function checkDeleteRange(range: object): void {
  for (const [name, bound] of Object.entries(range)) {
    const isEmpty = bound === '' || (bound instanceof Uint8Array && bound.length === 0);
    if (!isEmpty || (name !== 'prefix' && name !== 'start')) continue;
    const hint = `check for an unset shell variable; to delete from the first key on, use "start": "\\u0000", or quorate delete --all for all keys`;
    throw invalidArgumentError(`the "${name}" of a delete is empty`, hint);
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the call checks it
  if (!('all' in range)) rejectUnnamedInternalKeys(range as Range);
}

/** The SDK ignores further fields, because a fence may be the handle of a lock. */
function checkFenceFields(fence: object): void {
  const owner = ['election', 'waitQueue'].find((each) => each in fence) ?? 'lock';
  checkNoUnknownFields('a fence', fence, [owner, 'token']);
}

function decodeBase64(json: object): Uint8Array {
  const bytes = fromBase64Json(json);
  if (bytes !== null) return bytes;
  const hint = 'pad base64 with = to a multiple of four characters';
  throw invalidArgumentError('bytes must be {"b64": "…"} with valid base64', hint);
}

function parseFence(text: string): LockToken {
  try {
    return parseSequentialKey(text);
  } catch (cause) {
    throw wrapError('INVALID_ARGUMENT', `invalid fence "${text}"`, cause);
  }
}

function toBigInt(name: string, value: unknown): bigint {
  if (typeof value === 'number' && Number.isInteger(value)) return BigInt(value);
  if (typeof value === 'string' && /^-?\d{1,20}$/.test(value)) return BigInt(value);
  throw invalidArgumentError(`the field "${name}" must be an integer, or a string of its digits`);
}
