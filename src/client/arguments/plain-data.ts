/** Classifies an application's values. The checks also work for values from other JavaScript realms. */
import { invalidArgumentError } from '../../wire/errors.ts';
import { isError } from '../../wire/thrown.ts';

/** Returns the name of the built-in class, such as `Date`. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Deeply freezes a value that consists of plain objects, arrays and primitives. Returns false for any other value. */
export function freezeIfPlain(value: unknown): boolean {
  // A work list instead of recursion, because decoded values can be cyclic or deeper than the stack.
  const parts = new Set([value]);
  for (const part of parts) {
    if (typeof part !== 'object' || part === null) continue;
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
  readonly losesLoneSurrogates?: boolean;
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
    if (format.losesLoneSurrogates && typeof given === 'string' && /\p{Surrogate}/u.test(given))
      reject('a lone surrogate');
    if (isJsonPrimitive(given)) return;
    if (typeof Object(given).then === 'function') reject('a Promise (missing await?)');
    if (tagOf(given) === 'Date' && Number.isNaN(Number(given))) reject('an invalid Date');
    if (ancestors.includes(given)) reject('a circular reference');
    const value = format.extensionFields?.(given) ? given : applyToJson(given, String(path.at(-1) ?? ''));
    if (isJsonPrimitive(value)) return visit(value, isProperty);
    if (value === undefined && isProperty) return;
    const fields = format.extensionFields?.(value) ?? (hasFields(value) ? value : reject(describe(value)));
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

function isJsonPrimitive(value: unknown): boolean {
  return value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
}

/** Whether the value's content is in enumerable properties, unlike that of a Map or of a class with private fields. */
function hasFields(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  return isPlain(value) || (!isBuiltIn(value) && Object.keys(value).length > 0);
}

/** Includes subclasses. Built-in classes define `Symbol.toStringTag` as a read-only value, not as a getter or a field. */
function isBuiltIn(value: object): boolean {
  if (!(Symbol.toStringTag in value)) return tagOf(value) !== 'Object';
  const tag = Object.getOwnPropertyDescriptor(value, Symbol.toStringTag);
  if (tag?.writable === false && tag.configurable) return true;
  return isError(value) || ArrayBuffer.isView(value) || isBuiltIn(Object.getPrototypeOf(value) ?? {});
}

function describe(value: unknown): string {
  if (typeof value === 'object') return `an instance of ${value?.constructor?.name || tagOf(value)}`;
  return typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`;
}
