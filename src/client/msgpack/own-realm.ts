/**
 * Converts values to the classes of this JavaScript realm. msgpackr recognizes classes with `instanceof`, so
 * without this it would silently store a Set from another realm as `{}`, and a Date as a string.
 */
import { isObject } from '../../base/is-object.ts';
import { isErrorLike } from '../../base/thrown.ts';
import { applyToJson, tagOf } from '../arguments/plain-data.ts';

interface BufferClass {
  from(memory: ArrayBufferLike, offset: number, length: number): Uint8Array;
}

/** Read when the module loads, as msgpackr does. Fake timers replace the global class later. */
const OwnDate = Date;
/**
 * A bundler may supply `Buffer` without making it a property of `globalThis`, as Next.js does for its edge
 * runtime.
 */
// oxlint-disable-next-line no-restricted-globals -- it is used only if it exists
const OwnBuffer: BufferClass | undefined = typeof Buffer === 'undefined' ? undefined : Buffer;
const TypedArray: new () => object = Object.getPrototypeOf(Uint8Array);

/** msgpackr writes any other typed array, such as a `Float16Array`, with a type code that it cannot read. */
const SCALAR_TAG =
  /^(?:Date|DataView|ArrayBuffer|(?:Big)?(?:Int|Uint)(?:8|16|32|64)(?:Clamped)?Array|Float(?:32|64)Array)$/u;
const ERROR_FIELDS = ['name', 'message', 'cause', 'errors'];

/**
 * Returns the values nested in a type that msgpackr preserves and JSON does not; undefined for other types.
 */
export function extensionFields(value: unknown): object | undefined {
  if (value === undefined || typeof value === 'number' || typeof value === 'bigint') return [];
  if (isA(value, 'Set')) return [...value];
  if (isA(value, 'RegExp')) return { source: value.source };
  if (isErrorLike(value)) {
    // To read an error, msgpackr calls the property of that name in a plain object.
    if (value.name in Object.prototype) return undefined;
    return Object.fromEntries(ERROR_FIELDS.map((name) => [name, Reflect.get(value, name)]));
  }
  return SCALAR_TAG.test(tagOf(value)) ? [] : undefined;
}

/**
 * Returns a Buffer over the same memory, if the runtime has that class. msgpackr copies each binary value
 * into a new instance of its input's class, so this makes a Buffer read back as a Buffer.
 */
export function asBuffer(bytes: Uint8Array): Uint8Array {
  return OwnBuffer?.from(bytes.buffer, bytes.byteOffset, bytes.length) ?? bytes;
}

/** Returns `value` with all its parts in this realm. It does not change `value`. */
export function toCurrentRealm(value: unknown): unknown {
  if (!isObject(value)) return value;
  if (ArrayBuffer.isView(value)) return convertView(value);
  if (isA(value, 'Date')) return new OwnDate(value.getTime());
  // As in msgpackr, `toJSON` comes before the class.
  const replacement = applyToJson(value);
  if (replacement !== value) return toCurrentRealm(replacement);
  if (isA(value, 'Set')) return new Set(convertAll([...value]));
  if (Array.isArray(value)) return convertAll(value);
  if (isA(value, 'RegExp')) return new RegExp(value.source, value.flags);
  if (isA(value, 'ArrayBuffer')) return new Uint8Array(value).slice().buffer;
  return isErrorLike(value) ? convertError(value) : convertFields(value);
}

function convertFields(value: object): object {
  const items = Object.values(value);
  const converted = convertAll(items);
  if (converted === items && value.constructor === Object) return value;
  return Object.fromEntries(Object.keys(value).map((name, at) => [name, converted[at]]));
}

/** Returns the list itself if no item has changed. */
function convertAll(items: readonly unknown[]): readonly unknown[] {
  const converted = items.map(toCurrentRealm);
  return converted.every((item, at) => Object.is(item, items[at])) ? items : converted;
}

function convertView(view: ArrayBufferView): unknown {
  // msgpackr looks up the class by name, and would store a subclass with a type code that it cannot read.
  const isStandard = [tagOf(view), 'Buffer'].includes(view.constructor.name);
  if (isStandard && [TypedArray, DataView].some((own) => view instanceof own)) return view;
  const { buffer } = new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice();
  const copy: object = Reflect.construct(Reflect.get(globalThis, tagOf(view)), [buffer]);
  // msgpackr writes plain MessagePack bytes, which every library reads, only if `constructor` is Buffer.
  const { constructor } = view;
  return constructor.name === 'Buffer' ? Object.assign(copy, { constructor }) : copy;
}

/** Keeps the fields that msgpackr stores. */
function convertError(error: Error): Error {
  const cause = toCurrentRealm(error.cause);
  if (error instanceof Error && cause === error.cause) return error;
  const own =
    'errors' in error && Array.isArray(error.errors)
      ? new AggregateError(convertAll(error.errors), error.message)
      : new Error(error.message);
  return Object.assign(own, { name: error.name, cause });
}

interface Classes {
  readonly ArrayBuffer: ArrayBuffer;
  readonly Date: Date;
  readonly RegExp: RegExp;
  readonly Set: ReadonlySet<unknown>;
}

function isA<Name extends keyof Classes>(value: unknown, name: Name): value is Classes[Name] {
  return tagOf(value) === name;
}
