/** Plans the real files of ../shared/compose, and exports each result. */
import { describe, expect, test } from 'vitest';
import {
  directoryItem,
  fileItem,
  lineOf,
  specOf,
  translated,
  whatRuns,
} from '../../../test/kit/applications/compose-apps.ts';
import {
  expectedOf,
  noSharedCompose,
  readingOf,
  readShared,
} from '../../../test/kit/applications/compose-files.ts';
import { because } from '../../../test/kit/skips.ts';
import { applicationSpecSchema, specProblem } from '../../model/application.ts';
import { hostMountRefusal } from '../../model/host-mounts.ts';
import { exportApplication } from '../export/export.ts';
import type { Reading } from '../read/reading.ts';
import { routingOf } from '../traefik/traefik.ts';
import { pathsOf } from './disk.ts';
import { translate } from './translate.ts';

/**
 * The samples contain only Compose files. Assume that every mounted path exists, as a file if its name looks like one.
 */
const diskOf = (reading: Reading) =>
  new Map(
    pathsOf(reading).map((path) => [
      path,
      /[^./]\.\w+$|passwd|secret|Caddyfile/.test(path) ? fileItem(path) : directoryItem(),
    ]),
  );

const needsHostFolder = ({ project }: Reading): boolean =>
  Object.values(project.services).some(({ volumes = [] }) =>
    volumes.some(
      ({ type, source = '', read_only: readOnly }) =>
        type === 'bind' && /^[/~]/.test(source) && hostMountRefusal({ source, readOnly }) !== undefined,
    ),
  );

function planned(folder: string, file: string) {
  const read = readShared(folder, file, folder === '' ? { name: 'sample' } : {});
  const { reading } = routingOf(readingOf(read), { files: [], applications: new Map() });
  const result = translate(reading, diskOf(reading));
  return { file, reading, ...result, findings: [...read.findings, ...result.findings] };
}

describe.skipIf(because(noSharedCompose))('real files', () => {
  const files = expectedOf<{ file: string }>('').map(({ file }) => planned('', file));
  const stacks = expectedOf<{ file: string; error?: unknown }>('stacks')
    .filter(({ error }) => error === undefined)
    .map(({ file }) => planned('stacks', file));

  test('95 % of files without a host directory plan with no errors, and no warnings except for writable files', () => {
    const counted = files.filter(({ reading }) => !needsHostFolder(reading));
    const rest = counted.filter(({ findings }) =>
      findings.some(({ severity, text }) => severity !== 'note' && !text.includes('and mounted read-only')),
    );
    const refused = rest.filter(({ spec }) => spec === undefined);
    const whole = counted.length - rest.length;
    console.info(
      `${files.length} files, ${counted.length} without a host directory: ${whole} planned whole, ${rest.length - refused.length} with a warning, ${refused.length} refused`,
    );
    expect(whole / counted.length, rest.map(({ file }) => file).join(', ')).toBeGreaterThanOrEqual(0.95);
  });

  test('every finding has a line number, and every spec passes server validation', () => {
    for (const { file, findings, spec } of [...files, ...stacks]) {
      expect(findings.filter(({ line, key }) => line === 0 || key === '').map(lineOf), file).toEqual([]);
      if (spec !== undefined) expect(specProblem(applicationSpecSchema.parse(spec)), file).toBeUndefined();
    }
  });

  test('no password from the env file appears in a definition or finding', () => {
    for (const { file, reading, findings, spec } of files) {
      const shown = JSON.stringify([findings, { ...spec, secrets: undefined }]);
      const values = Object.entries(reading.project.services).flatMap(([name, { environment = {} }]) =>
        Object.keys(environment)
          .flatMap((key) => reading.sources.parts(['services', name, 'environment', key]))
          .filter(
            ({ variable }) => variable?.from === '.env' && /(PASSWORD|SECRET|TOKEN)$/.test(variable.name),
          ),
      );
      // The env file sets each variable to its own name in lowercase, and some files contain that word too.
      const isWhole = (text: string) => new RegExp(`(?<![\\w/-])${text}(?![\\w=-])`).test(shown);
      expect(
        values.filter(({ text }) => text.includes('_') && isWhole(text)),
        file,
      ).toEqual([]);
    }
  });

  test('every export round-trips without variables or files', () => {
    for (const { file, spec } of [...files, ...stacks]) {
      if (spec === undefined) continue;
      const text = exportApplication(spec);
      const back = specOf(translated(text));
      expect(whatRuns(back), file).toEqual(whatRuns(spec));
      expect(
        back.secrets.filter(({ base64 }) => base64 !== undefined),
        file,
      ).toEqual([]);
      // `x-skep.lrp` would override later edits to the file.
      expect(text, file).not.toMatch(/^ +lrp:/m);
    }
  });

  test('rejects only the stacks that would lose a security setting or a path', () => {
    const refused = stacks.filter(({ spec }) => spec === undefined).map(({ file }) => file.split('/')[0]);
    // One uses a path in the home directory, and the other an encrypted network.
    expect(refused).toEqual(['platform', 'shop']);
  });
});
