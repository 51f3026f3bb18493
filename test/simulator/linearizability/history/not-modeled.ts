/** Thrown if a history contains an operation that the linearizability checkers do not support. */
export class NotModeled extends Error {
  override readonly name = 'NotModeled';
}

export function throwNotModeled(what: string): never {
  throw new NotModeled(`cannot check this history: the model does not support ${what}`);
}
