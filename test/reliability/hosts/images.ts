/** Images for hosts that reach no registry. The Docker of h1 makes them, because this machine may have none running. */
import { join } from 'node:path';
import { run, testImage } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import { fileOn, must, shell, usualRig } from './rig.ts';

export const imageOf = (name: string): string => `skep-test/${name}:1`;

async function make(script: string, name: string): Promise<string> {
  // The network of a row may have no way to Debian's packages. That of the runner has.
  const words = [`--net=/proc/${process.ppid}/ns/net`, 'sh', join(checkout, 'scripts', script), name];
  const env = { ...process.env, DOCKER_HOST: `unix://${fileOn('h1', 'run/docker.sock')}` };
  const { code, stdout, stderr } = await run('nsenter', words, { env, deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`the image ${name} could not be made: ${stderr.slice(-1_000)}`);
  return stdout.trim();
}

/** The image of a real server, from Debian's packages. */
export async function loadImage(name: string, hosts: readonly string[]): Promise<void> {
  const file = await make('debian-image.sh', name);
  for (const host of hosts) {
    const found = await shell(host, `docker image inspect ${imageOf(name)}`);
    if (found.code !== 0) await usualRig.run(['load', file, host], 600_000);
  }
}

/** For bare hosts, once they have Docker. The usual hosts have this image from the start. */
export async function loadTestImage(hosts: readonly string[]): Promise<void> {
  await make('test-image.sh', testImage);
  await must('h1', `docker save -o /tmp/image.tar ${testImage}`);
  await usualRig.run(['load', fileOn('h1', 'tmp/image.tar'), ...hosts]);
}
