import type { FaultNode } from '../../support/faults/faultable-cluster.ts';

/** A tuple with this number of nodes, so that destructuring needs no check for undefined. */
export type NodesOf<Count extends number> = Count extends 1
  ? readonly [FaultNode]
  : Count extends 2
    ? readonly [FaultNode, FaultNode]
    : Count extends 4
      ? readonly [FaultNode, FaultNode, FaultNode, FaultNode]
      : Count extends 5
        ? readonly [FaultNode, FaultNode, FaultNode, FaultNode, FaultNode]
        : readonly FaultNode[];
