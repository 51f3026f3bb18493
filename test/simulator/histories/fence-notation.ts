/** The notation for operations on fenced prefixes; notation.ts describes the grammar. */
import type {
  FenceOperation,
  OperationResponse,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Words } from './words.ts';

export const FENCE_VERBS: readonly string[] = ['fence', 'free'];

export function fenceStep(verb: string, words: Words): FenceOperation {
  const prefix = Buffer.from(words.take());
  if (verb === 'free') return { type: 'fenceRemove', prefix };
  return { type: 'fenceSet', prefix, waitQueue: Buffer.from(words.skip('by').take()) };
}

export function fenceResponse({ type }: FenceOperation, words: Words, revision: number): OperationResponse {
  if (type === 'fenceSet') return { type, revision };
  const removed = words.takeIf('yes');
  if (!removed) words.skip('no');
  return { type, revision, removed };
}
