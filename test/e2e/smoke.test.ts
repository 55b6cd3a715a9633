/** Skep's main job on real etcd and Docker. This is the only end-to-end file in `npm test`. */

import { expect, onTestFinished, test } from 'vitest';
import { e2eCluster, testImage } from '../kit/e2e-cluster.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal } from '../kit/tui/pty.ts';

test('a cluster starts, runs and scales a service, shows it in the UI and opens a shell', async () => {
  const cluster = await e2eCluster({ cells: 2, servers: 1 });
  onTestFinished(() => cluster.stop());
  const skep = async (line: string) => {
    const { code, stderr } = await cluster.skep(line.split(' '));
    expect(code, stderr).toBe(0);
  };
  const open = (...args: string[]) => {
    const env = { SKEP_SERVER: cluster.agents[0]?.api, HOME: cluster.folder };
    const terminal = openTerminal([...skepProgram, ...args], { columns: 80, rows: 24, env });
    onTestFinished(() => terminal.close());
    return terminal;
  };

  await skep(`run web ${testImage} -m 16 --stop-grace 0s -- sleep 9999`);
  await skep('scale web 3 --yes');
  const containers = await cluster.containers();
  expect(containers.map(({ instance }) => instance).sort()).toEqual(['web/0', 'web/1', 'web/2']);
  expect(new Set(containers.map(({ cell }) => cell)).size).toBe(2);

  await open().untilScreen(/web +3\/3/);

  const shell = open('exec', '-it', 'web/2', '--', 'sh');
  await shell.untilScreen(/[#$] *$/m);
  shell.type('echo index=$INSTANCE_INDEX\r');
  await shell.untilScreen(/index=2/);
});
