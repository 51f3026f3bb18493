/** Repeats what `quorate start` does before it opens its node, for the checks of the next start. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';

import { messageOf } from '../../../base/thrown.ts';
import { resolveForHost } from '../../../server/config/host-memory.ts';
import { readSettingsFile } from '../../../server/config/resolve.ts';
import type { NodeSettings } from '../../../server/config/settings.ts';
import type { SettingsInput } from '../../../server/config/sources.ts';
import { errorWithHint } from '../../../wire/errors.ts';

/**
 * Returns the settings of the next start, or rejects as that start would. `config` is the value of
 * `--config`. Flags, environment variables and settings that were read from a pipe are assumed to stay the
 * same.
 */
export async function readNextSettings(
  input: SettingsInput,
  config: string | undefined,
): Promise<NodeSettings> {
  await requireProgram(process.execPath, constants.X_OK);
  await requireProgram(process.argv[1] ?? process.execPath, constants.R_OK);
  // Piped settings were read from a temporary copy, which has a different path.
  const isRegularFile = config !== undefined && config === input.file?.path;
  return resolveForHost(isRegularFile ? { ...input, file: await readSettingsFile(config) } : input);
}

async function requireProgram(file: string, mode: number): Promise<void> {
  await access(file, mode).catch((cause: unknown) => {
    const hint =
      'Reinstall Quorate. If the service now starts another installation, restart the node once quorate status --check --without ID passes.';
    const message = `cannot run the Quorate executable: ${messageOf(cause)}`;
    throw errorWithHint('RESOURCE_UNAVAILABLE', message, hint, { cause });
  });
}
