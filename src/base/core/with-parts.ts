/** Overrides some properties of a large object without copying it. */

/**
 * Overlays `parts` on an object, so that checks can run against a hypothetical state. Uses a proxy because the state
 * may be too large to copy.
 */
export function withParts<T extends object>(whole: T, parts: Partial<NoInfer<T>>): T {
  return new Proxy(whole, {
    get(base, key) {
      const value: unknown = Reflect.get(Object.hasOwn(parts, key) ? parts : base, key);
      return typeof value === 'function' ? value.bind(base) : value;
    },
  });
}
