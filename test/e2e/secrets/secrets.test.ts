/** End-to-end tests of secrets and files with real etcd and Docker. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { packDirectory } from '../../../src/base/directory-archive.ts';
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
beforeAll(async () => {
  cluster = await e2eCluster({ cells: 1, servers: 1 });
});
afterAll(() => cluster?.stop());

async function skep(words: string, { input = '', script = '' } = {}): Promise<string> {
  const args = [...words.split(' '), ...(script === '' ? [] : ['--', '/bin/sh', '-c', script])];
  const result = await cluster.skep(args, { input, deadlineMs: 120_000 });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout;
}

const tmpfs = 0x01021994;

test('secrets and files are mounted from memory, updated with new versions and deleted on removal', async () => {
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
  await cluster.settled();
  await skep('file set app.conf', { input: 'level 2\n' });
  await eventually('the program got the signal', async () => {
    expect(await skep('logs web/0')).toMatch(/uses \[secret shop_db-password\]\n.*level 2\n$/);
  });

  await skep('secret set -d shop_db-password', { input: 'second-password' });
  await eventually('a new instance has the new value', async () => {
    expect(await skep('exec web/0', { script })).toBe('70 400\nsecond-passwordlevel 2\n');
  });
  await skep('rm -y web');
  await eventually('the values are gone', async () => expect(existsSync(source)).toBe(false));
}, 600_000);

test("substitutes references without revealing them, mounts a directory and runs the image's health check", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-folder-'));
  const image = `skep-test/checked:${process.pid}`;
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
    execFileSync('docker', ['rmi', '--force', image]);
  });
  mkdirSync(join(folder, 'empty'));
  writeFileSync(join(folder, 'hello.sh'), '#!/bin/sh\necho hello\n', { mode: 0o755 });
  symlinkSync('hello.sh', join(folder, 'link'));
  const input = `FROM ${testImage}\nHEALTHCHECK --interval=200ms --retries=2 CMD test ! -e /sick\n`;
  execFileSync('docker', ['build', '--quiet', '--tag', image, '-'], { input, stdio: 'pipe' });
  const limits = { signal: AbortSignal.timeout(500_000) };
  const base64 = (await packDirectory(folder)).toString('base64');
  await cluster
    .client()
    .call('setSecret', { params: { name: 'site' }, query: { kind: 'file' }, body: { base64 } }, limits);
  await skep('secret set pw', { input: 'open-sesame' });
  await skep('secret set none --allow-empty');
  await skep('file set run.sh', { input: '#!/bin/sh\necho "got $1 and $URL"; exec sleep 10000\n' });
  const check = 'test ${PW} = $(cat /expected || echo ${PW}) || { echo "refused ${PW}"; exit 1; }';
  const body: DesiredLrpInput = {
    guid: 'cache',
    image,
    stopGraceMs: 0,
    secrets: [
      { name: 'pw', ref: 'PW' },
      { name: 'none', ref: 'NONE' },
    ],
    files: [
      { name: 'site', path: '/site', folder: true },
      { name: 'run.sh', path: '/run.sh', mode: '0755' },
    ],
    env: [{ name: 'URL', value: 'redis://:${PW}@db${NONE}/$${PW}/${HOME}' }],
    entrypoint: ['/run.sh', '${PW}'],
    healthcheck: {},
    readinessChecks: [
      { kind: 'command', args: ['/bin/sh', '-c', check], intervalMs: 500, timeoutMs: 30_000 },
    ],
  };
  await cluster.client().call('desireLrp', { body }, limits);
  const shows = (words: string, text: string) =>
    eventually(`skep ${words}`, async () => {
      const { stdout } = await cluster.skep(words.split(' '));
      expect(stdout).toContain(text);
      return stdout;
    });
  await shows('ps cache -o json', '"routable": true');
  await shows('logs cache/0', 'got [secret pw] and redis://:[secret pw]@db/${PW}/${HOME}');
  const script = 'echo $URL; /site/link; ls /site; touch /site/x 2>&1 | grep -o Read-only';
  expect(await skep('exec cache/0', { script })).toBe(
    'redis://:open-sesame@db/${PW}/${HOME}\nhello\nempty\nhello.sh\nlink\nRead-only\n',
  );
  const [container] = (await cluster.containers()).map(({ id }) => id);

  const agent = cluster.agentNamed('cell-1');
  await cluster.kill(agent, 'SIGKILL');
  execFileSync('docker', ['exec', container ?? '', '/bin/sh', '-c', 'echo other > /expected']);
  cluster.start(agent);
  await cluster.settled();
  expect(await shows('ps cache -o json', 'refused [secret pw]')).not.toContain('open-sesame');
  await skep('exec cache/0', { script: 'touch /sick' });
  expect(await shows('ps cache -o json', "test (hidden)' exited with status 1")).not.toContain('open-sesame');

  await skep(`run lost ${testImage} -d --secret pw,ref=PW --entrypoint \${PW}`);
  expect(await shows('ps lost -o json', '[secret pw]')).not.toContain('open-sesame');
  await skep('rm -y cache lost');
}, 600_000);
