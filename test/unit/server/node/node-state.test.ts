import { expect, test } from 'vitest';

import {
  directoryOf,
  INITIAL_STATE,
  type NodeState,
  type NodeTransition,
  nextState,
  pendingDirectoryOperation,
} from '../../../../src/server/node/node-state.ts';

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a state only holds its parts
const part = (): never => ({}) as never;
const PARTS = { directory: part(), peers: part(), loader: part(), done: Promise.resolve() };
const TRANSITIONS = ['open', 'directoryOpened', 'join', 'bootstrapped', 'stop', 'rejoin', 'close'] as const;
const OPENED = ['open', 'directoryOpened'] as const;

function after(types: readonly NodeTransition['type'][]): NodeState {
  return types.reduce((state, type) => nextState(state, { type, ...PARTS }), INITIAL_STATE);
}

test.each([
  [[], ['open', 'directoryOpened', 'close']],
  [OPENED, ['join', 'close']],
  [
    [...OPENED, 'join'],
    ['bootstrapped', 'rejoin', 'close'],
  ],
  [
    [...OPENED, 'join', 'bootstrapped'],
    ['stop', 'rejoin', 'close'],
  ],
  [
    [...OPENED, 'join', 'bootstrapped', 'stop'],
    ['rejoin', 'close'],
  ],
  [
    [...OPENED, 'join', 'rejoin'],
    ['join', 'close'],
  ],
  [[...OPENED, 'join', 'rejoin', 'close'], []],
] as const)('after %j a node allows only %j', (past, allowed) => {
  const state = after(past);
  const isAllowed = (type: NodeTransition['type']): boolean => {
    try {
      nextState(state, { type, ...PARTS });
      return true;
    } catch {
      return false;
    }
  };
  expect(TRANSITIONS.filter(isAllowed)).toEqual(allowed);
});

test('a node that is closed while it opens its directory keeps the work to wait for and the directory to close', () => {
  const state = after(['open', 'close', 'directoryOpened']);
  expect(state.type).toBe('closing');
  expect(pendingDirectoryOperation(state)).toBe(PARTS.done);
  expect(directoryOf(state)).toBe(PARTS.directory);
});
