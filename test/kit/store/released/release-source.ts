/** Loads declarations from the source of a past release, whether or not it exports them. */
import { globSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Finds `name` or `file-suffix:name`. Declarations move between releases, so the first of several that exists wins. */
export type Find = <T>(...places: readonly string[]) => Promise<T | undefined>;

export function releaseSource(checkout: string): Find {
  const paths = globSync(join(checkout, 'src/**/*.ts')).filter((path) => !path.endsWith('.test.ts'));
  const texts = new Map(
    paths.toSorted().map((path) => [pathToFileURL(path).href, readFileSync(path, 'utf8')]),
  );

  registerHooks({
    load(url, context, next) {
      const source = texts.get(url)?.replaceAll(/^(?=const |function )/gm, 'export ');
      return source === undefined
        ? next(url, context)
        : { format: 'module-typescript', source, shortCircuit: true };
    },
  });

  return async <T>(...places: readonly string[]) => {
    for (const place of places) {
      const [name = '', suffix = ''] = place.split(':').toReversed();
      const declaration = new RegExp(`^(export )?(const|function) ${name}\\b`, 'm');
      for (const [url, text] of texts)
        if (url.endsWith(`${suffix}.ts`) && declaration.test(text))
          return ((await import(url)) as Record<string, T>)[name];
    }
    return undefined;
  };
}
