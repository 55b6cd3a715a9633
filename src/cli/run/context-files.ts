/**
 * Stores contexts as files: `~/.config/skep/contexts/NAME.json` (0600), and the name of the current one in
 * `current-context`.
 */

import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { writeDurablySync } from '../../base/durable.ts';
import { readSmallFile } from '../../base/small-file.ts';
import type { ContextFiles } from '../terminal/io.ts';

const ending = '.json';

export function contextFiles(env: Readonly<Record<string, string | undefined>>): ContextFiles {
  const base = env['XDG_CONFIG_HOME'] || join(env['HOME'] || homedir(), '.config');
  const folder = join(base, 'skep', 'contexts');
  const currentFile = join(base, 'skep', 'current-context');
  const fileOf = (name: string): string => join(folder, `${name}${ending}`);

  return {
    list() {
      try {
        const names = readdirSync(folder).filter((name) => name.endsWith(ending));
        return names.map((name) => name.slice(0, -ending.length)).sort();
      } catch (error) {
        if (isMissing(error)) return [];
        throw error;
      }
    },
    read: (name) => textOf(fileOf(name)),
    write(name, text) {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      replace(fileOf(name), text);
    },
    remove: (name) => rmSync(fileOf(name), { force: true }),
    get current() {
      return textOf(currentFile)?.trim() || undefined;
    },
    use(name) {
      if (name === undefined) return rmSync(currentFile, { force: true });
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      replace(currentFile, `${name}\n`);
    },
  };
}

function textOf(file: string): string | undefined {
  try {
    return new TextDecoder().decode(readSmallFile(file));
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

function replace(file: string, text: string): void {
  // Uses a per-process temporary file, because two commands may renew the same context at once.
  writeDurablySync(file, text, { draft: `${file}.${process.pid}.new` });
}

const isMissing = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ENOENT';
