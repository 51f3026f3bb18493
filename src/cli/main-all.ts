/** The program for all other command lines, including help and unknown commands. */
import { addAllCommands } from './program.ts';
import { runProcess } from './run-process.ts';

void runProcess(addAllCommands);
