/** `access-token`: prints a new token, and adds its hash to the file that the nodes read. */
import { appendFile } from 'node:fs/promises';
import { formatTokenLine, newToken } from '../../server/access/tokens.ts';
import { name as nameKind } from '../../server/config/setting-kinds.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import type { Output } from '../terminal/output.ts';
import { parseFlagValue } from './commander-setup.ts';

export async function createAccessToken(out: Output, name: string, file: string): Promise<void> {
  const holder = parseFlagValue('NAME', nameKind, name);
  const token = newToken();
  await appendFile(file, formatTokenLine(holder, token), { mode: 0o600 }).catch((cause: unknown) => {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('IO_FAILED', `cannot save token: ${why}`, { outcome: 'not-applied', cause });
  });
  await out.printOne({ json: { name: holder, token }, raw: token, cells: [token] });
}
