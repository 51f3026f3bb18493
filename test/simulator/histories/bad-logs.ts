/** Wrong histories that only the log reveals. No client has seen an error, or could have. */
import type { BadHistory } from './bad-histories.ts';

export const BAD_LOGS: readonly BadHistory[] = [
  {
    invariant: 'what was acknowledged is in the log',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3]
      log  put x=1`,
    good: `
      a    [put x=1 @2] [put x=2 @3]
      log  put x=1; put x=2`,
  },
  {
    invariant: 'no revision is used twice',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2]
      b    [put y=1 @2]
      log  put x=1; put y=1`,
    good: `
      a    [put x=1 @2]
      b    [put y=1 @3]
      log  put x=1; put y=1`,
  },
  {
    invariant: 'revisions have no gaps',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @4]
      log  put x=1; put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3]
      log  put x=1; put x=2`,
  },
  {
    invariant: 'what was asked for once is applied once',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @4]
      log  put x=1; put x=1; put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3]
      log  put x=1; put x=2`,
  },
  {
    invariant: 'what failed is not in the log',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 failed]
      log  put x=1; put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 …)
      log  put x=1; put x=2`,
  },
  {
    invariant: 'nothing comes from nowhere',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2]
      log  put x=1; put y=9`,
    good: `
      a    [put x=1 @2]
      log  put x=1`,
  },
  {
    invariant: 'the log keeps real time',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @3]
      b                 [put x=2 @2]
      log  put x=2; put x=1`,
    good: `
      a    [put x=1 @3]
      b               [put x=2 @2]
      log  put x=2; put x=1`,
  },
  {
    invariant: 'a read is not from before what had finished, even if the value is the same',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put y=1 @3] [get x=1 @2]
      log  put x=1; put y=1`,
    good: `
      a    [put x=1 @2] [put y=1 @3] [get x=1 @3]
      log  put x=1; put y=1`,
  },
  {
    invariant: 'an unheard write stands in the log once',
    seenBy: 'replay',
    bad: `
      a    [put x=1 …)
      log  put x=1; put x=1`,
    good: `
      a    [put x=1 …)
      log  put x=1`,
  },
  {
    invariant: 'an unheard write stands behind what had finished when it was called',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @3]
      b                 [put y=1 …)
      log  put y=1; put x=1`,
    good: `
      a    [put x=1 @2]
      b                 [put y=1 …)
      log  put x=1; put y=1`,
  },
  {
    invariant: 'a rejection is what the log says it was',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 if ver 1 ! 1 @2]
      b    [put x=3 …)
      log  put x=1; put x=2 if ver 1`,
    good: `
      a    [put x=1 @2] [put x=2 if ver 1 ! 3 @3]
      b    [put x=3 …)
      log  put x=1; put x=3; put x=2 if ver 1`,
  },
  {
    invariant: 'a local read is true of the revision it states',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3]
      b                              [local x=2 @2]
      log  put x=1; put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3]
      b                              [local x=1 @2]
      log  put x=1; put x=2`,
  },
  {
    invariant: 'a local read is old at worst, not from the future',
    seenBy: 'replay',
    bad: `
      a                     [put x=1 @2]
      b      [local x=1 @2]
      log  put x=1`,
    good: `
      a                   [put x=1 @2]
      b      [local x=1 @2]
      log  put x=1`,
  },
  {
    invariant: 'a read is of the level asked for',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [weak x=1 @2]
      log  put x=1`,
    good: `
      a    [put x=1 @2] [local x=1 @2]
      log  put x=1`,
  },
  {
    invariant: 'a read keeps its least revision',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3] [min 3 local x=1 @2]
      log  put x=1; put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3] [min 2 local x=1 @2]
      log  put x=1; put x=2`,
  },
  {
    invariant: 'a historical read is true of it',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3] [as of 2 get x=2 @3]
      log  put x=1; put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3] [as of 2 get x=1 @3]
      log  put x=1; put x=2`,
  },
  {
    invariant: 'the past below the compact revision is rejected',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3] [compact 3 @3] [put y=1 @4] [as of 2 get x=1 @4]
      log  put x=1; put x=2; compact 3; put y=1`,
    good: `
      a    [put x=1 @2] [put x=2 @3] [compact 3 @3] [put y=1 @4] [as of 3 get x=2 @4]
      log  put x=1; put x=2; compact 3; put y=1`,
  },
  {
    invariant: 'the past is readable above the compact revision',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3] [compact 2 @3] [as of 2 get x ! compacted 2 @3]
      log  put x=1; put x=2; compact 2`,
    good: `
      a    [put x=1 @2] [put x=2 @3] [compact 3 @3] [as of 2 get x ! compacted 3 @3]
      log  put x=1; put x=2; compact 3`,
  },
  {
    invariant: 'the future is rejected only while it is the future',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [as of 2 get x ! future 2 @2]
      log  put x=1`,
    good: `
      a    [put x=1 @2] [as of 3 get x ! future 2 @2]
      log  put x=1`,
  },
  {
    invariant: 'terms do not go back along the log',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3]
      log  4/2 put x=1; 5/1 put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3]
      log  4/2 put x=1; 5/2 put x=2`,
  },
  {
    invariant: 'an index is committed once',
    seenBy: 'replay',
    bad: `
      a    [put x=1 @2] [put x=2 @3]
      log  4/1 put x=1; 4/1 put x=2`,
    good: `
      a    [put x=1 @2] [put x=2 @3]
      log  4/1 put x=1; 5/1 put x=2`,
  },
];
