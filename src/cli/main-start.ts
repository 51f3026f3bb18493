/** The program that has only `start`. */
import { runProcess } from './run-process.ts';
import { addStartCommand } from './start/command.ts';

void runProcess((program, { io, setExitCode }) => void addStartCommand(program, io, setExitCode));
