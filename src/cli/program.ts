/** The program with all commands. The code of a command's action is loaded when it runs. */
import type { Command } from 'commander';

import { addAccessCommands } from './access/command.ts';
import { addBenchCommand } from './bench/command.ts';
import { addCertsCommand } from './certs/command.ts';
import { addClientFlags, readClientFlags } from './command/client-flags.ts';
import { shortenHelp } from './command/short-help.ts';
import { addCompletionCommands } from './completion/command.ts';
import { addContextCommands } from './context/command.ts';
import { addDataCommands } from './data/commands.ts';
import { addDemoCommand } from './demo/command.ts';
import { addDoctorCommand } from './doctor/command.ts';
import { addDrillCommands } from './drill/command.ts';
import { addInitCommand } from './init/command.ts';
import { addInspectCommands } from './inspect/command.ts';
import { addExportKeysCommand, addImportKeysCommand } from './key-files/command.ts';
import { addLockAndElectCommands } from './lock/command.ts';
import { addLockListCommands } from './lock/list-commands.ts';
import { addMemberCommands } from './member/command.ts';
import { addMigrationCommands } from './migration/command.ts';
import { addPlacementCommands } from './placement/command.ts';
import { addQueueCommands } from './queue/command.ts';
import { addRecoverCommand } from './recover/command.ts';
import { createProgram, type ProgramContext, runInterruptible, runProgram } from './run-program.ts';
import { addSnapshotCommands } from './snapshot/command.ts';
import { addConfigCommands, addStartCommand } from './start/command.ts';
import { addStatusCommand } from './status/command.ts';
import type { Io } from './terminal/io.ts';
import { addTransferCommand } from './transfer/command.ts';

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
