/** The parameters of a request after `?`: their schemas, and how they are written and read. */
import * as v from 'valibot';

import { describeRange, parseQuantity, type Quantity } from '../base/units.ts';
import { isBytes } from '../wire/bytes/is-bytes.ts';
import { DEFAULT_TIMEOUT_MS } from '../wire/defaults.ts';
import { invalidArgumentError } from '../wire/errors.ts';

export const MAX_TIMEOUT_MS = 60_000;

/** The schemas of parameters, by name. Each checks the parsed value: the number 5 for `?limit=5`. */
export type ParamSchemas = Readonly<Record<string, v.GenericSchema & { readonly wrapped?: v.GenericSchema }>>;
export type ParamsInput<Schemas extends ParamSchemas> = v.InferInput<v.ObjectSchema<Schemas, undefined>>;
export type ParamsOutput<Schemas extends ParamSchemas> = v.InferOutput<v.ObjectSchema<Schemas, undefined>>;

/** A switch: `?name` and `?name=true` turn it on. */
export function flag(about: string): v.OptionalSchema<v.GenericSchema<boolean>, false> {
  return v.optional(v.pipe(v.boolean('must be true or false'), v.description(about)), false);
}

export function integer(about: string, min: number, max = Number.MAX_SAFE_INTEGER): v.GenericSchema<number> {
  return inRange(about, 'count', min, max);
}

/**
 * A duration in milliseconds. The parameter's name must end in `Ms`, which makes `parseQuery` accept units.
 */
export function duration(
  about: string,
  minMs: number,
  maxMs = Number.MAX_SAFE_INTEGER,
): v.GenericSchema<number> {
  return inRange(about, 'duration', minMs, maxMs);
}

function inRange(about: string, quantity: Quantity, min: number, max: number): v.GenericSchema<number> {
  const rule = `must be ${describeRange(quantity, min, max)}`;
  return v.pipe(
    v.number(rule),
    v.integer(rule),
    v.minValue(min, rule),
    v.maxValue(max, rule),
    v.description(about),
  );
}

export function text(about: string): v.GenericSchema<string> {
  return v.pipe(v.string(), v.description(about));
}

/** Decimal digits, which may exceed the precision of a number. */
export function longInteger(about: string): v.GenericSchema<string> {
  return v.pipe(text(about), v.regex(/^-?\d{1,19}$/, 'must be an integer'));
}

export function choice<const Name extends string>(
  about: string,
  names: readonly Name[],
): v.GenericSchema<Name> {
  return v.pipe(v.picklist(names, `must be ${names.join(' or ')}`), v.description(about));
}

/** A key, which a caller may give as bytes. */
export function key(about: string): v.GenericSchema<string | Uint8Array, string> {
  return text(about);
}

/** `AdminClient.call` sets this parameter by itself. */
export const timeoutMs = v.optional(duration('request timeout', 1, MAX_TIMEOUT_MS), DEFAULT_TIMEOUT_MS);

/** Returns the text after `?`. */
export function formatQuery(params: object): string {
  return Object.entries(params)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => (value === true ? name : `${name}=${percentEncode(value)}`))
    .join('&');
}

function percentEncode(value: unknown): string {
  if (!isBytes(value)) return encodeURIComponent(String(value));
  return Array.from(value, (byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');
}

/**
 * Throws INVALID_ARGUMENT. Unknown names are rejected, as in the SDK, because a misspelled condition would
 * otherwise make a write unconditional.
 */
export function parseQuery<Schemas extends ParamSchemas>(
  schemas: Schemas,
  query: URLSearchParams,
): ParamsOutput<Schemas> {
  const values: Record<string, unknown> = {};
  for (const [name, given] of query) {
    const schema = Object.hasOwn(schemas, name) ? schemas[name] : undefined;
    if (schema === undefined) {
      throw invalidArgumentError(
        `unknown parameter "${name}"; allowed: ${Object.keys(schemas).join(', ') || 'none'}`,
      );
    }
    if (Object.hasOwn(values, name)) throw invalidArgumentError(`duplicate parameter "${name}"`);
    values[name] = valueOf(name, given, (schema.wrapped ?? schema).type);
  }
  const parsed = v.safeParse(v.object(schemas), values);
  if (parsed.success) return parsed.output;
  const [issue] = parsed.issues;
  const name = v.getDotPath(issue) ?? '';
  throw invalidArgumentError(
    query.has(name) ? `${name}=${query.get(name)}: ${issue.message}` : `parameter "${name}" is required`,
  );
}

/** Text that does not fit the type stays text or becomes NaN, which the schema then rejects. */
function valueOf(name: string, given: string, type: string): unknown {
  if (name.endsWith('Ms')) return parseQuantity('duration', given, 1);
  if (type === 'number' && /^-?\d+$/u.test(given)) return Number(given);
  if (type === 'boolean' && ['', 'true', 'false'].includes(given)) return given !== 'false';
  return given;
}
