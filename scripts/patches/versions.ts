/** Decides which locked packages a release must keep patched, and whether a patch is available. */

/** The `packages` of package-lock.json, by path. */
export type LockedPackages = Readonly<
  Record<string, { readonly version: string; readonly dependencies?: object }>
>;

export interface Pin {
  readonly name: string;
  readonly version: string;
}

/** The locked versions of `names` and of everything they depend on, except type definitions. */
export function withDependencies(packages: LockedPackages, names: readonly string[]): Pin[] {
  const found = new Map<string, Pin>();

  const visit = (name: string, parent: string): void => {
    const path = `${parent}node_modules/${name}`;
    const entry = packages[path];
    if (entry === undefined) {
      if (parent === '') throw new Error(`${name} is not in package-lock.json`);
      visit(name, parent.slice(0, parent.lastIndexOf('node_modules/')));
    } else if (!found.has(path) && !name.startsWith('@types/')) {
      found.set(path, { name, version: entry.version });
      for (const dependency of Object.keys(entry.dependencies ?? {})) visit(dependency, `${path}/`);
    }
  };

  for (const name of names) visit(name, '');
  return [...found.values()];
}

/** The newest stable patch release, if it is newer than the pin. For Node, minor releases count too. */
export function newerPatch({ name, version }: Pin, published: readonly string[]): string | undefined {
  const series = version.split('.', name.startsWith('node-linux-') ? 1 : 2).join('.');
  const candidates = published.filter((one) => one.startsWith(`${series}.`) && /^[\d.]+$/.test(one));
  const newest = [version, ...candidates].sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1);
  return newest === version ? undefined : newest;
}
