/**
 * Makes the bundle load Node's built-in modules as CommonJS, for scripts/build.ts. An ES import evaluates every export,
 * even lazy ones. `import 'node:http'` alone loads undici and HTTP/2 for an unused WebSocket, which would add about
 * 80 ms to `skep doctor` and to commands that use the local container engine.
 */
import { isBuiltin } from 'node:module';
import type { Plugin } from 'esbuild';

const namespace = 'node-builtin';

/** Turns imports of built-in modules into properties that are read on use. */
export function lazyBuiltins(): Plugin {
  return {
    name: 'lazy-builtins',
    setup(build) {
      // Use one shim per importer, so that it stays in the importer's chunk. A shared shim would become a separate
      // chunk.
      build.onResolve({ filter: /^(node:)?[a-z_/0-9]+$/ }, ({ path, kind, importer }) => {
        const name = path.replace(/^node:/, '');
        // Leave dynamic imports alone, because esbuild would drop their named exports.
        return isBuiltin(path) && (kind === 'import-statement' || kind === 'require-call')
          ? { path: `${name} in ${importer}`, namespace, pluginData: name }
          : undefined;
      });
      build.onLoad({ filter: /.*/, namespace }, ({ pluginData }) => ({
        contents: `module.exports = process.getBuiltinModule(${JSON.stringify(`node:${pluginData}`)});`,
        loader: 'js',
      }));
    },
  };
}
