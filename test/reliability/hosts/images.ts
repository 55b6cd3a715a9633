/** Images for hosts without registry access. They are built on h1, because this machine may not be running Docker. */
import { join } from 'node:path';
import { run, testImage } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import { fileOn, must, shell, usualRig } from './rig.ts';

export const imageOf = (name: string): string => `skep-test/${name}:1`;

async function make(script: string, name: string): Promise<string> {
  // Use the runner's network, because the scenario's may not reach Debian's package archive.
  const words = [`--net=/proc/${process.ppid}/ns/net`, 'sh', join(checkout, 'scripts', script), name];
  const env = { ...process.env, DOCKER_HOST: `unix://${fileOn('h1', 'run/docker.sock')}` };
  const { code, stdout, stderr } = await run('nsenter', words, { env, deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`the image ${name} could not be made: ${stderr.slice(-1_000)}`);
  return stdout.trim();
}

/** Builds an image from Debian packages, and returns its archive. */
export const buildImage = (name: string): Promise<string> => make('debian-image.sh', name);

/** Builds an image, and loads it on the hosts that lack it. */
export async function loadImage(name: string, hosts: readonly string[]): Promise<void> {
  const file = await buildImage(name);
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
