/**
 * Puts everything that `skep ps` needs into one chunk, for scripts/build.ts. esbuild creates a chunk for each set of
 * commands that share code, and Node takes half a millisecond to load each.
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

/**
 * Makes an import of any of these files import them all. They then have the same importers, so esbuild keeps them in
 * one chunk.
 */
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
        // Use one shim per importer, because a shared shim would become a separate chunk.
        return { path: `${relative(root, importer)}/${file}`, namespace, pluginData: file };
      });
      b.onLoad({ filter: /.*/, namespace }, ({ pluginData }) => ({
        contents: `${all} export * from ${quoted(pluginData)};`,
        resolveDir: root,
      }));
    },
  };
}
