/** Draws the caller identity under which the nodes see a client machine. */
import type { ClientCaller } from '../../../kv/contract/caller.ts';
import { callerAt, callerNamed } from '../../../wire/names/callers.ts';
import type { RandomStream } from '../../kernel/random.ts';

const ADDRESSES = 3;

/**
 * Draws a machine's caller identity: its own certificate, a token shared with other machines, a fixed address, or an
 * address that varies between connections.
 */
export function anyCaller(host: string, draws: RandomStream): () => ClientCaller {
  return draws.pick([
    () => callerNamed('cert', host),
    () => callerNamed('token', 'fleet'),
    () => callerAt(host),
    () => callerAt(`${host}.${draws.below(ADDRESSES)}`),
  ]);
}
