export type { ProcessEnd } from './crash.ts';
export type { Damage } from './damage.ts';
export {
  type DiskFaults,
  FAULT_KINDS,
  type FaultCounts,
  type FaultKind,
  SOUND_DISK,
  type Span,
} from './faults.ts';
export type { DiskImage } from './image.ts';
export { MemoryBlocks } from './memory-blocks.ts';
export type { DurableStep, ProcessDisk } from './process-disk.ts';
export { identityIn, SimulatedDisk } from './simulated-disk.ts';
