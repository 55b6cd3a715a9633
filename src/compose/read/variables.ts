/** The variables that the shell and the env files give to a project. */
import { type Files, givenFile } from './files.ts';
import type { Lookup } from './interpolate.ts';
import { joinPath } from './paths.ts';
import type { ReadRequest } from './reading.ts';

/**
 * @param directories where to look for `.env` if no env files are given. The shell takes precedence, then earlier
 * directories
 */
export function givenVariables(
  { shell, envFiles }: Pick<ReadRequest, 'shell' | 'envFiles'>,
  directories: readonly string[],
  files: Files,
): Lookup {
  const ofShell: Lookup = (name) => {
    const text = Object.hasOwn(shell, name) ? shell[name] : undefined;
    return text === undefined ? undefined : { text, from: 'shell' };
  };
  const named = envFiles?.length ? envFiles : shell['COMPOSE_ENV_FILES']?.split(',').filter(Boolean);
  if (named?.length) return files.lookup(named.map(givenFile), ofShell);
  if (/^(1|t|true)$/i.test(shell['COMPOSE_DISABLE_ENV_FILE'] ?? '')) return ofShell;
  return [...new Set(directories.map((directory) => joinPath(directory, '.env')))].reduce(
    (outer, file) => files.lookup([{ ...givenFile(file), isOptional: true }], outer),
    ofShell,
  );
}
