/**
 * The types of values after a codec or a cache has handled them. They mirror the checks in `plain-data.ts`.
 *
 * TypeScript expands `X[]` and the properties of a mapped type on demand, but a mapped array or tuple
 * immediately. So arrays have their own branches, without which a recursive type would expand forever.
 */

/**
 * The type that `json<T>()` returns for a stored `T`. A `Date` becomes a string, another value with `toJSON`
 * becomes the result of that method, and methods become `undefined`. Types that JSON cannot represent become
 * `never`.
 *
 * @typeParam T - The type of the value that was written.
 */
export type JsonDecoded<T> = Decoded<T, 'json'>;

/**
 * The type of the values in a cache, which are frozen. Use `toSorted` instead of `sort`, or copy the value.
 *
 * @typeParam T - The type that the codec returns.
 */
export type DeepReadonly<T> = T extends infer Value ? Frozen<Value, []> : never;

/**
 * Implements `DeepReadonly`, whose `infer` keeps a `NearCache` assignable to one of a wider type. `Depth` has
 * an element for each enclosing tuple. Deeply nested tuples count as arrays, which ends the expansion of a
 * recursive tuple.
 */
type Frozen<T, Depth extends unknown[]> = unknown extends T
  ? T
  : T extends Primitive | Callable | Preserved['msgpack'] | Collection
    ? T
    : T extends readonly unknown[]
      ? (Depth['length'] extends 4 ? T : T[number][]) extends T
        ? readonly Frozen<T[number], []>[]
        : { readonly [Index in keyof T]: Frozen<T[Index], [...Depth, unknown]> }
      : // `Pick` omits private members. Only a class has them, and a cache does not freeze its instances.
        Pick<T, keyof T> extends T
        ? { readonly [Key in keyof T]: Frozen<T[Key], []> }
        : T;

type Primitive = string | number | boolean | null | undefined;
type Callable = (...parameters: never) => unknown;
type Collection = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>;
/** A `Map` has all the methods of a `ReadonlySet`, so this also requires that there is no `get`. */
type SetOf<Item> = ReadonlySet<Item> & { readonly get?: never };
type JsonData = Primitive | readonly JsonData[] | { readonly [key: string]: JsonData };

/**
 * The types without nested values that each format returns as they were written, in addition to `Primitive`.
 */
interface Preserved {
  readonly json: never;
  readonly msgpack: bigint | Date | RegExp | ArrayBuffer | ArrayBufferView;
}

type FormatName = keyof Preserved;

/** The types that a write rejects, unless the format preserves them or they have a `toJSON` method. */
type Rejected =
  | Preserved['msgpack']
  | Collection
  | WeakMap<WeakKey, unknown>
  | WeakSet<WeakKey>
  | PromiseLike<unknown>
  | symbol;

/** The type that a read returns for a stored `T`. */
export type Decoded<T, Format extends FormatName> = unknown extends T
  ? T
  : T extends Primitive | Preserved[Format]
    ? T
    : T extends { toJSON(key: string): infer Replacement }
      ? DecodedContent<Replacement, Format>
      : DecodedContent<T, Format>;

type DecodedContent<T, Format extends FormatName> = unknown extends T
  ? unknown
  : T extends Primitive | Preserved[Format]
    ? T
    : T extends Callable
      ? undefined
      : [T, Format] extends [SetOf<infer Item>, 'msgpack']
        ? T extends Set<unknown>
          ? Set<Decoded<Item, Format>>
          : ReadonlySet<Decoded<Item, Format>>
        : T extends Rejected
          ? never
          : T extends readonly unknown[]
            ? DecodedArray<T, Format>
            : [T, keyof Error, Format] extends [Error, keyof T, 'msgpack']
              ? // An error loses its other fields, but a plain object of the same type keeps them.
                Error & Partial<DecodedFields<Omit<T, keyof Error>, Format>>
              : DecodedFields<T, Format>;

type DecodedArray<T extends readonly unknown[], Format extends FormatName> = T[number][] extends T
  ? T extends unknown[]
    ? Decoded<T[number], Format>[]
    : readonly Decoded<T[number], Format>[]
  : T extends JsonData
    ? T
    : { [Index in keyof T]: Decoded<T[Index], Format> };

type DecodedFields<T, Format extends FormatName> = {
  [Key in keyof T as Exclude<Key, symbol>]: Decoded<T[Key], Format>;
};

/** The values of `T` that a write accepts. Each part that the format rejects becomes `never`. */
export type Encodable<T, Format extends FormatName> = unknown extends T
  ? T
  : T extends undefined
    ? never
    : T extends Primitive | Preserved[Format] | { toJSON(key: string): unknown }
      ? T
      : [T, Format] extends [SetOf<infer Item>, 'msgpack']
        ? ReadonlySet<EncodableItem<Item, Format>>
        : T extends Rejected | Callable
          ? never
          : T extends readonly unknown[]
            ? EncodableArray<T, Format>
            : { [Key in keyof T]: Key extends symbol ? T[Key] : EncodableField<T[Key], T, Format> };

type EncodableArray<T extends readonly unknown[], Format extends FormatName> = T[number][] extends T
  ? readonly EncodableItem<T[number], Format>[]
  : T extends JsonData
    ? T
    : { [Index in keyof T]: EncodableItem<T[Index], Format> };

type EncodableItem<T, Format extends FormatName> = Format extends 'msgpack'
  ? Encodable<T, Format> | Extract<T, undefined>
  : Encodable<T, Format>;

/**
 * A write ignores the methods of a class, and rejects a function in an own property. Types do not distinguish
 * the two, so this rejects functions only in object literal types. Unlike classes and interfaces, they extend
 * `Record`.
 */
type EncodableField<T, Owner, Format extends FormatName> =
  Encodable<T, Format> | Extract<T, Owner extends Record<string, unknown> ? undefined : undefined | Callable>;

/**
 * The type of `this` in an overload that applies only if `T` is known to have a part that the format rejects.
 * For a type parameter this is not known, so generic code gets the next overload, and can write its `T`.
 */
export type IfRejected<T, Format extends FormatName> = [T] extends [Encodable<T, Format>] ? never : unknown;
