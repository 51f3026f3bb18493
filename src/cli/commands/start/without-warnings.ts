/** Calls an experimental API of Node.js. Its ExperimentalWarning is of no use to an operator. */
export function withoutWarnings<T>(call: () => T): T {
  // oxlint-disable-next-line typescript/unbound-method -- only saved and restored
  const emitWarning = process.emitWarning;
  process.emitWarning = () => {};
  try {
    return call();
  } finally {
    process.emitWarning = emitWarning;
  }
}
