import type { ReadLevel } from '../../wire/messages/client-protocol.ts';
import type { Call } from '../contract/call.ts';

type Reader = Pick<Call, 'link' | 'timeoutMs'>;

/** Returns the revision of the newest acknowledged write, or a later one. */
export async function currentRevision(call: Reader): Promise<number> {
  return await revisionAt('linearizable', call);
}

/** Returns the latest revision that this node has applied, which may be behind the leader's. */
export async function localRevision(call: Call): Promise<number> {
  return await revisionAt('local', call);
}

async function revisionAt(
  level: Exclude<ReadLevel, 'bounded'>,
  { link, timeoutMs }: Reader,
): Promise<number> {
  const query = { type: 'get', keys: [] } as const;
  return (await link.read({ timeoutMs, level, minRevision: 0, query })).revision;
}
