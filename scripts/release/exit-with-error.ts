/** Ends a release script with a message instead of a stack trace. @param {unknown} error @returns {never} */
export function exitWithError(error) {
  process.stderr.write(`release: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
