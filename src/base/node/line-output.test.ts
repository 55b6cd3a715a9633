import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LineOutput } from './line-output.ts';

const disk = { error: undefined as string | undefined, text: '', takes: Number.POSITIVE_INFINITY };
const write: NonNullable<ConstructorParameters<typeof LineOutput>[1]['write']> = (_fd, bytes, done) => {
  const taken = Math.min(bytes.length, disk.takes);
  const error = disk.error === undefined ? null : Object.assign(new Error(disk.error), { code: disk.error });
  if (error === null) disk.text += Buffer.from(bytes.subarray(0, taken)).toString();
  queueMicrotask(() => done(error, taken));
};
const output = (): LineOutput =>
  new LineOutput(2, { droppedLine: (count, reason) => `${count} dropped: ${reason}\n`, write });

beforeEach(() => {
  vi.useFakeTimers();
  Object.assign(disk, { error: undefined, text: '', takes: Number.POSITIVE_INFINITY });
});
afterEach(() => vi.useRealTimers());

test('buffers lines while writes fail, then writes them intact and in order', async () => {
  const out = output();
  disk.takes = 3;
  out.write('one\n');
  disk.error = 'ENOSPC';
  out.write('two\n');
  await vi.advanceTimersByTimeAsync(5_000);
  expect(out.trouble).toMatchObject({ reason: 'ENOSPC', dropped: 0 });
  disk.error = undefined;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(disk.text).toBe('one\ntwo\n');
  expect(out.trouble).toBeUndefined();
});

test('drops lines beyond the buffer limit and reports how many', async () => {
  const out = output();
  disk.error = 'EROFS';
  const line = `${'x'.repeat(1_023)}\n`;
  for (let n = 0; n < 1_100; n++) out.write(line);
  await vi.advanceTimersByTimeAsync(1_000);
  const lost = out.trouble?.dropped ?? 0;
  expect(lost).toBeGreaterThan(0);
  disk.error = undefined;
  await vi.advanceTimersByTimeAsync(1_000);
  const lines = disk.text.split('\n');
  expect(lines.filter((text) => text.startsWith('x'))).toHaveLength(1_100 - lost);
  expect(lines.at(-2)).toBe(`${lost} dropped: EROFS`);
});

/** A program that writes to the real log and then exits. */
const program = `
  import { pinoLog } from '${new URL('./pino-log.ts', import.meta.url).href}';
  const log = pinoLog('info');
  for (let n = 0; n < 5_000; n++) log.info('x', { text: 'y'.repeat(1_000) });
  setTimeout(() => process.exit(7), 100);`;

test.each(['a full disk', 'a pipe that nobody reads', 'a closed pipe'])(
  'a process that logs to %s keeps running and exits normally',
  async (where) => {
    vi.useRealTimers();
    const stderr = where === 'a full disk' ? openSync('/dev/full', 'w') : 'pipe';
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
      stdio: ['ignore', 'ignore', stderr],
    });
    if (where === 'a closed pipe') child.stderr?.destroy();
    expect(await once(child, 'exit')).toEqual([7, null]);
  },
);
