import { parseQuantity } from '../../base/units.ts';

/** Returns the milliseconds that the user has typed into a field; undefined if it is empty or zero. */
export function parseDuration(field: string, typed: string): number | undefined {
  const text = typed.trim();
  const durationMs = text === '' || text === '0' ? 0 : parseQuantity('duration', text);
  if (Number.isNaN(durationMs)) {
    throw new Error(`invalid ${field} "${text}": it must be a duration such as 30s or 7d`);
  }
  return durationMs === 0 ? undefined : durationMs;
}
