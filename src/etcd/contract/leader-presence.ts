/**
 * Serves the calls that require a leader (etcd's `hasleader` metadata).
 *
 *   state       the node                                      a new call     an open stream
 *   known       knows a leader                                is served      continues
 *   awaited     has had no leader for a short time            waits          continues
 *   lost        has had none for longer than elections take   `no leader`    `no leader`
 *   no state    has no data to serve, or has stopped          `no leader`    `server stopped`
 *
 * etcd rejects a new call during an election too. Here it waits, so that a transfer of leadership fails no
 * call.
 */
import type { Clock } from '../../base/clock.ts';
import { type EtcdError, etcdError } from './etcd-errors.ts';

export type LeaderState = 'known' | 'awaited' | 'lost' | 'no state';

export class LeaderPresence {
  #state: LeaderState = 'no state';
  /** One for each open call that requires a leader, and for each renewal that waits for one. */
  readonly #listeners = new Set<(state: LeaderState) => void>();

  update(state: LeaderState): void {
    if (state === this.#state) return;
    this.#state = state;
    for (const listener of this.#listeners) listener(state);
  }

  /**
   * Resolves if the node knows a leader, or when an election has ended with one. Rejects with `no leader`
   * otherwise.
   */
  async require(): Promise<void> {
    const state = this.#state === 'awaited' ? await this.#nextState() : this.#state;
    if (state !== 'known') throw etcdError('noLeader');
  }

  async #nextState(): Promise<LeaderState> {
    return await new Promise((resolve) => {
      const listener = (state: LeaderState): void => {
        this.#listeners.delete(listener);
        resolve(state);
      };
      this.#listeners.add(listener);
    });
  }

  /**
   * Resolves with true as soon as the node knows a leader; with false after `timeoutMs`, or if the node has
   * no state.
   */
  async waitForLeader(timeoutMs: number, { schedule }: Clock): Promise<boolean> {
    return await new Promise((resolve) => {
      const finish = (): void => {
        cancel();
        this.#listeners.delete(listener);
        resolve(this.#state === 'known');
      };
      const listener = (state: LeaderState): void => {
        if (state === 'known' || state === 'no state') finish();
      };
      const cancel = schedule(timeoutMs, finish);
      this.#listeners.add(listener);
      listener(this.#state);
    });
  }

  /** Calls `end` when an open stream must fail. Returns a function that stops this. */
  follow(end: (error: EtcdError) => void): () => void {
    const listener = (state: LeaderState): void => {
      if (state === 'lost') end(etcdError('noLeader'));
      else if (state === 'no state') end(etcdError('stopped'));
    };
    this.#listeners.add(listener);
    listener(this.#state);
    return () => this.#listeners.delete(listener);
  }
}
