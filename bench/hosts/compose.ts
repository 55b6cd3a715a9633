/** Docker Compose as a baseline on a rig host. */
import { copyFileSync } from 'node:fs';
import { run } from '../../test/kit/e2e-cluster.ts';

/** Copies this machine's Compose (Docker's plugin, or the one on the PATH) to /root/docker-compose on a host. */
export async function installCompose(rootOfHost: string): Promise<boolean> {
  const plugins = '/usr/libexec/docker/cli-plugins:/usr/lib/docker/cli-plugins';
  const { code, stdout } = await run('sh', ['-c', `PATH=${plugins}:$PATH command -v docker-compose`], {
    deadlineMs: 10_000,
  });
  if (code === 0) copyFileSync(stdout.trim(), `${rootOfHost}/root/docker-compose`);
  return code === 0;
}
