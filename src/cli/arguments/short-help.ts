/** Leaves rare commands and options out of a help text. Completion and "Did you mean" still offer them. */
import { type Command, Help, type HelpConfiguration } from 'commander';

/**
 * Formats the help of `command` with `selection`, followed by the paragraph `more`, which says where the rest
 * is. Call this after adding the subcommands, because they copy the configuration when they are created.
 */
export function shortenHelp(command: Command, selection: HelpConfiguration, more: string): Command {
  return command.configureHelp({
    formatHelp: (_command, { helpWidth = 80 }) => {
      const short = Object.assign(new Help(), selection, { helpWidth });
      return `${short.formatHelp(command, short)}\n${short.boxWrap(more, helpWidth)}\n`;
    },
  });
}

/** Undoes `shortenHelp` for a command and all commands below it. */
export function restoreFullHelp(command: Command): void {
  command.configureHelp({}).commands.forEach(restoreFullHelp);
}
