/** What `npm run sim`, the tests and the campaigns use of the simulator. It is not a public API. */
export { InvariantViolation } from './invariants/model/invariant.ts';
export { runSeed, RunTotals } from './swarm/run-seed.ts';
export type { SeedVerdict } from './swarm/run-seed.ts';
export { FAULT_KINDS } from './swarm/plan/faults.ts';
export type { ScheduledFault, FaultKind } from './swarm/plan/faults.ts';
export { failureSignature, minimize, withFaults } from './swarm/minimize.ts';
export { generatePlan } from './swarm/plan/generate-plan.ts';
export type { PlanOptions } from './swarm/plan/generate-plan.ts';
export type { RunPlan } from './swarm/plan/plan.ts';
export { runPlan } from './swarm/run-plan.ts';
export { LIFECYCLE_EVENTS } from './swarm/run-result.ts';
export type { RunResult } from './swarm/run-result.ts';
