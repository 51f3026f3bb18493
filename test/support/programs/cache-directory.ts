import { homedir } from 'node:os';
import path from 'node:path';

/** The directory for the programs that tests and benchmarks download. */
export const CACHE = path.join(process.env['XDG_CACHE_HOME'] ?? path.join(homedir(), '.cache'), 'quorate');
