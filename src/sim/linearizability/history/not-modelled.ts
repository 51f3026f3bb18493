/** Thrown if a history contains an operation that the linearizability checkers do not support. */
export class NotModelled extends Error {
  override readonly name = 'NotModelled';
}

export function throwNotModelled(what: string): never {
  throw new NotModelled(`cannot check this history: the model does not support ${what}`);
}
