/** How a node responds to clients and to probes in each phase. `NodeStatus.phase` describes the phases. */
import type { NodeCondition, NodeStatus } from '../../admin/status.ts';

/** The error for a client that the node does not serve. */
export interface PhaseRejection {
  readonly code: 'NO_QUORUM' | 'REPAIRING';
  readonly message: string;
}

interface PhaseRow {
  /** Builds the error for clients from what the node waits for; null if the runtime serves them. */
  readonly rejection: ((waitingFor: string) => PhaseRejection) | null;
  /** Whether `/startupz` passes. */
  readonly hasStarted: boolean;
  /** Whether the check `data_corruption` passes. */
  readonly isIntact: boolean;
  /** Whether the check `serializable_read` passes. Readiness needs this, and more (readiness.ts). */
  readonly isServing: boolean;
}

/** `/livez` has no column, because it passes in every phase. */
const PHASES: Readonly<Record<NodeStatus['phase'], PhaseRow>> = {
  starting: { rejection: notReadyRejection, hasStarted: false, isIntact: true, isServing: false },
  repairing: { rejection: withoutData, hasStarted: true, isIntact: false, isServing: false },
  forked: { rejection: withoutData, hasStarted: true, isIntact: false, isServing: false },
  retired: { rejection: withoutData, hasStarted: true, isIntact: true, isServing: false },
  stalled: { rejection: notReadyRejection, hasStarted: true, isIntact: true, isServing: false },
  serving: { rejection: null, hasStarted: true, isIntact: true, isServing: true },
  stopping: { rejection: null, hasStarted: true, isIntact: true, isServing: false },
};

/** Returns the error for clients of every protocol, or null if the phase admits them. */
export function rejectionForPhase({ phase, waitingFor }: NodeCondition): PhaseRejection | null {
  return PHASES[phase].rejection?.(waitingFor) ?? null;
}

/** Returns why the phase fails a probe, or null if it passes. */
export function probeFailure(
  probe: 'hasStarted' | 'isIntact' | 'isServing',
  { phase, waitingFor }: NodeCondition,
): string | null {
  return PHASES[phase][probe] ? null : waitingFor;
}

export function notReadyRejection(waitingFor: string): PhaseRejection {
  return { code: 'NO_QUORUM', message: `this node is not serving yet: ${waitingFor}` };
}

function withoutData(waitingFor: string): PhaseRejection {
  return { code: 'REPAIRING', message: waitingFor };
}
