import type { ReadLevel } from '../../wire/messages/client-protocol.ts';
import type { CallContext } from '../contract/call-context.ts';

type ReadContext = Pick<CallContext, 'link' | 'timeoutMs'>;

/** Returns the revision of the newest acknowledged write, or a later one. */
export async function currentRevision(call: ReadContext): Promise<number> {
  return await readRevisionAtLevel('linearizable', call);
}

/** Returns the latest revision that this node has applied, which may be behind the leader's. */
export async function localRevision(call: CallContext): Promise<number> {
  return await readRevisionAtLevel('local', call);
}

async function readRevisionAtLevel(
  level: Exclude<ReadLevel, 'bounded'>,
  { link, timeoutMs }: ReadContext,
): Promise<number> {
  const query = { type: 'get', keys: [] } as const;
  return (await link.read({ timeoutMs, level, minRevision: 0, query })).revision;
}
