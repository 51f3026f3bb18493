import { describe, expect, test } from 'vitest';

import { ClusterCreation } from '../../../simulator/invariants/histories/cluster-creation.ts';
import {
  CommittedEntriesPreserved,
  SINGLE_HISTORY_INVARIANT,
} from '../../../simulator/invariants/histories/committed-entries-preserved.ts';
import { PreviousEntryConsistency } from '../../../simulator/invariants/histories/previous-entry-consistency.ts';
import type { Invariant } from '../../../simulator/invariants/model/invariant.ts';
import { History } from './history.ts';

function judged(invariant: Invariant, { observations }: History): () => void {
  return () => {
    for (const each of observations) if (invariant.eventTypes.includes(each.type)) invariant.observe(each, 0);
  };
}

const stores = (own: string): History =>
  new History()
    .starts('n1', { log: `1@1 ${own}` })
    .starts('n2', { log: '1@1 2@2=y' })
    .appends('n2', 'n1', 2, { after: '2@2', log: '3@2=z' })
    .writes('n1', { log: '3@2=z' });

/** n1 and n2 have applied different entries at index 2. */
function forked(): History {
  const history = new History();
  for (const node of ['n1#1', 'n2#1', 'n3#1']) {
    history.opens(node, node, 'c').starts(node).restores(node, '0@0').applies(node, '1@1');
  }
  return history.applies('n1#1', '2@1=x').applies('n2#1', '2@2=y 3@2');
}

function afterOlderCopy(): Invariant {
  const invariant = new CommittedEntriesPreserved(() => '');
  invariant.allowFork();
  return invariant;
}

function duringInit({ isLost }: { isLost: () => boolean }): Invariant {
  return new ClusterCreation({ isInitRunning: () => true, isLost });
}

describe('a node never appends to a different past', () => {
  test('holds if the receiver has the same entry before', () => {
    expect(judged(new PreviousEntryConsistency(), stores('2@2=y'))).not.toThrow();
  });

  test.for(['2@1=y', '2@2=x'])('is broken if the receiver has %s there', (own) => {
    expect(judged(new PreviousEntryConsistency(), stores(own))).toThrow('it stores 3@2 after its own');
  });
});

describe('a node keeps its committed entries', () => {
  test('allows a second history only after an older copy was put back', () => {
    expect(judged(new CommittedEntriesPreserved(() => ''), forked())).toThrow(SINGLE_HISTORY_INVARIANT);
    expect(judged(afterOlderCopy(), forked())).not.toThrow();
  });

  test('is broken by a snapshot of the other history, but not on a node that is merely lagging', () => {
    expect(judged(afterOlderCopy(), forked().restores('n1#1', '3@2'))).toThrow('of another history');
    expect(judged(afterOlderCopy(), forked().restores('n3#1', '3@2'))).not.toThrow();
  });

  test('is broken if the last node of a history begins a new directory', () => {
    expect(judged(afterOlderCopy(), forked().opens('n1#2', 'new', null))).toThrow('the last one');
    const shared = forked().applies('n3#1', '2@1=x').opens('n1#2', 'new', null);
    expect(judged(afterOlderCopy(), shared)).not.toThrow();
  });
});

describe('a cluster begins only by init or a restore', () => {
  const twice = new History().bootstraps('n1#1', 'd1', 'c').bootstraps('n1#2', 'd2', 'd');

  test('is broken by a new cluster id while no init runs, unless a restore has drawn it', () => {
    const facts = { isInitRunning: () => false, isLost: () => true };
    expect(judged(new ClusterCreation(facts), twice)).toThrow('no init is running');
    const invariant = new ClusterCreation(facts);
    invariant.onClusterRestored('c');
    invariant.onClusterRestored('d');
    expect(judged(invariant, twice)).not.toThrow();
  });

  test('lets init bootstrap a second cluster only if the first has lost all its directories', () => {
    expect(judged(duringInit({ isLost: () => false }), twice)).toThrow('although n1#1 belongs to cluster c');
    expect(judged(duringInit({ isLost: () => true }), twice)).not.toThrow();
  });
});
