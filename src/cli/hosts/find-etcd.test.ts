import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Cli } from '../session/cli.ts';
import type { Remote } from '../ssh/ssh.ts';
import { packFiles } from './archives.ts';
import { parseFacts } from './core/facts.ts';
import { etcdScript } from './core/scripts.ts';
import { type EtcdSearch, findEtcds, readEtcdRelease } from './find-etcd.ts';
import type { Visited } from './members.ts';

const cli = { signal: new AbortController().signal } as Cli;
const archiveOf = (files: Record<string, string>): Promise<Buffer> =>
  packFiles(
    new Map(
      Object.entries(files).map(([name, text]) => [
        name,
        { bytes: Buffer.from(text, 'latin1'), isProgram: true },
      ]),
    ),
  );

interface System {
  readonly libc: number;
  readonly own?: string;
  readonly packaged?: string;
  readonly needsLibc?: number;
  readonly cpu?: string;
}

function host(
  destination: string,
  { libc, needsLibc = libc, own = '', packaged, cpu = 'x86_64' }: System,
): Visited {
  const must: Remote['must'] = async (script, options) => {
    const version = script === etcdScript('own') ? own : packaged;
    if (version === undefined) throw new Error('there is no apt-get');
    options?.output?.end(
      await archiveOf({ etcd: `GLIBC_2.${needsLibc}`, version: `etcd Version: ${version}` }),
    );
    return '';
  };
  const facts = parseFacts(`machine=Linux ${cpu}\nlibc=glibc 2.${libc}\netcd=etcd Version: ${own}`);
  return { destination, facts, remote: { must } as Remote };
}

const jammy = host('jammy', { libc: 35, own: '3.3.25', packaged: '3.3.25' });
const rocky = host('rocky', { libc: 36 });
const older = host('older', { libc: 35, packaged: '3.4.23' });
const newer = host('newer', { libc: 41, packaged: '3.5.16' });
const arm = host('arm', { libc: 41, own: '3.5.16', packaged: '3.4.30', cpu: 'aarch64' });

async function found(hosts: Visited[], more: Partial<EtcdSearch> = {}): Promise<string> {
  const arches = [...new Set(hosts.flatMap(({ facts }) => facts.arch ?? []))];
  const etcds = await findEtcds(cli, {
    arches,
    hosts,
    places: ['own', 'package'],
    named: [],
    running: '',
    ...more,
  });
  return etcds.map(({ version, from }) => `${version} from ${from}`).join(', ');
}

test.each([
  [[rocky, older], '3.4.23 from the packages on older'],
  [[newer, older], '3.4.23 from the packages on older'],
  [[jammy, host('own', { libc: 35, own: '3.5.9' })], '3.5.9 from own'],
  [[older, arm], '3.4.23 from the packages on older, 3.4.30 from the packages on arm'],
])('takes etcd from any host with a compatible version: %#', async (hosts, wanted) => {
  expect(await found(hosts)).toBe(wanted);
});

test("lists each host's reason and a fix when no compatible etcd is found", async () => {
  const error = await found([jammy, rocky, newer]).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ hint: expect.stringContaining('--etcd etcd-v3.5.N-linux-amd64.tar.gz') });
  expect((error as Error).message.split('\n    ').slice(1)).toEqual([
    'jammy: etcd 3.3.25, but Skep requires 3.4 or later',
    'the packages on jammy: etcd 3.3.25, but Skep requires 3.4 or later',
    'the packages on rocky: there is no apt-get',
    'the packages on newer: etcd 3.5.16 requires glibc 2.41, but one host has 2.35',
  ]);
});

test('a new cluster gets the newest etcd that supports every host and architecture', async () => {
  const portable = host('portable', { libc: 41, packaged: '3.5.16', needsLibc: 34 });
  const oldArm = host('arm', { libc: 36, packaged: '3.4.30', cpu: 'aarch64' });
  expect(await found([older, portable])).toMatch(/^3\.5\.16 /);
  expect(await found([older, portable, oldArm])).toMatch(/^3\.4\.23 .*, 3\.4\.30 /);
  expect(await found([older, portable], { running: '3.4.23' })).toMatch(/^3\.4\.23 /);
});

test('an etcd with known corruption bugs is rejected, unless the cluster already runs it', async () => {
  const hosts = [host('own', { libc: 36, own: '3.5.2' })];
  for (const running of ['', '3.5', '3.5.16'])
    await expect(found(hosts, { running })).rejects.toThrow('requires 3.5.6 or later');
  expect(await found(hosts, { running: '3.5.2' })).toBe('3.5.2 from own');
});

test('a cluster keeps its minor version', async () => {
  await expect(found([newer], { running: '3.4.23' })).rejects.toThrow('3.5.16, but the cluster requires 3.4');
});

test("prefers a compatible --etcd archive over a host's etcd", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-etcd-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const read = async (name: string, program: string) => {
    writeFileSync(join(folder, 'etcd.tgz'), await archiveOf({ [`${name}/etcd`]: program }));
    return [await readEtcdRelease(join(folder, 'etcd.tgz'))];
  };
  const named = await read('etcd-v3.5.21-linux-amd64', `${'\x7fELF'.padEnd(18)}\x3e`);
  expect(await found([jammy, older], { named })).toBe(`3.5.21 from ${folder}/etcd.tgz`);
  await expect(found([older], { named, running: '3.4.23' })).rejects.toMatchObject({
    hint: expect.stringContaining('--etcd-minor 3.5'),
  });
  await expect(found([arm], { named })).rejects.toThrow('the file is for linux-x64');
  await expect(read('etcd-v3.5.21-darwin-arm64', 'other')).rejects.toThrow('no etcd binary for Linux');
});
