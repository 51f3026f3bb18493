/** Chooses the identity (certificate, token or address) with which a simulated client machine connects to nodes. */
import type { ClientCaller } from '../../../kv/contract/caller.ts';
import { callerAt, callerNamed } from '../../../wire/names/callers.ts';
import type { RandomStream } from '../../kernel/random.ts';

const ADDRESSES = 3;

/**
 * Chooses a client machine's identity at random: its own certificate, a token shared with other machines, a fixed
 * address, or an address that varies between connections.
 */
export function anyCaller(host: string, draws: RandomStream): () => ClientCaller {
  return draws.pick([
    () => callerNamed('cert', host),
    () => callerNamed('token', 'fleet'),
    () => callerAt(host),
    () => callerAt(`${host}.${draws.below(ADDRESSES)}`),
  ]);
}
