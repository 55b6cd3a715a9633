import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { refusal } from '../../test/kit/refusal.ts';
import { editorOf, editText } from './editor.ts';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-editor-'));
});
afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** Creates a shell script that acts as an editor. Its last argument is the file. */
function editor(script: string): string {
  const path = join(folder, 'an editor');
  writeFileSync(path, `#!/bin/sh\nfor file; do :; done\n${script}\n`);
  chmodSync(path, 0o755);
  return `'${path}'`;
}

const leftOver = (): readonly string[] =>
  readdirSync(tmpdir()).filter((name) => name.startsWith('skep-edit-'));

test('prefers SKEP_EDITOR, then VISUAL, then EDITOR, then vi', () => {
  expect(editorOf({})).toBe('vi');
  expect(editorOf({ EDITOR: 'nano', VISUAL: '' })).toBe('nano');
  expect(editorOf({ EDITOR: 'nano', VISUAL: 'code -w' })).toBe('code -w');
  expect(editorOf({ EDITOR: 'nano', VISUAL: 'code -w', SKEP_EDITOR: 'ed' })).toBe('ed');
});

test('returns the saved text and removes the temporary file', async () => {
  const before = leftOver();
  expect(await editText(editor('echo "b: 2" >> "$file"'), 'a: 1\n', '.yaml')).toBe('a: 1\nb: 2\n');
  expect(leftOver()).toEqual(before);
});

test('rejects non-UTF-8 text and keeps the file', async () => {
  const error = await refusal(editText(editor(`printf 'a: caf\\351' > "$file"`), '', '.yaml'));
  const [, path = ''] = /^(.*):1: invalid UTF-8$/.exec(error.message) ?? [];
  expect(readFileSync(path, 'latin1')).toBe('a: café');
  rmSync(dirname(path), { recursive: true });
});

test('creates the file with the given suffix and owner-only permissions', async () => {
  const text = await editText(editor('{ basename "$file"; stat -c %a "$file"; } > "$file"'), '', '.yaml');
  expect(text).toBe('edit.yaml\n600\n');
});

test('returns undefined if the text is unchanged', async () => {
  expect(await editText(editor('true'), 'a: 1\n', '.yaml')).toBeUndefined();
});

test('an editor may have arguments', async () => {
  expect(await editText(`${editor('echo "$1" > "$file"')} --wait`, '', '.txt')).toBe('--wait\n');
});

test('cancels if the editor exits with an error, as with :cq', async () => {
  const edit = editText(editor('echo x > "$file"; exit 1'), '', '.txt');
  await expect(edit).rejects.toMatchObject({ code: 'Cancelled', message: expect.stringMatching(/status 1/) });
});

test('keeps what the editor saves after Ctrl-C', async () => {
  // Ctrl-C signals the whole process group. Here, signal the shell that waits for the editor.
  expect(await editText('kill -INT $$; printf saved >', 'a', '.txt')).toBe('saved');
});

test('cancels if the editor is killed', async () => {
  await expect(editText(editor('kill -9 $$'), '', '.txt')).rejects.toMatchObject({ code: 'Cancelled' });
});

test('suggests setting EDITOR if the editor is not found', async () => {
  const before = leftOver();
  await expect(editText(join(folder, 'none'), '', '.txt')).rejects.toMatchObject({
    code: 'InvalidConfig',
    hint: expect.stringMatching(/EDITOR/),
  });
  expect(leftOver()).toEqual(before);
});

test('cancels if the editor deletes the file', async () => {
  await expect(editText(editor('rm "$file"'), 'a', '.txt')).rejects.toMatchObject({ code: 'Cancelled' });
});
