/** Writers that create, change and delete ConfigMaps, and one watch that must report every change. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';

import { waitFor } from '../../../support/harness/wait-for.ts';
import type { Api, ApiList, ApiObject } from './api.ts';

const COLLECTION = '/api/v1/namespaces/default/configmaps';
const WRITERS = 8;
const PAUSE_MS = 100;
const PAYLOAD = 'x'.repeat(1_000);

export interface LoadFigures {
  readonly succeeded: number;
  /** The messages of the requests that failed. */
  readonly failures: readonly string[];
  readonly slowestMs: number;
}

export class ApiLoad {
  readonly #api: Api;
  /** The changes that the API server has acknowledged, in the form of `changeOf`. */
  readonly #acknowledged: string[] = [];
  readonly #failures: string[] = [];
  /** The changes that the watch has reported, and their versions. */
  readonly #reported: { readonly change: string; readonly version: number }[] = [];
  /** The version of each object according to the watch. */
  readonly #versions: Map<string, string>;
  readonly #watchEnd = new AbortController();
  /** Resolves with the reason when the watch has ended. */
  readonly #watch: Promise<string>;
  readonly #writers: readonly Promise<void>[];
  #slowestMs = 0;
  #created = 0;
  #isStopped = false;

  private constructor(api: Api, list: ApiList) {
    const { resourceVersion } = list.metadata;
    this.#api = api;
    this.#versions = versionsOf(list);
    this.#watch = this.#follow(resourceVersion).catch(String);
    this.#writers = Array.from({ length: WRITERS }, () => this.#write(`load-${resourceVersion}`));
  }

  static async start(api: Api): Promise<ApiLoad> {
    return new ApiLoad(api, await api.get<ApiList>(COLLECTION));
  }

  /** Waits until this many further writes have succeeded. */
  async progress(writes: number): Promise<void> {
    const wanted = this.#acknowledged.length + writes;
    await waitFor(`${writes} writes`, () => (this.#acknowledged.length >= wanted ? true : undefined), 90_000);
  }

  /**
   * Stops the writers, and asserts that the watch has reported each change once and in order, without a
   * break.
   */
  async finish(): Promise<LoadFigures> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
    const last = await this.#api.create(COLLECTION, { metadata: { generateName: 'last-' } });
    const caughtUp = waitFor('the last event', () => this.#versions.get(last.metadata.name) && 'caught up');
    expect(await Promise.race([caughtUp, this.#watch])).toBe('caught up');

    const changes = new Set(this.#reported.map(({ change }) => change));
    expect(this.#acknowledged.filter((change) => !changes.has(change))).toEqual([]);
    const versions = this.#reported.map(({ version }) => version);
    expect(versions).toEqual([...new Set(versions)].toSorted((a, b) => a - b));
    // This covers the writes that took effect although their request failed.
    expect(this.#versions).toEqual(versionsOf(await this.#api.get<ApiList>(COLLECTION)));
    return { succeeded: this.#acknowledged.length, failures: this.#failures, slowestMs: this.#slowestMs };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    this.#watchEnd.abort();
    await Promise.all([this.#watch, ...this.#writers]);
  }

  async #follow(from: string): Promise<string> {
    for await (const event of this.#api.watch(COLLECTION, from, this.#watchEnd.signal)) {
      if (event.type === 'ERROR') return event.object.message;
      const { name, resourceVersion } = event.object.metadata;
      this.#reported.push({ change: changeOf(event.type, event.object), version: Number(resourceVersion) });
      if (event.type === 'DELETED') this.#versions.delete(name);
      else this.#versions.set(name, resourceVersion);
    }
    return 'the API server ended the watch';
  }

  /** After a failure the writer leaves the object as it is, so that one failure causes no other. */
  async #write(prefix: string): Promise<void> {
    while (!this.#isStopped) {
      this.#created += 1;
      const name = `${prefix}-${this.#created}`;
      const path = `${COLLECTION}/${name}`;
      try {
        const added = await this.#send('ADDED', () =>
          this.#api.create(COLLECTION, { metadata: { name }, data: { first: PAYLOAD } }),
        );
        await this.#send('MODIFIED', () => this.#api.replace(path, { ...added, data: { second: PAYLOAD } }));
        await this.#send('DELETED', () => this.#api.delete(path).then(() => added));
      } catch (error) {
        this.#failures.push(String(error).replace(name, 'NAME'));
      }
    }
  }

  async #send(type: string, request: () => Promise<ApiObject>): Promise<ApiObject> {
    await pause(PAUSE_MS);
    const begunAt = performance.now();
    try {
      const object = await request();
      this.#acknowledged.push(changeOf(type, object));
      return object;
    } finally {
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - begunAt);
    }
  }
}

/** The response to a deletion has no version. */
function changeOf(type: string, { metadata }: ApiObject): string {
  return `${type} ${metadata.name} ${type === 'DELETED' ? '' : metadata.resourceVersion}`;
}

/** Returns the `resourceVersion` of each object by its name. */
export function versionsOf({ items }: ApiList): Map<string, string> {
  return new Map(items.map(({ metadata }) => [metadata.name, metadata.resourceVersion]));
}
