/** Selects a project's files when `-f` is not given, as `docker compose` does. */
import { Files } from './files.ts';
import type { Finding } from './finding.ts';
import { joinPath } from './paths.ts';
import type { ReadRequest } from './reading.ts';
import { GivenUp, Report } from './report.ts';
import { usualNames } from './usual-names.ts';
import { givenVariables } from './variables.ts';

const overrideNames = ['compose', 'docker-compose'].flatMap((stem) => [
  `${stem}.override.yml`,
  `${stem}.override.yaml`,
]);

export interface Choosing extends Pick<ReadRequest, 'read' | 'shell' | 'envFiles'> {
  /** The working directory, followed by its ancestors. */
  readonly directories: readonly string[];
  readonly exists: (path: string) => boolean;
}

export interface Choice {
  /** Empty if no file was found or the env file is invalid. */
  readonly files: readonly string[];
  /** Where `COMPOSE_FILE` was set, if that names the files. */
  readonly namedIn?: string;
  /** Files with a default name that were skipped because another takes precedence. */
  readonly passed: readonly string[];
  readonly refusals: readonly Finding[];
}

export function chooseFiles(choosing: Choosing): Choice {
  const report = new Report();
  try {
    const lookup = givenVariables(choosing, ['.'], new Files(choosing.read, report));
    const named = lookup('COMPOSE_FILE');
    const files = named?.text.split(lookup('COMPOSE_PATH_SEPARATOR')?.text || ':').filter(Boolean) ?? [];
    const namedIn = named?.from === 'shell' ? 'the shell' : 'the env file';
    if (report.refusals === 0)
      return { refusals: [], ...(files.length > 0 ? { files, namedIn, passed: [] } : usualFiles(choosing)) };
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
  }
  return { files: [], passed: [], refusals: report.findings };
}

function usualFiles({ directories, exists }: Choosing): Pick<Choice, 'files' | 'passed'> {
  for (const directory of directories) {
    const found = (names: readonly string[]) => names.map((name) => joinPath(directory, name)).filter(exists);
    const [file, ...others] = found(usualNames);
    if (file === undefined) continue;
    const overrides = found(overrideNames);
    return { files: [file, ...overrides.slice(0, 1)], passed: [...others, ...overrides.slice(1)] };
  }
  return { files: [], passed: [] };
}

export function choiceText({ files, namedIn, passed }: Choice): string {
  const why = namedIn === undefined ? '' : `, as set by COMPOSE_FILE in ${namedIn}`;
  const rest = passed.length === 0 ? '' : ` Ignoring ${passed.join(', ')}, as Compose does.`;
  return `Using ${files.join(', ')}${why}.${rest}`;
}
