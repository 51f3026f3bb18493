export type { Corruption } from './corruption.ts';
export type { TerminationKind } from './crash.ts';
export {
  DISK_FAULT_KINDS,
  type DiskFaultCounts,
  type DiskFaultKind,
  type DiskFaults,
  HEALTHY_DISK,
  type LatencyRange,
} from './faults.ts';
export type { DiskImage } from './image.ts';
export { MemoryBlocks } from './memory-spill-store.ts';
export type { DiskWriteStage, ProcessDisk } from './process-disk.ts';
export { readIdentity, SimulatedDisk } from './simulated-disk.ts';
