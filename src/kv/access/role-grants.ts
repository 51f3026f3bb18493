/**
 * The grants of one version of a role. They keep the order of their addition, in which etcd lists those of
 * one key.
 */
import type { Grant, Role } from './rules.ts';
import { SortedMap } from './sorted-map.ts';

interface PlacedGrant {
  readonly position: number;
  readonly target: string;
  readonly grant: Grant;
}

export class RoleGrants implements Role {
  readonly #byTarget: SortedMap<PlacedGrant>;
  readonly #nextPosition: number;

  constructor(byTarget: SortedMap<PlacedGrant> = new SortedMap(), nextPosition = 0) {
    this.#byTarget = byTarget;
    this.#nextPosition = nextPosition;
  }

  get size(): number {
    return this.#byTarget.size;
  }

  get(target: string): Grant | undefined {
    return this.#byTarget.get(target)?.grant;
  }

  has(target: string): boolean {
    return this.#byTarget.has(target);
  }

  with(target: string, grant: Grant): RoleGrants {
    const position = this.#byTarget.get(target)?.position ?? this.#nextPosition;
    return new RoleGrants(this.#byTarget.with(target, { position, target, grant }), this.#nextPosition + 1);
  }

  without(target: string): RoleGrants {
    return new RoleGrants(this.#byTarget.without(target), this.#nextPosition);
  }

  values(): MapIterator<Grant> {
    return this.#inOrder()
      .map(({ grant }) => grant)
      .values();
  }

  *[Symbol.iterator](): Iterator<[string, Grant]> {
    for (const { target, grant } of this.#inOrder()) yield [target, grant];
  }

  #inOrder(): readonly PlacedGrant[] {
    return [...this.#byTarget.values()].toSorted((one, other) => one.position - other.position);
  }
}
