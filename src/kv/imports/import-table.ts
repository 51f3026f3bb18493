/** Holds the progress of the cluster's last import (ops/imports.ts). */
import type { ImportProgress, TableRows } from '../contract/state-row.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashImport } from '../digest/state-hash.ts';

export class ImportTable {
  readonly digest = new SetDigest();
  #last: ImportProgress | null = null;

  /** null if no import has ever begun. Every change replaces the object. */
  get last(): ImportProgress | null {
    return this.#last;
  }

  get isRunning(): boolean {
    return this.#last?.phase === 'running';
  }

  set({ phase, id, batchCount, revision }: ImportProgress): void {
    this.#last = { phase, id, batchCount, revision };
    this.digest.set(hashImport(this.#last));
  }

  rows(): readonly TableRows['imports'][] {
    return this.#last === null ? [] : [{ type: 'import', ...this.#last }];
  }
}
