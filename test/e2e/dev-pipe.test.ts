/** With `skep dev | tee log`, Ctrl-C kills tee first, but the cluster must still shut down. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { portsInARow } from '../kit/ports.ts';
import { skepProgram } from '../kit/program.ts';

it('skep dev exits cleanly and removes its directory after its output pipe closes', async () => {
  const port = await portsInARow();
  const [command, ...program] = skepProgram;
  const child = spawn(command, [...program, 'dev', '--cells', '1', '--port', String(port)], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let said = '';
  child.stderr.on('data', (data: Buffer) => {
    said += data.toString();
  });
  await expect.poll(() => said).toContain('Ready');
  const folder = /data in (\/\S+)/.exec(said)?.[1] ?? '';
  expect(existsSync(folder)).toBe(true);
  child.stderr.destroy();
  child.kill('SIGINT');
  expect(await once(child, 'exit')).toEqual([0, null]);
  expect(existsSync(folder)).toBe(false);
});
