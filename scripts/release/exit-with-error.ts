/** Ends a release script with a message instead of a stack trace. */
export function exitWithError(error: unknown): never {
  process.stderr.write(`release: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
