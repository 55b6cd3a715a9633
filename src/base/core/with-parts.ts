/** Overrides some properties of a large object without copying it. */

/** Lets the usual checks see the state as it would be. Nothing is copied, because it may be large. */
export function withParts<T extends object>(whole: T, parts: Partial<NoInfer<T>>): T {
  return new Proxy(whole, {
    get(base, key) {
      const value: unknown = Reflect.get(Object.hasOwn(parts, key) ? parts : base, key);
      return typeof value === 'function' ? value.bind(base) : value;
    },
  });
}
