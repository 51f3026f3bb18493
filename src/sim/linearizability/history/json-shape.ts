/**
 * A JSON codec for the type `T`. Decoding rejects invalid JSON values with an error that names the field's path. Bytes
 * are encoded as a string if they are valid UTF-8, and otherwise as `{"base64": …}`. 64-bit numbers are encoded as
 * strings of digits.
 */
export interface JsonShape<T> {
  readonly encode: (value: T) => unknown;
  /** Converts parsed JSON to a `T`. If the JSON does not match, throws an `JsonShapeError` error that names `path`. */
  readonly decode: (json: unknown, path: string) => T;
}

export class JsonShapeError extends Error {
  override readonly name = 'Unshapely';
}

function throwShapeError(path: string, expected: string): never {
  throw new JsonShapeError(`${path === '' ? 'the line' : path} is not ${expected}`);
}

export const number: JsonShape<number> = {
  encode: (value) => value,
  decode: (json, path) => (typeof json === 'number' ? json : throwShapeError(path, 'a number')),
};

export const flag: JsonShape<boolean> = {
  encode: (value) => value,
  decode: (json, path) => (typeof json === 'boolean' ? json : throwShapeError(path, 'true or false')),
};

export const text: JsonShape<string> = {
  encode: (value) => value,
  decode: (json, path) => (typeof json === 'string' ? json : throwShapeError(path, 'a string')),
};

/** The JSON codec for an operation's return time. Infinity is written as null, because JSON cannot represent it. */
export const endMs: JsonShape<number> = {
  encode: (value) => (value === Infinity ? null : value),
  decode: (json, path) => (json === null ? Infinity : number.decode(json, path)),
};

export const bigint: JsonShape<bigint> = {
  encode: (value) => value.toString(),
  decode: (json, path) =>
    typeof json === 'string' && /^-?\d+$/u.test(json)
      ? BigInt(json)
      : throwShapeError(path, 'a string of digits'),
};

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const bytes: JsonShape<Uint8Array> = {
  encode: (value) => {
    try {
      return utf8.decode(value);
    } catch {
      return { base64: Buffer.from(value).toString('base64') };
    }
  },
  decode: (json, path) => {
    if (typeof json === 'string') return Uint8Array.from(Buffer.from(json, 'utf8'));
    const { base64 } = fieldsOf(json, path);
    return typeof base64 === 'string'
      ? Uint8Array.from(Buffer.from(base64, 'base64'))
      : throwShapeError(path, 'a string or {"base64": …}');
  },
};

export function nullable<T>(shape: JsonShape<T>): JsonShape<T | null> {
  return {
    encode: (value) => (value === null ? null : shape.encode(value)),
    decode: (json, path) => (json === null ? null : shape.decode(json, path)),
  };
}

export function list<T>(shape: JsonShape<T>): JsonShape<readonly T[]> {
  return {
    encode: (values) => values.map((value) => shape.encode(value)),
    decode: (json, path) =>
      Array.isArray(json)
        ? json.map((item: unknown, at) => shape.decode(item, `${path}[${at}]`))
        : throwShapeError(path, 'a list'),
  };
}

/** Defers building a JSON codec until it is used, so that the codec of a recursive type can refer to itself. */
export function lazy<T>(shape: () => JsonShape<T>): JsonShape<T> {
  return {
    encode: (value) => shape().encode(value),
    decode: (json, path) => shape().decode(json, path),
  };
}

/** Returns the JSON codec for an optional field. A missing field is decoded as undefined. */
export function optional<T>(shape: JsonShape<T>): JsonShape<T | undefined> {
  return {
    encode: (value) => (value === undefined ? undefined : shape.encode(value)),
    decode: (json, path) => (json === undefined ? undefined : shape.decode(json, path)),
  };
}

/** Returns the JSON codec for a field with a default. A missing field is decoded as the value `missing`. */
export function withDefault<T>(shape: JsonShape<T>, missing: T): JsonShape<T> {
  return {
    encode: shape.encode,
    decode: (json, path) => (json === undefined ? missing : shape.decode(json, path)),
  };
}

export function oneOf<T extends string>(...names: readonly T[]): JsonShape<T> {
  return {
    encode: (value) => value,
    decode: (json, path) =>
      names.find((name) => name === json) ?? throwShapeError(path, `one of ${names.join(', ')}`),
  };
}

export type JsonFields<T> = { readonly [K in keyof T]-?: JsonShape<T[K]> };

export function record<T extends object>(fields: JsonFields<T>): JsonShape<T> {
  const columns = listFields(fields);
  return {
    encode: (value) => encodeFields(columns, value),
    decode: (json, path) => uncheckedCast<T>(decodeFields(columns, fieldsOf(json, path), path)),
  };
}

type Tagged<D extends string> = Readonly<Record<D, string>>;
type UnionCases<D extends string, U extends Tagged<D>> = {
  readonly [K in U[D]]: JsonFields<Omit<Extract<U, Readonly<Record<D, K>>>, D>>;
};

/** Returns the JSON codec for a discriminated union. `by` is the name of the discriminant field. */
export function union<D extends string, U extends Tagged<D>>(by: D, cases: UnionCases<D, U>): JsonShape<U> {
  return derivedUnion(by, cases);
}

/** Like `union`, for cases that are computed from the description from which the type `U` is derived too. */
export function derivedUnion<D extends string, U extends Tagged<D>>(
  by: D,
  cases: Readonly<Record<string, object>>,
): JsonShape<U> {
  const kinds = new Map(Object.entries(cases).map(([kind, fields]) => [kind, listFields(fields)]));
  return {
    encode: (value) => {
      const columns = kinds.get(value[by]);
      if (columns === undefined) throw new JsonShapeError(`there is no JSON encoding for ${value[by]}`);
      return { [by]: value[by], ...encodeFields(columns, value) };
    },
    decode: (json, path) => {
      const fields = fieldsOf(json, path);
      const kind = text.decode(fields[by], `${path}.${by}`);
      const columns =
        kinds.get(kind) ?? throwShapeError(`${path}.${by}`, `one of ${[...kinds.keys()].join(', ')}`);
      return uncheckedCast<U>({ [by]: kind, ...decodeFields(columns, fields, path) });
    },
  };
}

interface JsonField {
  readonly name: string;
  readonly shape: JsonShape<unknown>;
}

function listFields(fields: object): readonly JsonField[] {
  return Object.entries<JsonShape<unknown>>({ ...fields }).map(([name, shape]) => ({ name, shape }));
}

function encodeFields(columns: readonly JsonField[], value: object): Record<string, unknown> {
  const fields = uncheckedCast<Readonly<Record<string, unknown>>>(value);
  return Object.fromEntries(columns.map(({ name, shape }) => [name, shape.encode(fields[name])]));
}

function decodeFields(
  columns: readonly JsonField[],
  fields: Readonly<Record<string, unknown>>,
  path: string,
): object {
  return Object.fromEntries(
    columns.map(({ name, shape }) => [
      name,
      shape.decode(fields[name], path === '' ? name : `${path}.${name}`),
    ]),
  );
}

function fieldsOf(json: unknown, path: string): Readonly<Record<string, unknown>> {
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    return throwShapeError(path, 'an object');
  return { ...json };
}

/**
 * The only type assertion in this file. It is safe because `JsonFields` and `UnionCases` tie each field to its type.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
function uncheckedCast<T>(value: object): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return value as T;
}
