/** Checks the range of a delete, so that an unset variable cannot widen it to keys that it does not name. */
import { isObject } from '../../base/is-object.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { checkNoUnknownFields, describeValue } from './checked-options.ts';
import type { Key } from './keys.ts';
import type { Range } from './ranges.ts';

/**
 * A range to delete: `{ prefix }`, `{ start, end }` or `{ all: true }`. Unlike in a read, `end` is required
 * and must not be empty. An empty `prefix` or `start` is accepted only in a namespace that ends with a
 * separator, such as `/` or `:`.
 */
export type DeleteRange =
  | (Range & {
      /** Deletes the keys that begin with this prefix. */
      readonly prefix: Key;
      /** Not allowed with a prefix. */
      readonly all?: never;
    })
  | (Range & {
      /** The end of the range (exclusive). */
      readonly end: Key;
      /** Not allowed with a start. */
      readonly all?: never;
    })
  | (Pick<Range, 'includeInternal'> & {
      /**
       * Deletes all keys of the client, or all keys that begin with the prefix of the namespace. In the
       * namespace `tenant-1`, that includes the keys of `tenant-10`.
       */
      readonly all: true;
    });

/** ASCII punctuation, a space, a zero byte, or one of the four separator characters of ASCII. */
// oxlint-disable-next-line no-control-regex -- binary keys are separated by control characters
export const FINAL_SEPARATOR = /[\0\x1c-/:-@[-`{-~]$/u;

/** Replaces `{ all: true }` with the range that it selects, and returns any other target as it is. */
export function expandAll(target: DeleteRange): Range {
  if (!hasAllField(target)) return target;
  checkNoUnknownFields('a delete of all keys', target, ['all', 'includeInternal']);
  const all: unknown = target.all;
  if (all !== true) throw invalidArgumentError(`all must be true, not ${describeValue(all)}`);
  return { prefix: '', includeInternal: target.includeInternal };
}

/** Throws if `target`, which must be a valid range, has a bound that an unset variable would produce. */
export function checkDeleteBounds(target: DeleteRange, namespace: string): void {
  if (hasAllField(target)) return;
  if (target.prefix === undefined && (target.end ?? '').length === 0) {
    throw invalidArgumentError(
      'a range delete requires "end", which is missing or empty',
      'set "end" to the first key to keep, or delete by "prefix"',
    );
  }
  if ((target.prefix ?? target.start).length > 0 || FINAL_SEPARATOR.test(namespace)) return;
  const [bound, remedy] =
    target.prefix === undefined
      ? ['start', 'to delete from the first key on, pass start: "\\0"']
      : ['prefix', 'to delete all these keys, pass { all: true }'];
  if (namespace === '') {
    throw invalidArgumentError(
      `a delete with an empty "${bound}" would reach the keys of the whole store`,
      `check for an unset variable; ${remedy}`,
    );
  }
  throw invalidArgumentError(
    `a delete with an empty "${bound}" in the namespace ${describeValue(namespace)} would also reach ` +
      `the keys of ${describeValue(`${namespace}0`)}`,
    `end the namespace with a separator such as "/"; ${remedy}`,
  );
}

function hasAllField(target: DeleteRange): target is Extract<DeleteRange, { all: true }> {
  return isObject(target) && 'all' in target;
}
