/**
 * The keys that a client keeps registered. Its own puts keep the lease of such a key, so that the key expires
 * even if the process crashes immediately afterwards. The puts of other clients are repaired later
 * (coordination/registered-key.ts).
 */
import type { Operation, TxnStep } from '../../wire/messages/client-protocol.ts';
import { keyText } from '../arguments/keys.ts';

export class RegisteredKeys {
  /** The number of registrations, by the text of the stored key. */
  readonly #counts = new Map<string, number>();

  /** Adds a registration, and returns a function that removes it. */
  add(key: Uint8Array): () => void {
    const text = keyText(key);
    this.#counts.set(text, (this.#counts.get(text) ?? 0) + 1);
    return () => {
      const count = (this.#counts.get(text) ?? 0) - 1;
      if (count > 0) this.#counts.set(text, count);
      else this.#counts.delete(text);
    };
  }

  /** Returns the operation with `keepLease` on each put of a registered key that sets no lease or TTL. */
  withKeptLeases<Step extends Operation | TxnStep>(step: Step): Step {
    if (this.#counts.size === 0) return step;
    if (step.type === 'txn') {
      const convert = (steps: readonly TxnStep[]): TxnStep[] => steps.map((it) => this.withKeptLeases(it));
      return { ...step, do: convert(step.do), otherwise: convert(step.otherwise) };
    }
    const detaches =
      step.type === 'put' && step.lease === undefined && typeof step.ttlMs !== 'number' && !step.sequential;
    return detaches && this.#counts.has(keyText(step.key)) ? { ...step, lease: 'keep' } : step;
  }
}
