import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runCli } from '../../test/kit/cli/cli-run.ts';
import { silentLog } from '../base/log.ts';
import { cellNotice } from './cell-notice.ts';
import { checkAgentConfig } from './core/agent-config.ts';
import { writeServers } from './serving-file.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-notice-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test('on a host that is not a server, commands explain that and point to a server', async () => {
  const server = join(folder, 'skep.sock');
  const input = { name: 'h4', dataDir: folder, socket: server, server: false, join: ['10.0.0.11:7400'] };
  const checked = checkAgentConfig(input);
  if (!checked.ok) throw new Error('the settings are wrong');
  writeServers(folder, ['10.0.0.12:7400']);
  const notice = cellNotice({ config: checked.config, log: silentLog });
  const ask = async (...args: string[]) => {
    const run = runCli(args, { server });
    return { code: await run.code, said: run.err.text };
  };
  const cellOnly = {
    code: 7,
    said: expect.stringMatching(
      /^skep: h4 is not a server: its agent is running.*\n.*on a server \(10\.0\.0\.12:7400, 10\.0\.0\.11:7400\).*skep ctx add/,
    ),
  };

  void notice.open();
  await notice.close();
  expect(await ask('status')).toMatchObject({
    code: 7,
    said: expect.stringContaining('cannot connect to the agent'),
  });
  await notice.open();
  expect(await ask('status')).toEqual(cellOnly);
  expect(await ask('events', '-f')).toEqual(cellOnly);
  expect(await ask('run', 'web', 'busybox')).toEqual(cellOnly);
  await notice.close();
});
