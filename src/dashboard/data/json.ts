/** Accessors for the nodes' JSON responses. They tolerate missing fields, because the fields vary between versions. */
export type Fields = Readonly<Record<string, unknown>>;

export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? Object.fromEntries(Object.entries(value)) : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns null if the value is not a number. */
export function numberOf(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}
