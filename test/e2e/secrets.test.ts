/** Secrets and files from the command to the container, with real etcd and Docker. */
import { execFileSync } from 'node:child_process';
import { existsSync, statfsSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type E2eCluster, e2eCluster, eventually, testImage } from '../kit/e2e-cluster.ts';

let cluster: E2eCluster;
beforeAll(async () => {
  cluster = await e2eCluster({ cells: 1, servers: 1 });
}, 180_000);
afterAll(() => cluster?.stop(), 120_000);

async function skep(words: string, { input = '', script = '' } = {}): Promise<string> {
  const args = [...words.split(' '), ...(script === '' ? [] : ['--', '/bin/sh', '-c', script])];
  const result = await cluster.skep(args, { input, deadlineMs: 120_000 });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout;
}

const tmpfs = 0x01021994;

test('a container reads them from memory, follows new versions, and leaves nothing behind', async () => {
  const settings = '\uFEFFlevel = 1\r\n';
  await skep('secret set shop_db-password', { input: 'first-password' });
  await skep('file set app.conf', { input: settings });
  const uses = '--secret shop_db-password,uid=70,mode=0400 --file app.conf:/etc/app/app.conf,signal=HUP';
  await skep(`run web ${testImage} --read-only --user 70 --stop-grace 0s ${uses}`, {
    script:
      'trap "cat /etc/app/app.conf" HUP; echo "uses $(cat /run/secrets/*)"; while :; do sleep 60 & wait; done',
  });
  const script = 'stat -c "%u %a" /run/secrets/*; cat /run/secrets/* /etc/app/app.conf';
  expect(await skep('exec web/0', { script })).toBe(`70 400\nfirst-password${settings}`);
  const [first] = await cluster.containers();
  const inspected = execFileSync('docker', ['inspect', first?.id ?? '']).toString();
  expect(inspected).not.toContain('first-password');
  const source = /"([^"]+):\/run\/secrets\//.exec(inspected)?.[1] ?? '';
  expect(statfsSync(source).type).toBe(tmpfs);

  const agent = cluster.agentNamed('cell-1');
  await cluster.kill(agent, 'SIGKILL');
  cluster.start(agent);
  await eventually('the agent is back', 120_000, () => skep('file set app.conf', { input: 'level 2\n' }));
  await eventually('the program got the signal', 120_000, async () => {
    expect(await skep('logs web/0')).toMatch(/uses \[secret shop_db-password\]\n.*level 2\n$/);
  });

  await skep('secret set -d shop_db-password', { input: 'second-password' });
  await eventually('a new instance has the new value', 120_000, async () => {
    expect(await skep('exec web/0', { script })).toBe('70 400\nsecond-passwordlevel 2\n');
  });
  await skep('rm -y web');
  await eventually('the values are gone', 120_000, async () => expect(existsSync(source)).toBe(false));
}, 600_000);
