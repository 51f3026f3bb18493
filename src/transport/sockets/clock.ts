export type { Cancel, Clock } from '../../base/clock.ts';
export { systemClock } from '../../base/system-clock.ts';
