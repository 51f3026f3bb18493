/** Chooses what `console.log` prints for the objects of the SDK, in Node.js, Bun and Deno. */

type Inspect = (value: unknown, options: object) => string;

/**
 * A printed object shows this many levels, also inside another object. `console.log` alone would stop after
 * two.
 */
const DEPTH = 4;

/**
 * Makes instances of a class print as the class name and the given fields. Fields that are undefined are left
 * out. Call it in a `static` block, where `fields` can read private state.
 */
export function defineCustomInspect<T extends object>(
  type: { readonly prototype: T },
  fields: (instance: T) => object,
): void {
  Object.defineProperty(type.prototype, Symbol.for('nodejs.util.inspect.custom'), {
    value(this: T, _depth: number, options: object, inspect?: Inspect): unknown {
      // A prototype has no private state to read.
      if (Object.hasOwn(this, 'constructor')) return this;
      const shown = Object.fromEntries(
        Object.entries(fields(this)).filter(([, value]) => value !== undefined),
      );
      if (inspect === undefined) return shown;
      return `${this.constructor.name} ${inspect(shown, { ...options, depth: DEPTH })}`;
    },
  });
}
