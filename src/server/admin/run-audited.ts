import { QuorateError } from '../../wire/errors.ts';
import type { HttpNode } from './http-node.ts';

/** Targets in audit records are truncated to this many characters, because the client chooses the text. */
const MAX_TARGET_LENGTH = 100;

/** Performs an administrative action, and adds it to the audit trail with its outcome. */
export async function runAudited<T>(
  node: Pick<HttpNode, 'audit'>,
  operation: string,
  fullTarget: string,
  act: () => T | Promise<T>,
): Promise<T> {
  const target = fullTarget.slice(0, MAX_TARGET_LENGTH);
  try {
    const result = await act();
    node.audit({ operation, target, outcome: 'applied' });
    return result;
  } catch (error) {
    // Any error other than a QuorateError comes from the connection. The outcome is then unknown, because the client
    // may have received part of the response.
    const { code, outcome } = QuorateError.is(error)
      ? error
      : ({ code: 'ABORTED', outcome: 'unknown' } as const);
    node.audit({ operation, target, outcome, code });
    throw error;
  }
}
