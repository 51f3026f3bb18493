/** Repeats what `quorate start` does before it opens its node, for the checks of the next start. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { resolveForHost } from '../../server/config/host-memory.ts';
import { readSettingsFile } from '../../server/config/resolve.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import type { SettingsInput } from '../../server/config/sources.ts';
import { QuorateError } from '../../wire/errors.ts';
import { messageOf } from '../../wire/thrown.ts';
import { type Invocation, readInvocation, wordsOf, type Unit, unitError } from './systemd-unit.ts';

/** A heap limit up to this size leaves no room for data, and was probably meant in GiB. */
const TINY_HEAP_MIB = 32;

type Variables = NonNullable<SettingsInput['env']>;

export interface StartFlags {
  readonly flags: NonNullable<SettingsInput['flags']>;
  /** The value of `--config`. */
  readonly config: string | undefined;
}

export interface PresentStart {
  readonly input: SettingsInput;
  readonly config: StartFlags['config'];
  /** The arguments of this process, beginning with `start`. */
  readonly args: readonly string[];
  readonly unit: Unit | null;
  /** Parses other arguments. Throws if the program would reject them. */
  readonly parse: (args: readonly string[], env: Variables) => StartFlags;
}

/**
 * Returns a function that reads the settings of the next start, or rejects as that start would. Flags and variables are
 * assumed to stay the same unless a unit of systemd sets them. So is the content of a pipe.
 */
export async function createNextSettingsReader(present: PresentStart): Promise<() => Promise<NodeSettings>> {
  const { input, unit } = present;
  let first = await readPresentInvocation(present);
  return async () => {
    await requireProgram(process.execPath, constants.X_OK);
    await requireProgram(process.argv[1] ?? process.execPath, constants.R_OK);
    first ??= await readPresentInvocation(present);
    const changes = unit && first && (await readUnitChanges(unit, first, present));
    const { config, ...next } = { ...input, config: present.config, ...changes };
    const isPipe = config === '-' || (config === present.config && config !== input.file?.path);
    if (isPipe) return resolveForHost(next);
    return resolveForHost({ ...next, file: config === undefined ? null : await readSettingsFile(config) });
  };
}

/** Returns null unless the unit has the arguments of this process. A script of the unit may have started it instead. */
async function readPresentInvocation({ unit, args }: PresentStart): Promise<Invocation | null> {
  const invocation = unit && (await readInvocation(unit).catch(() => null));
  return isDeepStrictEqual(invocation?.command.slice(-args.length), args) ? invocation : null;
}

/** Returns null if this process cannot check the next start, as with a different executable or sandbox. */
async function readUnitChanges(
  unit: Unit,
  first: Invocation,
  { input, args, parse }: PresentStart,
): Promise<(StartFlags & { readonly env: Variables }) | null> {
  const next = await readInvocation(unit);
  if (next === null || !isDeepStrictEqual(next.sandbox, first.sandbox)) return null;
  const programs = [first.command.slice(0, -args.length), process.argv.slice(1, 2)];
  const program = programs.find((words) => isDeepStrictEqual(next.command.slice(0, words.length), words));
  if (program === undefined) return null;
  const inherited = Object.entries(input.env ?? {}).filter(([name]) => !(name in first.variables));
  const env = { ...Object.fromEntries(inherited), ...next.variables };
  const presentOptions = nodeOptionsOf(input.env);
  for (const option of nodeOptionsOf(env))
    if (!presentOptions.includes(option)) checkNodeOption(unit, option);
  try {
    return { ...parse(next.command.slice(program.length), env), env };
  } catch (error) {
    const reason = messageOf(error)
      .replace(/^error: /u, '')
      .replaceAll('\n', ' ');
    throw unitError(unit, `has an invalid ExecStart: ${reason}`);
  }
}

function nodeOptionsOf(env: Variables = {}): readonly string[] {
  return wordsOf(env['NODE_OPTIONS'] ?? '').filter((word) => word.startsWith('-'));
}

/** Of the values, it checks only that of the heap limit, which docs/operate/troubleshoot.md advises to set. */
function checkNodeOption(unit: Unit, option: string): void {
  if (!process.allowedNodeEnvironmentFlags.has(option))
    throw unitError(unit, `has ${option} in NODE_OPTIONS, which Node.js rejects`);
  const [name = '', value = ''] = option.split('=');
  if (name.replaceAll('_', '-') !== '--max-old-space-size' || value === '0') return;
  if (!/^\d+$/u.test(value) || Number(value) <= TINY_HEAP_MIB)
    throw unitError(unit, `sets ${name} to "${value}", but it must be a size in MiB, such as 8192`);
}

async function requireProgram(file: string, mode: number): Promise<void> {
  await access(file, mode).catch((cause: unknown) => {
    const hint = 'Reinstall Quorate. If the service now starts another installation, restart the node.';
    const message = `cannot run the Quorate executable: ${messageOf(cause)}`;
    throw new QuorateError('RESOURCE_UNAVAILABLE', message, { cause, details: { hint } });
  });
}
