/** The interfaces through which the memory and the time of calls are limited. */
import type { Caller } from '../../kv/contract/caller.ts';

/** The memory that one connection holds for requests. It is a part of the node's memory for clients. */
export interface Account {
  /** Sets the bytes that are held now. If memory is short, the node disconnects a client, possibly this one. */
  holds(bytes: number): void;
  close(): void;
}

/** Opens an account. `caller` is null for a connection that has shown no credentials. */
export type OpenAccount = (caller: Caller | null, disconnect: () => void) => Account;

/** Is told what the requests of one call occupy. */
export interface CallMeter {
  /** Sets the bytes that the requests occupy now. They count until the next report, or until the call ends. */
  holds(bytes: number): void;
  /** Reports that the call waits for a message, of which this many bytes have arrived. */
  awaits(receivedBytes: number): void;
  /** Reports that the awaited message is complete. */
  arrived(): void;
}
