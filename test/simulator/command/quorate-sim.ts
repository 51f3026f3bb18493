/** The entry point of `npm run sim`. cli/terminal/npm-parent.ts recognizes it by its file name. */
import { runAsProcess } from '../../../src/cli/run-process.ts';
import { runSimCommand } from './command.ts';

await runAsProcess(runSimCommand);
