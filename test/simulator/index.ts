/** What `npm run sim`, the tests and the campaigns use of the simulator. It is not a public API. */
export { InvariantViolation } from './invariants/model/invariant.ts';
export { failureSignature, minimize, withFaults } from './swarm/minimize.ts';
export type { FaultKind, ScheduledFault } from './swarm/plan/faults.ts';
export { FAULT_KINDS } from './swarm/plan/faults.ts';
export type { PlanOptions } from './swarm/plan/generate-plan.ts';
export { generatePlan } from './swarm/plan/generate-plan.ts';
export type { RunPlan } from './swarm/plan/plan.ts';
export { runPlan } from './swarm/run-plan.ts';
export type { RunResult } from './swarm/run-result.ts';
export { LIFECYCLE_EVENTS } from './swarm/run-result.ts';
export type { SeedVerdict } from './swarm/run-seed.ts';
export { RunTotals, runSeed } from './swarm/run-seed.ts';
