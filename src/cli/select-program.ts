/** Selects the smallest program for a command line, without loading any command. */

export type Program = 'client' | 'start' | 'all';

/** The names and aliases in `CLIENT_COMMANDS`. */
export const CLIENT_COMMAND_NAMES: readonly string[] = (
  'status put set get delete del scan ls increment touch history revert watch txn lease fence session ' +
  'compact resolve lock elect locks unlock queue'
).split(' ');

// Only the options that all data commands share are skipped here. After any other, all commands are loaded.
const SHARED_OPTION = /^(?:-o|--(?:output|context|endpoints|tls|access-token|user|timeout))(=|$)/u;

/** Returns the first word that is not a shared option or its value. */
export function commandOf([word = '', ...rest]: readonly string[]): string {
  const end = SHARED_OPTION.exec(word)?.[1];
  return end === undefined ? word : commandOf(rest.slice(end === '=' ? 0 : 1));
}

export function selectProgram(args: readonly string[]): Program {
  const command = commandOf(args);
  const isVersion = args.length === 1 && (command === '--version' || command === '-V');
  if (isVersion || CLIENT_COMMAND_NAMES.includes(command)) return 'client';
  return command === 'start' ? 'start' : 'all';
}
