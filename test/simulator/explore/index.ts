export type { ExplorationBounds } from './bounds.ts';
export { type Counterexample, type ExplorationReport, explore, type StopConditions } from './explore.ts';
export { type ExplorationScenario, SCENARIOS } from './scenarios.ts';
