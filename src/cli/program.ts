/** The program with all commands. The code of a command's action is loaded when it runs. */
import type { Command } from 'commander';

import { addClientFlags, readClientFlags } from './arguments/client-flags.ts';
import { shortenHelp } from './arguments/short-help.ts';
import { addAccessCommands } from './commands/access/command.ts';
import { addBenchCommand } from './commands/bench/command.ts';
import { addCertsCommand } from './commands/certs/command.ts';
import { addCompletionCommands } from './commands/completion/command.ts';
import { addContextCommands } from './commands/context/command.ts';
import { addDataCommands } from './commands/data/commands.ts';
import { addDemoCommand } from './commands/demo/command.ts';
import { addDoctorCommand } from './commands/doctor/command.ts';
import { addDrillCommands } from './commands/drill/command.ts';
import { addInitCommand } from './commands/init/command.ts';
import { addInspectCommands } from './commands/inspect/command.ts';
import { addExportKeysCommand, addImportKeysCommand } from './commands/key-files/command.ts';
import { addLockAndElectCommands } from './commands/lock/command.ts';
import { addLockListCommands } from './commands/lock/list-commands.ts';
import { addMemberCommands } from './commands/member/command.ts';
import { addMigrationCommands } from './commands/migration/command.ts';
import { addPlacementCommands } from './commands/placement/command.ts';
import { addQueueCommands } from './commands/queue/command.ts';
import { addRecoverCommand } from './commands/recover/command.ts';
import { addSnapshotCommands } from './commands/snapshot/command.ts';
import { addConfigCommands, addStartCommand } from './commands/start/command.ts';
import { addStatusCommand } from './commands/status/command.ts';
import { addTransferCommand } from './commands/transfer/command.ts';
import { createProgram, type ProgramContext, runInterruptible, runProgram } from './run-program.ts';
import type { Io } from './terminal/io.ts';

/** The commands that `quorate --help` describes. It only names the others, so that it stays short. */
const USUAL_COMMANDS = new Set(
  'demo start init status doctor member certs access snapshot put get delete scan watch lock locks queue'.split(
    ' ',
  ),
);

/** Runs one command line and returns the exit code. Never throws. */
export async function runCli(argv: readonly string[], io: Io): Promise<number> {
  return await runProgram(addAllCommands, argv, io);
}

export function buildProgram(io: Io, setExitCode: (code: number) => void): Command {
  return createProgram(addAllCommands, io, setExitCode);
}

export function addAllCommands(program: Command, { io, setExitCode, runWithSession }: ProgramContext): void {
  program.commandsGroup('Cluster administration:');
  addDemoCommand(program, io, setExitCode);
  addStartCommand(program, io, setExitCode);
  addInitCommand(program, io);
  addStatusCommand(program, io, setExitCode);
  addDoctorCommand(program, io, setExitCode);
  addTransferCommand(program, io);
  addDrillCommands(program, runWithSession).forEach(addClientFlags);
  addMemberCommands(program, io);
  addPlacementCommands(program, (command, use) =>
    use({ ...readClientFlags(command, io), warn: (line) => void io.stderr.write(`${line}\n`) }),
  ).forEach(addClientFlags);
  addRecoverCommand(program, io);
  addConfigCommands(program, io);
  addCertsCommand(program, io);
  addAccessCommands(program, io, setExitCode);
  addBenchCommand(program, io, runInterruptible);
  program.commandsGroup('Backup, restore and inspection:');
  addSnapshotCommands(program, io, runInterruptible, setExitCode);
  addInspectCommands(program, io);
  const exports = program.command('export').summary('Export keys to a file, or roll back to etcd');
  const imports = program.command('import').summary('Import keys from a file, or migrate from etcd');
  addClientFlags(addExportKeysCommand(exports, runWithSession));
  addClientFlags(addImportKeysCommand(imports, io, runWithSession));
  addMigrationCommands({ imports, exports }, io, runInterruptible);
  program.commandsGroup('Key-value data:');
  addDataCommands(program, runWithSession).forEach(addClientFlags);
  program.commandsGroup('Coordination:');
  addLockAndElectCommands(program, io, setExitCode);
  addLockListCommands(program, runWithSession).forEach(addClientFlags);
  addQueueCommands(program, runWithSession).forEach(addClientFlags);
  program.commandsGroup('CLI configuration:');
  addContextCommands(program, io);
  addCompletionCommands(program, io);
  shortenCommandList(program);
}

function shortenCommandList(program: Command): void {
  const all = program.createHelp().visibleCommands(program);
  const rare = all.map((each) => each.name()).filter((name) => !USUAL_COMMANDS.has(name) && name !== 'help');
  shortenHelp(
    program,
    {
      visibleCommands: () => all.filter((each) => USUAL_COMMANDS.has(each.name())),
      subcommandTerm: (command) => command.name(),
    },
    `More: ${rare.toSorted().join(', ')}.\nquorate help --all lists every command; quorate help COMMAND explains one.`,
  );
}
