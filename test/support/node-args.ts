const LOADER = new URL('../../scripts/ts-loader.mjs', import.meta.url).href;

/**
 * Returns the arguments with which Node.js runs a program of this repository. Only TypeScript gets the
 * loader, and as an argument instead of in NODE_OPTIONS, so that it never reaches a node under test.
 */
export function nodeArgs(program: string, ...args: readonly string[]): string[] {
  return [...(program.endsWith('.ts') ? ['--import', LOADER] : []), program, ...args];
}
