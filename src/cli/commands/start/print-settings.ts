import { listEffectiveSettings } from '../../../server/config/resolve.ts';
import type { SettingsInput } from '../../../server/config/sources.ts';
import type { Output } from '../../terminal/output.ts';

export async function printSettings(input: SettingsInput, out: Output): Promise<void> {
  const rows = listEffectiveSettings(input).map(({ key, value, source }) => ({
    json: { key, value, source: source.from, name: source.name },
    raw: `${key}=${value ?? ''}\t${source.name}`,
    cells: [key, value ?? '(required)', source.name],
  }));
  await out.printMany(['SETTING', 'VALUE', 'SOURCE'], rows);
}
