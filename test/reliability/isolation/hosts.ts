/** The hosts of scenario 93: h1 has crun and gVisor, h2 has userns-remap, and on h3 an ordinary user runs Podman. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { foundCluster } from '../../kit/host-cluster.ts';
import type { Rig } from '../../kit/rig.ts';
import { eventually } from '../../kit/wait.ts';

export const hostScript = fileURLToPath(new URL('isolated-host.sh', import.meta.url));
export const user = 'skep-hpc';

/** @param program Node and the bundle, in a place that every user may read */
export async function prepareHosts(rig: Rig, program: readonly string[]): Promise<void> {
  const image = join(rig.folder, 'image.tar');
  await rig.run(['put', 'h3', image, '/tmp/image.tar']);
  await Promise.all([
    rig.must('h1', `${hostScript} runtimes`),
    rig.must('h2', `${hostScript} remapped`).then(() => rig.run(['load', image, 'h2'])),
    rig.must('h3', `${hostScript} rootless ${user} /tmp/image.tar`),
    rig.must(
      'client',
      'mkdir www; echo droplet >note; tar -cf www/app.tar note; busybox httpd -p 8000 -h www >/dev/null 2>&1',
    ),
  ]);
  const launcher = `printf '#!/bin/sh\\nexec ${program.join(' ')} "$@"\\n' >/usr/local/bin/skep; chmod 755 /usr/local/bin/skep`;
  for (const host of ['h1', 'h3']) await rig.must(host, launcher);
  const cluster = await foundCluster({ rig, hosts: ['h1', 'h2'], servers: 1, program });
  const body = { role: 'cell', ttlMs: 600_000, uses: 1 } as const;
  const { token } = await cluster
    .api()
    .call('createToken', { body }, { signal: AbortSignal.timeout(30_000) });
  // As documented in docs/reference/containers.md.
  const agent = `skep agent --server=false --address ${rig.addressOf('h3')} --join ${rig.addressOf('h1')}:7400 --token-file -`;
  await rig.run([
    'spawn',
    'h3',
    'agent',
    'sh',
    '-c',
    `echo ${token.trim()} | ${hostScript} as ${user} ${agent}`,
  ]);
  await eventually('h3 has joined', () => rig.must('h1', 'skep cells | grep "^h3.*ready"'));
}
