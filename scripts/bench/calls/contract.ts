/** What a row of calls.ts is, and what its code is given. */
import type { Clients, EtcdClients, QuorateClients } from './clients.ts';

/**
 * A round trip that a call cannot avoid. `put` is a commit that carries the call's input, and `get` is a read
 * that returns as much. `commit` and `read` are small at every size.
 */
export type Need = 'put' | 'get' | 'commit' | 'read' | 'node';

/** The input of one attempt, and the means to report its latency. */
export interface Input {
  /** A key or name that no other attempt uses, also as a prefix. */
  readonly key: string;
  readonly value: string;
  /** The same bytes in one or many parts, each with a key that begins with `key` and a slash. */
  readonly items: readonly { readonly key: string; readonly value: string }[];
  /** Runs the part that is measured. An attempt calls either this or `record`, exactly once. */
  readonly timed: <Result>(work: () => Promise<Result>) => Promise<Result>;
  readonly record: (latencyMs: number) => void;
}

/** The time after which an attempt counts as failed, so that the run continues. */
export const MAX_ATTEMPT_MS = 20_000;

/** Prepares one call, times it, and throws unless it has done its work. */
export type Attempt<With = Clients> = (given: With & Input) => Promise<void>;

export interface Call {
  readonly name: string;
  /** `node` is the time of an empty Node.js program. */
  readonly needs: readonly Need[];
  /** Whether the call is also measured with the large input. */
  readonly isSized: boolean;
  readonly quorate: Attempt<QuorateClients>;
  readonly etcd: Attempt<EtcdClients> | undefined;
}

type Definition = [name: string, needs: Call['needs'], quorate: Call['quorate'], etcd?: Call['etcd']];

/** Defines a call whose cost does not depend on an input. */
export function fixed(...[name, needs, quorate, etcd]: Definition): Call {
  return { name, needs, isSized: false, quorate, etcd };
}

/** Defines a call that is measured with the small and the large input. */
export function sized(...definition: Definition): Call {
  return { ...fixed(...definition), isSized: true };
}
