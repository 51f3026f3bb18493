/**
 * Validates values with a Standard Schema (https://standardschema.dev), as zod, valibot and ArkType make
 * them.
 */
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';

/**
 * A schema that implements version 1 of [Standard Schema](https://standardschema.dev), such as a Zod, Valibot
 * or ArkType schema. The SDK declares the part that it uses, to avoid a dependency. Asynchronous validation
 * is not supported.
 */
export interface StandardSchema<In = unknown, Out = In> {
  /** Implemented by the schema library. @internal */
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

type SchemaResult<Out> =
  { readonly value: Out; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

const MAX_SHOWN_ISSUES = 3;

/**
 * Returns a function that gives the schema's output for a value. Its error has the schema's issues as
 * `cause`.
 */
export function createValidator<Out>(schema: StandardSchema<unknown, Out>): (value: unknown) => Out {
  const standard = schema?.['~standard'];
  if (typeof standard?.validate !== 'function') {
    throw invalidArgumentError('schema must implement Standard Schema (e.g. zod or valibot)');
  }
  return (value) => {
    const result = standard.validate(value);
    if ('then' in result) {
      result.catch(() => {});
      throw invalidArgumentError('the schema is asynchronous; use one without async checks');
    }
    if (result.issues === undefined) return result.value;
    const message = Array.from(result.issues, describeIssue).slice(0, MAX_SHOWN_ISSUES).join('; ');
    throw new QuorateError('VALUE_INVALID', message, { cause: result.issues });
  };
}

function describeIssue({ message, path = [] }: SchemaIssue): string {
  const names = Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));
  return names.length === 0 ? message : `${names.join('.')}: ${message}`;
}
