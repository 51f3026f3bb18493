import { describe, expect, it } from 'vitest';

import { parseDrawing } from '../../../simulator/histories/notation.ts';
import type { History } from '../../../simulator/linearizability/index.ts';
import {
  checkBlackBox,
  checkLinearizability,
  checkReplay,
  MalformedHistory,
} from '../../../simulator/linearizability/index.ts';

describe('a rejected history', () => {
  it('is reported with the key, the shortest illegal prefix, the longest valid order and the call that does not fit', () => {
    const { history } = parseDrawing(`
      a    [put x=1 @2] [put x=2 @3]                      [put x=3 @4]
      b    [put y=1 @5]              [get x=1]
      c                              [get x=2]`);

    expect(checkBlackBox(history)).toMatchObject({
      type: 'illegal',
      refutation: {
        keys: ['x'],
        untilMs: 45,
        blocked: { client: 'b', callId: 5 },
        report: [
          'Not linearizable: key "x".',
          'The shortest prefix that is illegal ends at 45 ms. The longest valid order:',
          '    [11 … 22] a #1  put x = 1 → revision 2',
          '    [24 … 35] a #2  put x = 2 → revision 3',
          '    [37 … 45] c #6  get x → x = 2, linearizable at revision not stated',
          '  Then: x = "2" (version 2, revision 3).',
          '  This response fits nowhere in the order:',
          '    [37 … 45] b #5  get x → x = 1, linearizable at revision not stated',
        ].join('\n'),
      },
    });
  });

  it('is reported with only the affected keys, because independent keys are checked separately', () => {
    const { history } = parseDrawing(`
      a    [put x=1]           [put y=1]
      b              [get y=1]`);

    expect(checkBlackBox(history)).toMatchObject({ refutation: { keys: ['y'] } });
  });
});

describe('a write with an unknown outcome that is in the log before it was called', () => {
  it('is valid if it is a compaction, because the leader may have started the same compaction itself', () => {
    const { history, log } = parseDrawing(`
      a    [put x=1 @2] [put x=2 @3] [put y=1 @4] [compact 2 …)
      log  put x=1; put x=2; compact 2; put y=1`);
    expect(checkReplay(history, log ?? []).type).toBe('legal');
  });

  it('is a violation if it is a put', () => {
    const { history, log } = parseDrawing(`
      a    [put x=1 @2] [put x=2 @3] [put y=1 @5] [put z=1 …)
      log  put x=1; put x=2; put z=1; put y=1`);
    expect(checkReplay(history, log ?? [])).toMatchObject({
      type: 'illegal',
      violations: [{ invariant: 'real-time order' }],
    });
  });
});

const hint = ({ callId }: { readonly callId: number }): number => -callId;

describe('a verdict', () => {
  const { history } = parseDrawing(`
      a    [put x=1 …)
      b    [put x=2 …)
      c                [get x=1 @2] [get x=2 @3] [get x=1 @4]`);

  it('is unknown if the step limit is reached, for the search and for both checkers', () => {
    expect(checkBlackBox(history, { maxSteps: 5 })).toEqual({
      type: 'unknown',
      keys: ['x'],
      operationCount: 5,
    });
    const { history: good, log } = parseDrawing('a [put x=1 @2]\nlog put x=1');
    expect(checkLinearizability(good, log ?? [], { maxSteps: 0 })).toMatchObject({
      verdict: 'unknown',
      report: 'The search gave up on 1 operations on "x".',
    });
  });

  it('stays the same when the search gets a misleading hint about the order', () => {
    expect(checkBlackBox(history, { hint }).type).toBe('illegal');
    expect(checkBlackBox(history.slice(0, 4), { hint }).type).toBe('legal');
  });

  it('is legal if the only valid order differs from another one just in the createRevision of a key', () => {
    // The order that is tried first, by time of return, leads to the same record except for the revision that
    // created it.
    const { history: open } = parseDrawing(`
      a    [put x=1 @2     ]
      b     [put x=2 @3     ]
      c      [del x 1 @4     ]
      d       [put x=3 @5     ]
      e                         [get x=3:r5v2c2 @5]`);

    expect(checkBlackBox(open)).toEqual({ type: 'legal' });
  });

  it('of both checkers together contains the report of each', () => {
    const { history: stale, log } = parseDrawing(`
      a    [put x=1 @2] [put x=2 @3] [get x=1 @2]
      log  put x=1; put x=2`);

    const { report } = checkLinearizability(stale, log ?? []);
    expect(report).toContain('real-time order: [37 … 48] a #3  get x → x = 1, linearizable at revision 2');
    expect(report).toContain('Not linearizable: key "x".');
  });
});

describe('the validation of a recorded history', () => {
  const put = {
    type: 'put',
    key: Uint8Array.of(1),
    value: Uint8Array.of(1),
    conditions: [],
    returnPrevious: false,
  } as const;
  const call = (callId: number, callMs: number, returnMs: number): History[number] => ({
    type: 'write',
    client: 'a',
    callId,
    callMs,
    returnMs,
    operation: put,
    outcome: returnMs === Infinity ? { type: 'unknown' } : { type: 'failed' },
  });

  it.each<[string, History]>([
    ['call 1 of client a appears twice', [call(1, 0, 1), call(1, 2, 3)]],
    ['call 2 of client a began while call 1 of client a was open', [call(1, 0, 5), call(2, 4, 9)]],
    ['call 1 of client a was called at 3 and returned at 2', [call(1, 3, 2)]],
    ['call 1 of client a was called at NaN', [call(1, Number.NaN, 2)]],
    [
      'is of unknown outcome, so it must end at Infinity',
      [{ ...call(1, 0, 1), outcome: { type: 'unknown' } }],
    ],
  ])('rejects it with the message: %s', (message, history) => {
    expect(() => checkBlackBox(history)).toThrow(MalformedHistory);
    expect(() => checkReplay(history, [])).toThrow(message);
  });

  it('accepts further calls of a client that gave up on an earlier call', () => {
    expect(checkBlackBox([call(1, 0, Infinity), call(2, 0, 0), call(3, 0, 5)])).toEqual({ type: 'legal' });
  });

  it('accepts calls of one client that end and begin at the same moment, whatever their order in the list', () => {
    expect(checkBlackBox([call(3, 0, 5), call(2, 0, 0), call(1, 0, Infinity)])).toEqual({ type: 'legal' });
  });

  it('rejects a response without a revision in the order checker', () => {
    const { history } = parseDrawing('a [put x=1]');
    expect(() => checkReplay(history, [])).toThrow(/the replay needs the revision of every response/u);
  });
});

describe('the order checker', () => {
  it('attributes a logged write to the earliest matching pending call, whatever the order of the list', () => {
    const { history, log } = parseDrawing(`
      a    [put x=1 …)
      b                  [put y=1 @3]
      c                                  [put x=1 …)
      log  put x=1; put y=1; put x=1`);

    expect(checkReplay(history.toReversed(), log ?? [])).toMatchObject({ type: 'legal' });
  });

  it.each([
    [
      'a fence that was removed between them',
      `a    [fence a by b @1] [free a …)
       b                                   [free a no @1]
       log  fence a by b; free a; free a`,
    ],
    [
      'a fence that came between them',
      `a    [put b=1 @2] [fence a by b @2] [inc a+1 …)
       b                                              [fence a by c @2] [inc a+1 ! fenced none @2]
       log  put b=1; fence a by b; inc a+1; fence a by c; inc a+1`,
    ],
    [
      'a compaction that came between them',
      `a    [put x=1 @2] [put x=2 @3] [compact 2 @3] [compact 2 …)
       b                                                           [compact 3 @3] [compact 2 ! compacted 3 @3]
       log  put x=1; put x=2; compact 2; compact 2; compact 3; compact 2`,
    ],
  ])('distinguishes equal requests at one revision by their responses: %s', (_, drawing) => {
    const { history, log } = parseDrawing(drawing);
    expect(checkLinearizability(history, log ?? [])).toMatchObject({ verdict: 'legal', report: '' });
  });

  it('finds one wrong response among equal requests at one revision, and no error in the others', () => {
    const { history, log } = parseDrawing(`
      a    [fence a by b @1] [free a yes @1]
      b                                      [free a yes @1]
      c                                      [free a no @1]
      log  fence a by b; free a; free a; free a`);

    expect(checkReplay(history, log ?? [])).toMatchObject({
      type: 'illegal',
      violationCount: 1,
      violations: [{ invariant: 'response as replayed', callIds: [3] }],
    });
  });

  it.each([
    ['an index that comes again', '3/1 put x=1; 3/1 put x=2'],
    ['a term that goes back', '3/2 put x=1; 4/1 put x=2'],
  ])('rejects a log with %s', (_, log) => {
    const drawn = parseDrawing(`
      a    [put x=1 @2] [put x=2 @3]
      log  ${log}`);

    expect(checkReplay(drawn.history, drawn.log ?? [])).toMatchObject({
      type: 'illegal',
      violations: [{ invariant: 'log in order' }],
    });
  });

  it('rejects a log whose cluster time decreases', () => {
    const { history, log } = parseDrawing(`
      a    [put x=1 @2] [put x=2 @3]
      log  put x=1; put x=2`);
    const back = (log ?? []).map((entry, at) => ({ ...entry, clusterTimeMs: 9 - at }));

    expect(checkReplay(history, back)).toMatchObject({
      type: 'illegal',
      violations: [{ invariant: 'log in order' }],
    });
  });
});
