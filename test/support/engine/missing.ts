/**
 * Thrown if the container tests cannot run on this machine. The message tells users what is missing and what
 * to do.
 */
export class EngineMissing extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'EngineMissing';
  }
}
