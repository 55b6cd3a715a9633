/**
 * Strips large unused parts of packages, for scripts/build.ts. It changes no code that runs, and fails if a patch no
 * longer applies.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'esbuild';

interface Patch {
  /** The path relative to node_modules. */
  readonly file: string;
  readonly find: RegExp;
  readonly replace: string;
}

const patches: readonly Patch[] = [
  // Half of zod is its messages in fifty languages. Only English, its default, is needed.
  { file: 'zod/v4/locales/index.js', find: /^export \{ default as (?!en\b).*\n/gm, replace: '' },
  // The full package is as large as all of the cell's code, but the agent only uses its memory module.
  {
    file: 'systeminformation/lib/index.js',
    find: /^[\s\S]*^const memory = require\('\.\/memory'\);$[\s\S]*^exports\.mem = memory\.mem;$[\s\S]*$/m,
    replace: "exports.mem = require('./memory').mem;\n",
  },
  // These compile validators and serialisers from route JSON schemas. Skep's routes have none, and validate with zod.
  ...['@fastify/ajv-compiler/index.js', '@fastify/fast-json-stringify-compiler/index.js'].map((file) => ({
    file,
    find: /^[\s\S]*^module\.exports = (AjvCompiler|SerializerSelector)$[\s\S]*$/m,
    replace: `module.exports = () => () => { throw new Error('${file} is not part of this build'); };\n`,
  })),
];

/** @param modules the real path of node_modules */
export function lighterPackages(modules: string): Plugin {
  return {
    name: 'lighter-packages',
    setup(build) {
      const seen = new Set<string>();
      for (const { file, find, replace } of patches) {
        const path = join(modules, file);
        build.onLoad({ filter: new RegExp(`${path.replaceAll('.', '\\.')}$`) }, () => {
          const contents = readFileSync(path, 'utf8');
          if (contents.match(find) === null)
            throw new Error(`${file} no longer has ${find}: see scripts/build-lighter.ts`);
          seen.add(file);
          return { contents: contents.replace(find, replace) };
        });
      }
      build.onEnd(() => {
        const missed = patches.filter(({ file }) => !seen.has(file)).map(({ file }) => file);
        if (missed.length > 0)
          throw new Error(`nobody loads ${missed.join(', ')}: see scripts/build-lighter.ts`);
      });
    },
  };
}
