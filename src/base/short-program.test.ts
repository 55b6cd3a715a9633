import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { errnoOf } from './core/errno.ts';
import { outputOfFailure, ProgramError, runShortProgram, type ShortProgramOptions } from './short-program.ts';

const sh = (script: string, options: Partial<ShortProgramOptions> = {}) =>
  runShortProgram('/bin/sh', ['-c', script], { deadlineMs: 60_000, ...options });

test('passes stdin and returns stdout and stderr', async () => {
  expect(await sh('cat; echo note >&2', { input: 'grün' })).toEqual({ stdout: 'grün', stderr: 'note\n' });
});

test('closes stdin if there is no input, and tolerates unread input', async () => {
  expect((await sh('cat')).stdout).toBe('');
  expect((await sh('echo done', { input: 'x'.repeat(1_000_000) })).stdout).toBe('done\n');
});

test('a program gets only the given environment, and starts in the given directory', async () => {
  const { stdout } = await sh('echo "$ONE,$HOME"; [ . -ef "$ONE" ]', {
    env: { ONE: tmpdir() },
    cwd: tmpdir(),
  });
  expect(stdout).toBe(`${tmpdir()},\n`);
});

test('a failure includes the exit code and output', async () => {
  const error = await sh('echo half; echo why >&2; exit 3').catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ProgramError);
  expect(error).toMatchObject({ code: 3, isLate: false, message: expect.stringMatching(/\nwhy\n$/) });
  expect(outputOfFailure(error)).toMatchObject({ stdout: 'half\n', stderr: 'why\n' });
  expect(outputOfFailure(new Error('other'))).toEqual({ stdout: '', stderr: '' });
});

test('a missing program fails with ENOENT', async () => {
  expect(await runShortProgram('/no/such/program', [], { deadlineMs: 60_000 }).catch(errnoOf)).toBe('ENOENT');
});

test('kills a program that ignores SIGTERM at the deadline', async () => {
  const late = sh('trap "" TERM; exec sleep 100', { deadlineMs: 200 });
  await expect(late).rejects.toMatchObject({ isLate: true, signal: 'SIGKILL' });
});

test('does not report a timeout for a program killed by something else', async () => {
  await expect(sh('kill -KILL $$')).rejects.toMatchObject({
    code: undefined,
    signal: 'SIGKILL',
    isLate: false,
  });
});

test('fails if the output exceeds maxOutputBytes', async () => {
  await expect(sh('echo 12345678', { maxOutputBytes: 4 })).rejects.toThrow('maxBuffer');
});

test('throws the abort reason, even if aborted before the start', async () => {
  const stop = new AbortController();
  const reason = new Error('enough');
  const running = sh('exec sleep 100', { signal: stop.signal });
  stop.abort(reason);
  await expect(running).rejects.toBe(reason);
  await expect(sh('true', { signal: stop.signal })).rejects.toBe(reason);
});
