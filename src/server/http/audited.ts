import { QuorateError } from '../../wire/errors.ts';
import type { HttpNode } from './http-node.ts';

/** Targets in audit records are truncated to this many characters, because the client chooses the text. */
const TARGET_LENGTH_MAX = 100;

/** Performs an administrative action, and adds it to the audit trail with its outcome. */
export async function audited(
  node: Pick<HttpNode, 'audit'>,
  operation: string,
  wanted: string,
  act: () => void | Promise<void>,
): Promise<void> {
  const target = wanted.slice(0, TARGET_LENGTH_MAX);
  try {
    await act();
    node.audit({ operation, target, outcome: 'applied' });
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
