/** Edits a text in the operator's own editor. */
import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkepError } from '../base/core/errors.ts';
import { decodeText } from '../base/read-text.ts';

/** Chooses the editor from the environment, like git and kubectl. The value may include arguments, as in `code -w`. */
export function editorOf(env: Readonly<Record<string, string | undefined>>): string {
  return env['SKEP_EDITOR'] || env['VISUAL'] || env['EDITOR'] || 'vi';
}

/**
 * Returns the saved text, or undefined if it is unchanged. Throws `InvalidConfig` if the editor cannot start, and
 * `Cancelled` if it exits with an error, as with `:cq`. Text in an unsupported encoding is rejected, and its file is
 * kept.
 */
export async function editText(editor: string, text: string, suffix: string): Promise<string | undefined> {
  const folder = await mkdtemp(join(tmpdir(), 'skep-edit-'));
  const path = join(folder, `edit${suffix}`);
  let isKept = false;
  try {
    await writeFile(path, text, { mode: 0o600 });
    await runEditor(editor, path);
    const bytes = await readSaved(editor, path);
    isKept = true;
    const saved = decodeText(bytes, path);
    isKept = false;
    return saved === text ? undefined : saved;
  } finally {
    if (!isKept) await rm(folder, { recursive: true, force: true });
  }
}

async function readSaved(editor: string, path: string): Promise<Uint8Array> {
  try {
    return await readFile(path);
  } catch (error) {
    throw new SkepError(
      'Cancelled',
      `the file is missing after the editor "${editor}" exited: nothing was changed`,
      {
        cause: error,
      },
    );
  }
}

function runEditor(editor: string, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // A shell parses the editor command, with the path passed as an argument. The shell survives Ctrl-C, as editors do,
    // so only the editor's exit status matters.
    const line = `trap : INT QUIT; ${editor} "$1"`;
    const child = spawn('/bin/sh', ['-c', line, 'sh', path], { stdio: 'inherit' });
    child.on('error', (error) => reject(unusable(editor, error.message)));
    child.on('exit', (code, signal) => {
      if (code === 0) resolve();
      else if (code === 127 || code === 126) reject(unusable(editor, 'failed to start'));
      else
        reject(
          new SkepError(
            'Cancelled',
            `the editor exited with ${signal ?? `status ${code}`}: nothing was changed`,
          ),
        );
    });
  });
}

const unusable = (editor: string, reason: string): SkepError =>
  new SkepError('InvalidConfig', `the editor "${editor}": ${reason}`, {
    hint: 'set EDITOR to an installed editor',
  });
