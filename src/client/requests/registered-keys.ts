/**
 * The keys that a client keeps registered. Its own puts keep the lease of such a key, so that the key expires
 * even if the process crashes immediately afterwards. The puts of other clients are repaired later
 * (coordination/registered-key.ts). Its own writes also replace the value that is restored after a loss.
 */
import { encoder } from '../../wire/bytes/text-coders.ts';
import type {
  Operation,
  OperationResponse,
  StepResult,
  TxnStep,
} from '../../wire/messages/client-protocol.ts';
import { keyText } from '../arguments/keys.ts';
import type { ResponseMessage } from '../engine/state/request.ts';

export interface Registration {
  readonly key: Uint8Array;
  /** The value of the client's last acknowledged write of the key. */
  value: Uint8Array;
  /** The revision of that write; 0 before the first. */
  revision: number;
  /** The client's unfinished writes of the key. */
  readonly writes: Set<Promise<unknown>>;
}

/** Finds the result of a step in the response to its request; `undefined` if the step was not executed. */
type ResultOf = (response: OperationResponse) => OperationResponse | StepResult | undefined;

/** A put or increment of a registered key. Only a put has a value. */
type Change = [registration: Registration, resultOf: ResultOf, value: Uint8Array | undefined];

export class RegisteredKeys {
  /** The registrations, by the text of the stored key. */
  readonly #byKey = new Map<string, Set<Registration>>();

  /** Adds a registration, and returns a function that removes it. */
  add(registration: Registration): () => void {
    const text = keyText(registration.key);
    const registrations = this.#byKey.getOrInsert(text, new Set()).add(registration);
    return () => {
      registrations.delete(registration);
      if (registrations.size === 0) this.#byKey.delete(text);
    };
  }

  /** Sends a write with `send`, and records the values that it gives to registered keys. */
  write(
    operation: Operation,
    send: (operation: Operation) => Promise<ResponseMessage>,
  ): Promise<ResponseMessage> {
    if (this.#byKey.size === 0) return send(operation);
    const changes: Change[] = [];
    const sent = send(this.#prepare(operation, (response) => response, changes));
    if (changes.length === 0) return sent;
    const writing = sent
      .then((message) => {
        if (message.type === 'writeResponse') for (const change of changes) record(change, message.response);
        return message;
      })
      .finally(() => {
        for (const [{ writes }] of changes) writes.delete(writing);
      });
    for (const [{ writes }] of changes) writes.add(writing);
    return writing;
  }

  /**
   * Returns the step with `keepLease` on each put of a registered key that sets no lease or TTL, and adds the
   * new values of registered keys to `changes`.
   */
  #prepare<Step extends Operation | TxnStep>(step: Step, resultOf: ResultOf, changes: Change[]): Step {
    if (step.type === 'txn') {
      const convert = (steps: readonly TxnStep[]): TxnStep[] =>
        steps.map((inner, index) => {
          const innerResultOf: ResultOf = (response) => {
            const result = resultOf(response);
            const isExecuted =
              result?.type === 'txn' && steps === (result.succeeded ? step.do : step.otherwise);
            return isExecuted ? result.results[index] : undefined;
          };
          return this.#prepare(inner, innerResultOf, changes);
        });
      return { ...step, do: convert(step.do), otherwise: convert(step.otherwise) };
    }
    const isPut = step.type === 'put' && !step.sequential;
    const registrations = (isPut || step.type === 'increment') && this.#byKey.get(keyText(step.key));
    if (!registrations) return step;
    // The caller may reuse its buffer before the response arrives.
    const value = isPut && step.value !== 'keep' ? new Uint8Array(step.value) : undefined;
    for (const registration of registrations) changes.push([registration, resultOf, value]);
    const detaches = isPut && step.lease === undefined && typeof step.ttlMs !== 'number';
    return detaches ? { ...step, lease: 'keep' } : step;
  }
}

/** Responses can arrive in another order than that of their revisions. */
function record([registration, resultOf, putValue]: Change, response: OperationResponse): void {
  const result = resultOf(response);
  if (result?.type !== 'put' && result?.type !== 'increment') return;
  const value = result.type === 'put' ? putValue : encoder.encode(`${result.value}`);
  if (value === undefined || result.revision <= registration.revision) return;
  registration.value = value;
  registration.revision = result.revision;
}
