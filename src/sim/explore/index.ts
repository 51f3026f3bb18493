export type { ExplorationBounds } from './bounds.ts';
export { explore, type Counterexample, type ExplorationReport, type StopConditions } from './explore.ts';
export { SCENARIOS, type ExplorationScenario } from './scenarios.ts';
