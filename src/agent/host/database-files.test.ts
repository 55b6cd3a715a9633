import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { databaseFiles } from './database-files.ts';

const file = '000000010000000000000002';

function createDirectory() {
  const root = mkdtempSync(join(tmpdir(), 'skep-'));
  onTestFinished(() => rmSync(root, { recursive: true }));

  const change = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: root, env: { ...process.env, file } });
  change('mkdir -p base/1 global pg_wal; touch PG_VERSION global/pg_control; echo commit >pg_wal/$file');
  return { root, change };
}

test.for([
  ['echo more >>pg_wal/$file', 'same'],
  ['echo COMMIT >pg_wal/$file', 'different'],
  ['mv pg_wal/$file pg_wal/000000010000000000000009', 'recycled'],
  ['mv pg_wal/$file pg_wal/000000010000000000000001', 'missing'],
  ['mv pg_wal elsewhere; ln -s elsewhere pg_wal', 'missing'],
  ['rm pg_wal/$file; mkfifo pg_wal/$file', 'missing'],
] as const)('after "%s", the log is %s', async ([script, expected]) => {
  const { root, change } = createDirectory();
  const hash = () => databaseFiles.hashLog(root, '', { file, offset: 7 });
  const before = JSON.stringify(await hash());
  change(script);

  const after = await hash();
  const comparison = JSON.stringify(after) === before ? 'same' : 'different';
  expect(typeof after === 'string' ? after : comparison).toBe(expected);
});

test.for([
  ['echo checkpoint >global/pg_control; mkdir base/2', true],
  ['cp -p global/pg_control copy; mv copy global/pg_control', false],
  ['rmdir base/1', false],
] as const)('after "%s", the directory is the same: %s', async ([script, isSame]) => {
  const { root, change } = createDirectory();
  const before = await databaseFiles.identify(root, '');
  change(script);

  expect((await databaseFiles.identify(root, ''))?.files === before?.files).toBe(isSame);
});

test('finds a nested file that the server cannot read', async () => {
  const { root, change } = createDirectory();
  change('touch base/1/notes; chmod 0 base/1/notes');

  expect(await databaseFiles.findUnreadable(root, '', statSync(root))).toBe('base/1/notes');
});
