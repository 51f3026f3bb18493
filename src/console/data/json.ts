/** Accessors for the nodes' JSON responses. They tolerate missing fields, because the fields vary between versions. */
export type JsonObject = Readonly<Record<string, unknown>>;

export function asObject(value: unknown): JsonObject {
  return typeof value === 'object' && value !== null ? Object.fromEntries(Object.entries(value)) : {};
}

export function asArray(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function asString(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns null if the value is not a number. */
export function asNumber(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}
