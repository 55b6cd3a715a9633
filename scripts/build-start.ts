/**
 * Puts all that `skep ps` needs into one part of the bundle, for scripts/build.ts. esbuild makes a part for each set of
 * commands that share code. Node needs half a millisecond to load each part.
 */
import { dirname, join, relative, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';

const namespace = 'start';
const main = 'src/cli/main.ts';
const command = 'src/cli/workloads/ps.ts';

/** The files that are loaded before `skep ps` can run. */
async function filesAtStart(root: string): Promise<Set<string>> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [main],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    metafile: true,
    write: false,
  });
  const files = new Set([main, command]);
  for (const file of files) {
    for (const { path, kind, external } of metafile.inputs[file]?.imports ?? []) {
      if (kind !== 'dynamic-import' && !external) files.add(path);
    }
  }
  files.delete(main);
  return files;
}

/** Whoever imports one of these files gets all of them. So all have the same users, and esbuild keeps them together. */
export async function oneStartPart(root: string): Promise<Plugin> {
  const files = await filesAtStart(root);
  const quoted = (file: string): string => JSON.stringify(join(root, file));
  const all = [...files].map((file) => `import ${quoted(file)};`).join('');
  return {
    name: 'one-start-part',
    setup(b) {
      b.onResolve({ filter: /^\..*\.ts$/ }, ({ path, importer, kind }) => {
        const file = relative(root, resolve(dirname(importer), path));
        const isInside = kind !== 'dynamic-import' && files.has(relative(root, importer));
        if (!files.has(file) || isInside) return undefined;
        // One for each importer, because a shared one would be a part of its own.
        return { path: `${relative(root, importer)}/${file}`, namespace, pluginData: file };
      });
      b.onLoad({ filter: /.*/, namespace }, ({ pluginData }) => ({
        contents: `${all} export * from ${quoted(pluginData)};`,
        resolveDir: root,
      }));
    },
  };
}
