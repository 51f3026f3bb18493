import { describe, expect, it } from 'vitest';

import { BAD_HISTORIES } from '../../../simulator/histories/all.ts';
import { parseDrawing } from '../../../simulator/histories/notation.ts';
import {
  checkBlackBox,
  checkLinearizability,
  checkReplay,
} from '../../../simulator/linearizability/index.ts';

const withLog = BAD_HISTORIES.filter(({ seenBy }) => seenBy !== 'search');

describe('invalid histories', () => {
  it.each(BAD_HISTORIES)(
    'the search rejects each unless it needs a log: $invariant',
    ({ bad, good, seenBy }) => {
      expect(checkBlackBox(parseDrawing(bad).history).type).toBe(seenBy === 'replay' ? 'legal' : 'illegal');
      expect(checkBlackBox(parseDrawing(good).history)).toEqual({ type: 'legal' });
    },
  );

  it.each(withLog)(
    'the order checker rejects each, and accepts its valid variant: $invariant',
    ({ bad, good }) => {
      expect(replayed(bad).type).toBe('illegal');
      expect(replayed(good)).not.toHaveProperty('violations');
    },
  );

  it.each(withLog)('both checkers reject each, and accept its valid variant: $invariant', ({ bad, good }) => {
    expect(judged(bad).verdict).toBe('illegal');
    expect(judged(good)).toMatchObject({ verdict: 'legal', report: '' });
  });

  it('number at least forty, and each violates a different invariant', () => {
    expect(new Set(BAD_HISTORIES.map(({ invariant }) => invariant)).size).toBe(BAD_HISTORIES.length);
    expect(BAD_HISTORIES.length).toBeGreaterThanOrEqual(40);
  });
});

function replayed(drawing: string): ReturnType<typeof checkReplay> {
  const { history, log } = parseDrawing(drawing);
  return checkReplay(history, log ?? []);
}

function judged(drawing: string): ReturnType<typeof checkLinearizability> {
  const { history, log } = parseDrawing(drawing);
  return checkLinearizability(history, log ?? []);
}
