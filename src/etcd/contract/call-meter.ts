/** The interfaces through which the memory and the time of calls are limited. */
import type { Principal } from '../../kv/contract/principal.ts';

/** The memory that one connection holds for requests. It is a part of the node's memory for clients. */
export interface ConnectionMemoryAccount {
  /**
   * Sets the bytes that are held now. If memory is short, the node disconnects a client, possibly this one.
   */
  setHeldBytes(bytes: number): void;
  close(): void;
}

/** Opens an account. `principal` is null for a connection that has shown no credentials. */
export type OpenMemoryAccount = (
  principal: Principal | null,
  disconnect: () => void,
) => ConnectionMemoryAccount;

/** Is told what the requests of one call occupy. */
export interface CallMeter {
  /**
   * Sets the bytes that the requests occupy now. They count until the next report, or until the call ends.
   */
  setHeldBytes(bytes: number): void;
  /** Reports that the call waits for a message, of which this many bytes have arrived. */
  onPartialMessage(receivedBytes: number): void;
  /** Reports that the awaited message is complete. */
  onMessageComplete(): void;
}
