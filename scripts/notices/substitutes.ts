/** Licence texts for reviewed packages that declare a licence but ship no licence file. A new version needs a new review. */
import { readFileSync } from 'node:fs';

const readLicence = (name: string): string =>
  readFileSync(new URL(`../../node_modules/${name}/LICENSE`, import.meta.url), 'utf8');

/** The standard terms, taken from a package that includes them, under the authors' copyright. */
function standardTerms(licence: 'MIT' | 'ISC', ...holders: string[]): string {
  const text = readLicence(licence === 'MIT' ? 'ws' : 'wrappy');
  return `${holders.map((holder) => `Copyright (c) ${holder}\n`).join('')}\n${text.slice(text.indexOf('Permission'))}`;
}

/** Returns '' for a package that has not been reviewed. `read` reads one of its files. */
export function substituteLicence(id: string, read: (file: string) => string): string {
  switch (id) {
    case 'agent-base@6.0.2':
    case 'https-proxy-agent@5.0.2':
      return /\(The MIT License\).*IN THE SOFTWARE\./s.exec(read('README.md'))?.[0] ?? '';
    // These come from the repository of @xterm/xterm, whose licence has these holders.
    case '@xterm/addon-serialize@0.14.0':
    case '@xterm/headless@6.0.0':
      return standardTerms(
        'MIT',
        '2017-2019, The xterm.js authors',
        '2014-2016, SourceLair Private Company',
        '2012-2013, Christopher Jeffrey',
      );
    case 'abstract-logging@2.0.1':
      return standardTerms('MIT', 'James Sumners');
    case 'drawille-canvas-blessed-contrib@0.1.3':
      return standardTerms('MIT', 'Bence Dányi');
    case 'x256@0.0.2':
      return standardTerms('MIT', 'James Halliday');
    case 'split-ca@1.0.1':
      return standardTerms('ISC', 'Charles Bushong');
    default:
      return '';
  }
}
