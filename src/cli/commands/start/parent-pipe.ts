/** The pipe on file descriptor 3, through which `quorate demo` controls a node that it has started. */
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';

import { EXIT } from '../../terminal/exit-codes.ts';

export class ParentPipe {
  readonly #pipe = new Socket({ fd: 3, readable: true, writable: false });
  #isolatedFrom: readonly string[] = [];
  #listener: ((peers: readonly string[]) => void) | null = null;

  /**
   * From now on, this process exits when its parent does. The node does not transfer leadership first,
   * because all other nodes exit at the same time.
   */
  constructor() {
    this.#pipe.on('error', () => process.exit(EXIT.failed));
    this.#pipe.on('close', () => process.exit(EXIT.failed));
    createInterface({ input: this.#pipe }).on('line', (line) => {
      this.#isolatedFrom = line.split(',').filter((id) => id !== '');
      this.#listener?.(this.#isolatedFrom);
    });
    this.#pipe.unref();
  }

  /**
   * Calls `listener` for each `partition` and `heal` of the demo, with the peers that this node must not
   * reach.
   */
  onPartition(listener: (peers: readonly string[]) => void): void {
    this.#listener = listener;
    if (this.#isolatedFrom.length > 0) listener(this.#isolatedFrom);
  }
}
