/**
 * Patches blessed and blessed-contrib's chart for bundling by scripts/build.ts. They load widgets by computed names,
 * and terminfo files relative to their own path. Fails if a patch no longer applies.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'esbuild';

interface Patch {
  /** The path relative to node_modules. */
  readonly file: string;
  readonly find: RegExp;
  readonly replace: string;
}

/** Unused widgets that need missing packages (term.js, pty.js) or external programs. */
const leftOut = ['Terminal', 'Video', 'OverlayImage'];

const patches: readonly Patch[] = [
  {
    file: 'blessed/lib/tput.js',
    find: /__dirname \+ '\/\.\.\/usr\//g,
    replace: "__dirname + '/blessed/usr/",
  },
  // Outside node_modules, `new Buffer` makes Node print a warning in the middle of the screen.
  { file: 'blessed/lib/gpmclient.js', find: /new Buffer\(/g, replace: 'Buffer.alloc(' },
  { file: 'drawille-blessed-contrib/index.js', find: /new Buffer\(/g, replace: 'Buffer.alloc(' },
];

/** @param modules the real path of node_modules */
export function blessedParts(modules: string): Plugin {
  return {
    name: 'blessed-parts',
    setup(build) {
      build.onLoad({ filter: /node_modules\/blessed\/lib\/widget\.js$/ }, ({ path }) => ({
        contents: staticWidgets(readFileSync(path, 'utf8')),
      }));
      for (const { file, find, replace } of patches) {
        const path = join(modules, file);
        build.onLoad({ filter: new RegExp(`${path.replaceAll('.', '\\.')}$`) }, () => {
          const contents = readFileSync(path, 'utf8');
          if (contents.match(find) === null)
            throw new Error(`${file} no longer has ${find}: see scripts/build-blessed.ts`);
          return { contents: contents.replaceAll(find, replace) };
        });
      }
    },
  };
}

/** Replaces the loop over widget names with static requires that the bundler can follow. */
function staticWidgets(source: string): string {
  const listed = /widget\.classes = \[([^\]]+)\];/.exec(source);
  const loop = /widget\.classes\.forEach\(function\(name\) \{[^}]+\}\);/.exec(source);
  if (listed?.[1] === undefined || loop === null)
    throw new Error('blessed/lib/widget.js no longer loads its widgets as scripts/build-blessed.ts expects');
  const names = [...listed[1].matchAll(/'(\w+)'/g)].map(([, name = '']) => name);
  const kept = names.filter((name) => !leftOut.includes(name));
  const requires = kept.map((name) => {
    const file = name.toLowerCase();
    return `widget.${name} = widget.${file} = require('./widgets/${file}');`;
  });
  return source
    .replace(listed[0], `widget.classes = ${JSON.stringify(kept)};`)
    .replace(loop[0], requires.join('\n'));
}

/** Copies the terminfo files to where the bundle looks for them. */
export function copyBlessedFiles(modules: string, out: string): void {
  for (const name of ['linux', 'xterm', 'xterm-256color'])
    cpSync(join(modules, 'blessed/usr', name), join(out, 'blessed/usr', name));
}
