/** Finds and reads the Compose files of the working directory. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { errnoOf } from '../../base/core/errno.ts';
import { readText } from '../../base/read-text.ts';
import { type Choice, type Choosing, chooseFiles } from '../../compose/read/choose-files.ts';
import { readProjectName, readServiceNames, readVariable } from '../../compose/read/read-project.ts';
import { maxFileBytes, type ReadRequest } from '../../compose/read/reading.ts';
import type { ProjectFlags } from '../core/compose-words.ts';
import { directoriesUp } from '../names/parent-directories.ts';
import type { Io } from '../terminal/io.ts';

export const filesHere = (given: Pick<Choosing, 'read' | 'shell' | 'envFiles'>, directory?: string): Choice =>
  chooseFiles({
    ...given,
    directories: directory === undefined ? directoriesUp() : [directory],
    exists: existsSync,
  });

export const directoryNameOf = (files: readonly string[], directory?: string): string =>
  basename(resolve(directory ?? dirname(files[0] ?? '')));

/** Returns undefined if there are no files, or one cannot be read. */
export function projectNameHere(shell: Io['env'], flags: ProjectFlags | undefined): string | undefined {
  const named = flags?.name || shell['COMPOSE_PROJECT_NAME'];
  if (named) return named.toLowerCase();
  const request = requestHere(shell, flags);
  return request && readProjectName(request);
}

export function serviceNamesHere(shell: Io['env'], flags: ProjectFlags | undefined) {
  const request = requestHere(shell, flags);
  return request && readServiceNames(request);
}

export function variableHere(
  shell: Io['env'],
  flags: ProjectFlags | undefined,
  name: string,
): string | undefined {
  const request = requestHere(shell, flags);
  return request && readVariable(request, name);
}

function requestHere(shell: Io['env'], flags: ProjectFlags | undefined): ReadRequest | undefined {
  const { name, profiles, directory } = flags ?? {};
  // Skip pipes: reading one could block, and would consume the input that `skep up` needs.
  const read = (path: string) =>
    statSync(path, { throwIfNoEntry: false })?.isFile() ? textAt(path) : undefined;
  const given = { read, shell, envFiles: flags?.envFiles.length ? flags.envFiles : undefined };
  const isChosen = !flags?.files.length;
  const files = flags?.files.length ? flags.files : filesHere(given, directory).files;
  if (files.length === 0) return undefined;
  return {
    ...given,
    name,
    profiles,
    directory,
    files,
    isChosen,
    folderName: directoryNameOf(files, directory),
  };
}

export const tooLarge = `it is larger than ${maxFileBytes / 2 ** 20} MiB`;

export function textAt(path: string): string | undefined {
  try {
    const found = statSync(path);
    // `.env` is also a common name for a Python virtual environment.
    if (found.isDirectory() && basename(path) === '.env') return undefined;
    if (found.isDirectory()) throw new Error('it is a directory');
    if (found.size > maxFileBytes) throw new Error(tooLarge);
    // Reject devices, which may never reach EOF. Allow pipes, which shells use for `<(sops -d .env)`.
    if (!found.isFile() && !found.isFIFO() && path !== '/dev/null') throw new Error('not a regular file');
    return readText(path);
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}
