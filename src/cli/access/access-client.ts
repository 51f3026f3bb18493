/** Reads and changes the access rules of a cluster, through whichever endpoint answers. */
import * as v from 'valibot';
import { AccessState } from '../../kv/access/access-state.ts';
import { isChangeList } from '../../kv/access/change-codec.ts';
import type { AccessChange } from '../../kv/access/changes.ts';
import { applyChanges } from '../../kv/access/rules-draft.ts';
import { NO_RULES } from '../../kv/access/rules.ts';
import { QuorateError } from '../../wire/errors.ts';
import { getFromAnyNode, type RequestContext, requestJson } from '../cluster/json-request.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';

export interface AccessContext extends RequestContext {
  readonly out: Output;
  readonly io: Io;
}

/** The rules, and the endpoint that has answered with them. */
export interface ClusterAccess {
  readonly state: AccessState;
  readonly endpoint: string;
}

const responseSchema = v.object({
  revision: v.number(),
  changes: v.custom<readonly AccessChange[]>(isChangeList),
});
const PATH = '/v1/access';

export async function fetchAccess(context: AccessContext): Promise<ClusterAccess> {
  const { endpoint, json } = await getFromAnyNode(context, PATH);
  const { revision, changes } = v.parse(responseSchema, json);
  const rules = applyChanges(NO_RULES, changes);
  if ('reason' in rules)
    throw new QuorateError('PROTOCOL_MISMATCH', `${endpoint} sent invalid rules: ${rules.reason}`);
  return { state: new AccessState(rules, revision), endpoint };
}

/** Applies changes that were made for `access`. If the rules have changed since, they are refused. */
export async function sendChanges(
  context: AccessContext,
  { state, endpoint }: ClusterAccess,
  changes: readonly AccessChange[],
): Promise<void> {
  if (changes.length === 0) return;
  const params = `&ifRevision=${state.revision}`;
  await requestJson(context, endpoint, { path: PATH, params, body: JSON.stringify(changes) });
}

/** How often a command repeats itself while other changes come between its read and its write. */
const MAX_ATTEMPTS = 20;

/** Makes changes from the present rules, applies them, and returns them. */
export async function updateAccess(
  context: AccessContext,
  changesFor: (state: AccessState) => readonly AccessChange[],
): Promise<readonly AccessChange[]> {
  for (let attempt = 1; ; attempt += 1) {
    const access = await fetchAccess(context);
    const changes = changesFor(access.state);
    try {
      await sendChanges(context, access, changes);
      return changes;
    } catch (error) {
      const isOvertaken = QuorateError.is(error) && error.message === 'the rules have changed meanwhile';
      if (!isOvertaken || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
