/**
 * The hosts for scenario 104, installed as in docs/reference/mesh.md: h1 and h2 are public, and h3 and h4 are behind
 * NAT with 60 ms of latency.
 */

import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import type { MeshPath } from '../../../src/api/mesh/path-routes.ts';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { rigOf } from '../../kit/rig.ts';
import { eventually } from '../../kit/wait.ts';
import { bootHook } from '../hosts/install.ts';
import { fileOn, platforms, rigName } from '../hosts/rig.ts';

export const rig = rigOf({ name: rigName, network: '203.0.113', env: platforms });
export const publicHosts = ['h1', 'h2'];
export const hosts = [...publicHosts, 'h3', 'h4'];

/** A command on the laptop, which is outside the mesh and has only a context. */
export const skep = (words: string): Promise<string> => rig.must('client', `skep ${words}`);

/** Ignores the exit status, because some commands print their data and then exit with 1. */
export async function ask<T>(words: string): Promise<T> {
  const { stdout, stderr } = await rig.shell('client', `skep ${words} -o json`);
  if (stdout === '') throw new Error(`skep ${words}: ${stderr}`);
  return JSON.parse(stdout) as T;
}

export const paths = async (): Promise<MeshPath[]> => (await ask<{ rows: MeshPath[] }>('mesh paths')).rows;

const votersOf = ({ servers }: Status): string[] =>
  servers.flatMap(({ server, health }) => (health === 'leader' || health === 'follower' ? server : []));
export const voters = async (): Promise<string[]> => votersOf(await ask<Status>('status'));

export async function install(release: string): Promise<void> {
  await rig.run(['up', '4', '--internet']);
  await rig.run(['weigh', '16']);
  for (const host of [...hosts, 'client']) cpSync(release, fileOn(host, 'root/skep.run'));
  for (const host of hosts) {
    mkdirSync(fileOn(host, 'etc/rig-boot.d'), { recursive: true });
    writeFileSync(fileOn(host, 'etc/rig-boot.d/skep'), bootHook, { mode: 0o755 });
    const endpoint = publicHosts.includes(host) ? `--endpoint ${rig.addressOf(host)}` : '';
    if (host !== 'h1')
      writeFileSync(fileOn(host, 'root/token'), await rig.must('h1', 'skep token create --role cell'), {
        mode: 0o600,
      });
    const joins = host === 'h1' ? '' : `cell --join ${rig.addressOf('h1')}:7400 --token-file token`;
    await rig.must(host, `sh skep.run --mesh ${endpoint} ${joins}`);
  }
  await eventually('three hosts have become servers', async () => {
    const found = votersOf(JSON.parse(await rig.must('h1', 'skep status -o json || true')) as Status);
    if (found.length < 3) throw new Error(`the servers are ${found.join(', ')}`);
  });
  await rig.must('h1', 'skep user add ann --role admin --console --file ann.json');
  cpSync(fileOn('h1', 'root/ann.json'), fileOn('client', 'root/ann.json'));
  await rig.must('client', 'sh skep.run --role cli && skep ctx add ann.json');
}

/** Waits until all hosts are present, all paths work and there are no errors. */
export async function whole(): Promise<void> {
  await eventually('the cluster is whole', async () => {
    const status = await ask<Status>('status');
    if (status.cells.present < hosts.length || votersOf(status).length < 3)
      throw new Error(`${status.cells.present} cells, and the servers ${votersOf(status).join(', ')}`);
    const errors = status.problemList?.filter(({ severity }) => severity === 'error') ?? [];
    if (errors.length > 0) throw new Error(errors.map(({ text }) => text).join('; '));
    const bad = (await paths()).filter(({ state }) => state !== 'direct' && state !== 'relayed');
    if (bad.length > 0) throw new Error(JSON.stringify(bad));
  });
}
