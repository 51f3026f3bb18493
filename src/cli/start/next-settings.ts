/** Repeats what `quorate start` does before it opens its node, for the checks of the next start. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { resolveForMachine } from '../../server/config/machine-memory.ts';
import { readSettingsFile } from '../../server/config/resolve.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import type { SettingsInput } from '../../server/config/sources.ts';
import { QuorateError } from '../../wire/errors.ts';
import { messageOf } from '../../wire/thrown.ts';
import { type Invocation, readInvocation, wordsOf, type Unit, unitError } from './systemd-unit.ts';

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
  /** Parses other arguments. Throws if the program would refuse them. */
  readonly parse: (args: readonly string[], env: Variables) => StartFlags;
}

/**
 * Returns a function that reads the settings of the next start, or rejects as that start would. Flags and variables are
 * assumed to stay the same unless a unit of systemd sets them. So is the content of a pipe.
 */
export async function createNextSettingsReader(present: PresentStart): Promise<() => Promise<NodeSettings>> {
  const { input, unit } = present;
  const first = unit && (await readInvocation(unit).catch(() => null));
  const isFromUnit = unit !== null && first !== null && describesStart(first, present);
  return async () => {
    await requireProgram(process.execPath, constants.X_OK);
    await requireProgram(process.argv[1] ?? process.execPath, constants.R_OK);
    const changes = isFromUnit ? await readUnitChanges(unit, first, present) : null;
    const { config, ...next } = { ...input, config: present.config, ...changes };
    const isPipe = config === '-' || (config === present.config && config !== input.file?.path);
    if (isPipe) return resolveForMachine(next);
    return resolveForMachine({ ...next, file: config === undefined ? null : await readSettingsFile(config) });
  };
}

/** False if a script of the unit has started this process, or if systemd has understood the unit differently. */
function describesStart({ command, variables }: Invocation, { args, input }: PresentStart): boolean {
  return (
    isDeepStrictEqual(command.slice(-args.length), args) &&
    Object.entries(variables).every(([name, value]) => input.env?.[name] === value)
  );
}

/** Returns null if the unit starts the node as before, or in a way that this process cannot judge. */
async function readUnitChanges(
  unit: Unit,
  first: Invocation,
  { input, args, parse }: PresentStart,
): Promise<(StartFlags & { readonly env: Variables }) | null> {
  const next = await readInvocation(unit);
  if (next === null || isDeepStrictEqual(next, first)) return null;
  const programs = [first.command.slice(0, -args.length), process.argv.slice(1, 2)];
  const program = programs.find((words) => isDeepStrictEqual(next.command.slice(0, words.length), words));
  if (program === undefined) return null;
  const inherited = Object.entries(input.env ?? {}).filter(([name]) => !(name in first.variables));
  const env = { ...Object.fromEntries(inherited), ...next.variables };
  const refused = nodeOptionsOf(env).find(
    (each) => isRefusedByNode(each) && !nodeOptionsOf(input.env).includes(each),
  );
  if (refused !== undefined) throw unitError(unit, `has ${refused} in NODE_OPTIONS, which Node.js refuses`);
  try {
    return { ...parse(next.command.slice(program.length), env), env };
  } catch (error) {
    const reason = messageOf(error)
      .replace(/^error: /u, '')
      .replaceAll('\n', ' ');
    throw unitError(unit, `has a wrong ExecStart: ${reason}`);
  }
}

function nodeOptionsOf(env: Variables = {}): readonly string[] {
  return wordsOf(env['NODE_OPTIONS'] ?? '').filter((word) => word.startsWith('-'));
}

/** Of the values, it checks only that of the heap limit, which docs/operate/troubleshoot.md advises to set. */
function isRefusedByNode(option: string): boolean {
  const isHeapLimit = /^--max.old.space.size(?:=|$)/u.test(option);
  return isHeapLimit ? !/=\d*$/u.test(option) : !process.allowedNodeEnvironmentFlags.has(option);
}

async function requireProgram(file: string, mode: number): Promise<void> {
  await access(file, mode).catch((cause: unknown) => {
    const hint = 'Install it again. If the service now starts another installation, restart the node.';
    const message = `the program of this node cannot be run: ${messageOf(cause)}`;
    throw new QuorateError('RESOURCE_UNAVAILABLE', message, { cause, details: { hint } });
  });
}
