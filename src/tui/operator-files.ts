/**
 * The operator's own files: settings and earlier commands, keys.yaml, and the files that Ctrl-S saves. Their directories
 * follow the XDG rules.
 */

import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { viewKinds } from '../api/views/view-shapes.ts';
import { messageOf } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import { writeDurably } from '../base/durable.ts';
import { decodeText } from '../base/read-text.ts';
import type { KeyChanges } from './core/actions/keymap.ts';
import type { Settings } from './core/page.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const historyMax = 200;

/** The sort order is not saved, so the UI always opens with unhealthy rows first. */
const viewSchema = z.object({ columns: z.array(z.string()).optional() });
const stateSchema = z.object({
  /** Absent in files from releases before 0.4.0, which saved the `dark` theme even if the user never chose it. */
  version: z.number().optional(),
  settings: z.object({
    theme: z.string().optional(),
    times: z.enum(['age', 'local', 'utc']).optional(),
    wide: z.boolean().optional(),
    hidesPane: z.boolean().optional(),
    mouse: z.boolean().optional(),
    views: z.partialRecord(z.enum(viewKinds), viewSchema).optional(),
  }),
  commandHistory: z.array(z.string()).max(historyMax),
});

const migrateState = ({ version, settings, commandHistory }: z.infer<typeof stateSchema>) => ({
  settings: version === undefined && settings.theme === 'dark' ? { ...settings, theme: 'auto' } : settings,
  commandHistory,
});

/** The saved state, if it could be read. */
export interface Kept {
  readonly settings: { readonly [K in Exclude<keyof Settings, 'readOnly'>]?: Settings[K] | undefined };
  readonly commandHistory: readonly string[];
  /** Why the file was ignored. Empty if it is valid or does not exist yet. */
  readonly problem: string;
}

export interface OperatorFiles {
  /** Never throws. An unreadable file is treated as missing, and `problem` gives the reason. */
  load(): Promise<Kept>;
  /** Saves the state, one write at a time. Only the first failure is reported. */
  keep(
    settings: Settings,
    commandHistory: readonly string[],
    onProblem: (text: string) => void,
  ): Promise<void>;
  /** Loads key bindings by action, using `parse` for YAML. `problem` explains why the file was ignored. */
  keys(parse: (text: string) => unknown): Promise<{ readonly keys: KeyChanges; readonly problem: string }>;
  /** Writes a file based on `name` to the dumps directory and resolves with its path. */
  saveText(name: string, text: string): Promise<string>;
}

/** @param now returns the Unix time in milliseconds, used in dump file names */
export function operatorFiles(env: Environment, now: () => number): OperatorFiles {
  const home = env['HOME'] ?? '/';
  const stateFolder = join(env['XDG_STATE_HOME'] || join(home, '.local/state'), 'skep');
  const statePath = join(stateFolder, 'ui.json');
  const keysPath = join(env['XDG_CONFIG_HOME'] || join(home, '.config'), 'skep/keys.yaml');
  let writing: Promise<void> | undefined;
  let next: string | undefined;
  let isTold = false;

  async function writeAll(onProblem: (text: string) => void): Promise<void> {
    while (next !== undefined) {
      const text = next;
      next = undefined;
      try {
        await mkdir(stateFolder, { recursive: true, mode: 0o700 });
        // Use a per-process temporary file, because another UI may be saving concurrently.
        await writeDurably(statePath, text, { draft: `${statePath}.${process.pid}.new` });
      } catch (error) {
        if (!isTold) onProblem(`cannot save the settings: ${messageOf(error)}`);
        isTold = true;
      }
    }
    writing = undefined;
  }

  return {
    async load() {
      const { text, problem } = await readIfThere(statePath);
      const nothing = { settings: {}, commandHistory: [] };
      if (text === '') return { ...nothing, problem };
      const read = stateSchema.safeParse(parseJson(text));
      if (read.success) return { ...migrateState(read.data), problem: '' };
      return { ...nothing, problem: `${statePath}: ${problemOf(read.error)}; using the default settings` };
    },
    keep({ readOnly: _, at: _at, ...settings }, commandHistory, onProblem) {
      next = JSON.stringify({ version: 2, settings, commandHistory: commandHistory.slice(-historyMax) });
      writing ??= writeAll(onProblem);
      return writing;
    },
    async keys(parse) {
      const { text, problem } = await readIfThere(keysPath);
      if (text === '') return { keys: {}, problem };
      try {
        return { keys: keysSchema.parse(parse(text) ?? {}), problem: '' };
      } catch (error) {
        return { keys: {}, problem: `${keysPath}: ${problemOf(error)}; using the default keys` };
      }
    },
    async saveText(name, text) {
      const folder = join(stateFolder, 'dumps');
      await mkdir(folder, { recursive: true, mode: 0o700 });
      const stem =
        name
          .replace(/[^a-zA-Z0-9._-]+/g, '-')
          .replace(/^[-.]+|-+$/g, '')
          .slice(0, 80) || 'page';
      const stamp = new Date(now()).toISOString().slice(0, 19).replaceAll(':', '');
      const path = join(folder, `${stem}-${stamp}.txt`);
      await writeDurably(path, text);
      return path;
    },
  };
}

const keysSchema = z.record(z.string(), z.union([z.array(z.string()), z.string().transform((key) => [key])]));

function problemOf(error: unknown): string {
  if (!(error instanceof z.ZodError)) return messageOf(error);
  const [issue] = error.issues;
  const where = issue?.path.join('.') ?? '';
  return `${where === '' ? '' : `${where}: `}${issue?.message ?? 'invalid format'}`;
}

/** Returns empty text for a missing or unreadable file, and sets `problem` if it is unreadable. */
async function readIfThere(path: string): Promise<{ readonly text: string; readonly problem: string }> {
  try {
    return { text: decodeText(await readFile(path), path), problem: '' };
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    return { text: '', problem: isMissing ? '' : `file ignored: ${messageOf(error)}` };
  }
}
