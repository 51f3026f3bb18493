/** Prints a set of named values, as a two-column table or as one JSON object. */
import { toPrintableJson } from './bytes-to-text.ts';
import type { Output } from './output.ts';

export type NamedValues = Readonly<Record<string, string | number | boolean | null | readonly string[]>>;

export async function printNamedValues(out: Output, facts: NamedValues): Promise<void> {
  if (out.format === 'json') return await out.writeText(`${toPrintableJson(facts)}\n`);
  const rows = Object.entries(facts).map(([name, value]) => {
    const text = Array.isArray(value) ? value.join(', ') : String(value ?? '-');
    return { json: null, raw: `${name}=${text}`, cells: [name, text] };
  });
  await out.printMany(['FIELD', 'VALUE'], rows);
}
