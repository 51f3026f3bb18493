/** Classifies an application's values. The checks also work for values from other JavaScript realms. */

import { isObject } from '../../base/is-object.ts';
import { isErrorLike } from '../../base/thrown.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { compareKeys } from './keys.ts';

/** Returns the name of the built-in class, such as `Date`. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Deeply freezes a value that consists of plain objects, arrays and primitives. Returns false for any other
 * value.
 */
export function freezeIfPlain(value: unknown): boolean {
  // A work list instead of recursion, because decoded values can be cyclic or deeper than the stack.
  const parts = new Set([value]);
  for (const part of parts) {
    if (!isObject(part)) continue;
    if (!isPlain(part)) return false;
    for (const item of Object.values(part)) parts.add(item);
  }
  for (const part of parts) Object.freeze(part);
  return true;
}

/** Returns the result of the value's `toJSON` method, or the value if it has none. */
export function applyToJson(value: unknown, key = ''): unknown {
  const { toJSON }: { toJSON?: unknown } = Object(value);
  return typeof toJSON === 'function' ? toJSON.call(value, key) : value;
}

/** What an encoding preserves, compared with JSON. */
export interface Format {
  readonly name: string;
  /** A property name that the encoding changes. */
  readonly reservedKey?: string;
  /** Throws if the encoding cannot read back a container inside `depth` others. */
  readonly checkDepth?: (depth: number) => void;
  /** Describes the part of a string that the encoding changes; undefined if it preserves the string. */
  readonly lostText?: (text: string) => string | undefined;
  /** Returns the values nested in a type that the encoding adds to JSON; undefined for other types. */
  readonly extensionFields?: (value: unknown) => object | undefined;
}

/** Throws INVALID_ARGUMENT with the path of the first part of `root` that `format` would silently lose. */
export function checkEncodable(root: unknown, format: Format): void {
  const path: (string | number)[] = [];
  const ancestors: unknown[] = [];
  const reject = (what: string): never => {
    throw invalidArgumentError(`${format.name} cannot represent ${what} at ${['value', ...path].join('.')}`);
  };
  const visit = (given: unknown, isProperty: boolean): void => {
    const lost = typeof given === 'string' ? format.lostText?.(given) : undefined;
    if (lost !== undefined) reject(lost);
    if (isJsonPrimitive(given)) return;
    if (typeof Object(given).then === 'function') reject('a Promise (missing await?)');
    if (tagOf(given) === 'Date' && Number.isNaN(Number(given))) reject('an invalid Date');
    if (ancestors.includes(given)) reject('a circular reference');
    const value = format.extensionFields?.(given) ? given : applyToJson(given, String(path.at(-1) ?? ''));
    if (isJsonPrimitive(value)) return visit(value, isProperty);
    if (value === undefined && isProperty) return;
    const fields = format.extensionFields?.(value) ?? (hasFields(value) ? value : reject(describe(value)));
    format.checkDepth?.(ancestors.length);
    ancestors.push(given);
    for (const key of Array.isArray(fields) ? fields.keys() : Object.keys(fields)) {
      path.push(key);
      if (key === format.reservedKey) reject('the property name');
      visit(key, false);
      visit(Reflect.get(fields, key), typeof key === 'string');
      path.pop();
    }
    ancestors.pop();
  };
  if (root === undefined) reject('undefined');
  visit(root, false);
}

/**
 * Throws if a schema has turned a Promise or a Map into a plain object. Valibot's object and record schemas
 * accept both, and return an object without their content.
 */
export function checkNotDiscarded(input: unknown, output: unknown, path = 'value'): void {
  if (input === output || !isObject(input) || !isObject(output) || !isPlain(output)) return;
  if (['Promise', 'Map'].includes(tagOf(input)) && !Array.isArray(output)) {
    throw invalidArgumentError(`expected a plain object at ${path}, not ${describe(input)}`);
  }
  for (const [key, item] of Object.entries(output)) {
    checkNotDiscarded(Reflect.get(input, key), item, `${path}.${key}`);
  }
}

/**
 * Throws with the path of the first difference between a written value and the value that a read returns. The
 * order of properties does not matter, and an `undefined` property equals a missing one.
 */
export function checkUnchanged(
  written: unknown,
  read: unknown,
  encode: (value: unknown) => Uint8Array,
  path = 'value',
): void {
  if (written === read || Object.is(written, read)) return;
  if (!isObject(written) || !isObject(read) || !isSameApartFromFields(written, read, encode)) {
    throw invalidArgumentError(`${path} would change`);
  }
  // The encoding has covered the elements of a typed array, and `toJSON` decides which fields matter.
  if (ArrayBuffer.isView(written) || applyToJson(written) !== written) return;
  for (const key of Object.keys({ ...written, ...read })) {
    checkUnchanged(Reflect.get(written, key), Reflect.get(read, key), encode, `${path}.${key}`);
  }
}

/**
 * Compares the classes of two objects, and content such as the time of a Date, which only their encoding
 * shows.
 */
function isSameApartFromFields(a: object, b: object, encode: (value: unknown) => Uint8Array): boolean {
  if (tagOf(a) !== tagOf(b) || isPlain(a) !== isPlain(b)) return false;
  if (Array.isArray(a)) return a.length === Reflect.get(b, 'length');
  if (isPlain(a) && applyToJson(a) === a) return true;
  return compareKeys(encode(a), encode(b)) === 0;
}

function isJsonPrimitive(value: unknown): boolean {
  return value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
}

/**
 * Whether the value's content is in enumerable properties, unlike that of a Map or of a class with private
 * fields.
 */
function hasFields(value: unknown): value is object {
  if (!isObject(value)) return false;
  return isPlain(value) || (!isBuiltIn(value) && Object.keys(value).length > 0);
}

/**
 * Includes subclasses. Built-in classes define `Symbol.toStringTag` as a read-only value, not as a getter or
 * a field.
 */
function isBuiltIn(value: object): boolean {
  if (!(Symbol.toStringTag in value)) return tagOf(value) !== 'Object';
  const tag = Object.getOwnPropertyDescriptor(value, Symbol.toStringTag);
  if (tag?.writable === false && tag.configurable) return true;
  return isErrorLike(value) || ArrayBuffer.isView(value) || isBuiltIn(Object.getPrototypeOf(value) ?? {});
}

function describe(value: unknown): string {
  if (typeof value === 'object') return `an instance of ${value?.constructor?.name || tagOf(value)}`;
  return typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`;
}
