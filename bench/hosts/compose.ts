/** Docker Compose as a peer on a host. */
import { copyFileSync } from 'node:fs';
import { run } from '../../test/kit/e2e-cluster.ts';

/** Gives a host this machine's Compose, as /root/docker-compose: Docker's plugin, or the program on the PATH. */
export async function installCompose(rootOfHost: string): Promise<boolean> {
  const plugins = '/usr/libexec/docker/cli-plugins:/usr/lib/docker/cli-plugins';
  const { code, stdout } = await run('sh', ['-c', `PATH=${plugins}:$PATH command -v docker-compose`], {
    deadlineMs: 10_000,
  });
  if (code === 0) copyFileSync(stdout.trim(), `${rootOfHost}/root/docker-compose`);
  return code === 0;
}
