/**
 * The tables that define the formats of the built package. Samples of data would not show that one has a new
 * row.
 */
import type { SPECS } from '../../../src/ops/index.ts';

/** The parts of a valibot schema that describe its fields. */
interface Schema {
  readonly type: string;
  readonly entries?: Readonly<Record<string, Schema>>;
  readonly wrapped?: Schema;
  readonly item?: Schema;
  readonly options?: readonly Schema[];
}

interface FormatTables {
  readonly operations: readonly string[];
  readonly errorCodes: readonly string[];
  readonly snapshotRows: Readonly<Record<string, number>>;
  readonly manifest: readonly string[];
  readonly identity: readonly string[];
}

const built = async (name: string) => await import(new URL(`../../../dist/${name}.js`, import.meta.url).href);

/** Returns the highest feature level of the built package, such as `0.3`. */
export async function builtLevel(): Promise<string> {
  const { FEATURE_LEVELS, releaseForFeatureLevel } = await built('wire/versions');
  return releaseForFeatureLevel(FEATURE_LEVELS.max);
}

export async function formatTables(): Promise<FormatTables> {
  const specs: typeof SPECS = (await built('ops/index')).SPECS;
  return {
    operations: Object.entries(specs).map(([name, { tag, request, response }]) =>
      JSON.stringify([name, tag, request, response]).replaceAll('"', ''),
    ),
    errorCodes: Object.keys((await built('wire/errors')).ERROR_CODES).toSorted(),
    snapshotRows: (await built('wire/snapshots/state-codec')).ROW_KIND,
    manifest: fieldsOf((await built('storage/snapshots/manifest')).manifestSchema),
    identity: fieldsOf((await built('storage/directory/identity')).identitySchema),
  };
}

/** Lists the path and type of each field of a valibot schema. */
function fieldsOf({ type, entries, wrapped, item, options }: Schema, at = ''): string[] {
  if (entries !== undefined) {
    return Object.entries(entries).flatMap(([name, field]) => fieldsOf(field, `${at}.${name}`));
  }
  if (wrapped !== undefined) return fieldsOf(wrapped, `${at}?`);
  if (item !== undefined) return fieldsOf(item, `${at}[]`);
  return options?.flatMap((option) => fieldsOf(option, at)) ?? [`${at} ${type}`];
}
