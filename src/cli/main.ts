#!/usr/bin/env node
/**
 * Loads the smallest of three programs that has the command. Loading code is most of the processor time of a short
 * command. scripts/bundle.mjs says how each program is bundled.
 */
import { DATA_COMMAND_NAMES } from './data/names.ts';

const [, , command = ''] = process.argv;

// A program that cannot be loaded ends the process with an unhandled rejection.
if (DATA_COMMAND_NAMES.includes(command)) void import('./main-data.ts');
else if (command === 'start') void import('./main-start.ts');
else void import('./main-all.ts');
