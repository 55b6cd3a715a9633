/** Debian's package docker-registry on loopback, which Docker trusts without TLS, and images to push there. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { docker, ensureTestImage, freePort, testImage } from '../cells/docker.ts';
import { run } from '../e2e-cluster.ts';
import { eventually } from '../wait.ts';

export const noRegistry =
  spawnSync('docker-registry', ['--version']).status === 0 ? undefined : 'docker-registry is not installed';

/** A user with the password `secret`, as htpasswd -B writes it. */
export const users = (name: string) =>
  `${name}:$2b$04$1xKzaGKhyEhxuJc8H0leS.rF3xHXOQiqk2Kqifj6toVA5Uhd1nNdO\n`;

export interface DockerRegistry {
  /** The registry's address, as `127.0.0.1:port`. */
  readonly host: string;
  /** The certificate file of the private CA, if `hasTls` is set. */
  readonly ca: string;
  /** A directory for `docker --config`, logged in as `ann`. */
  readonly loggedIn: string;
  /** Makes this the only user, with the password `secret`. */
  allowOnly(user: string): void;
  /** @param inside a command prefix for running in another network namespace */
  start(inside?: readonly string[]): Promise<void>;
  /** Stops the registry but keeps its images. */
  stop(): Promise<void>;
  /** Stops the registry and removes its images, including the engine's copies. */
  close(): Promise<void>;
}

/** @param wantsLogin only `ann` with the password `secret` may use it */
export async function dockerRegistry({ wantsLogin = false, hasTls = false } = {}): Promise<DockerRegistry> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-registry-'));
  const host = `127.0.0.1:${await freePort()}`;
  const settingsPath = join(folder, 'settings.yml');
  const auth = { auth: { htpasswd: { realm: 'test', path: join(folder, 'users') } } };
  const settings = {
    version: '0.1',
    log: { level: 'error' },
    storage: { filesystem: { rootdirectory: join(folder, 'data') } },
    http: { addr: host, ...(hasTls && { tls: registryCertificate(folder) }) },
    ...(wantsLogin ? auth : {}),
  };
  const allowOnly = (user: string): void => writeFileSync(join(folder, 'users'), users(user));
  allowOnly('ann');
  writeFileSync(
    join(folder, 'config.json'),
    JSON.stringify({ auths: { [host]: { auth: btoa('ann:secret') } } }),
  );
  writeFileSync(settingsPath, JSON.stringify(settings));
  let running: { readonly kill: () => void; readonly ended: Promise<unknown> } | undefined;

  const look = `fetch('http://${host}/v2/').catch(() => process.exit(1))`;
  async function start(inside: readonly string[] = []): Promise<void> {
    const command = (...words: string[]) => [...inside, ...words];
    const child = spawn('env', command('docker-registry', 'serve', settingsPath), { stdio: 'ignore' });
    running = { kill: () => void child.kill(), ended: once(child, 'exit') };
    await eventually('the registry answers', async () => {
      const { code, stderr } = await run('env', command(process.execPath, '-e', look), { deadlineMs: 5_000 });
      if (code !== 0) throw new Error(stderr || 'it does not answer');
    });
  }
  async function stop(): Promise<void> {
    running?.kill();
    await running?.ended;
    running = undefined;
  }
  await start();
  return {
    host,
    ca: join(folder, 'ca.pem'),
    loggedIn: folder,
    allowOnly,
    start,
    stop,
    async close() {
      await stop();
      const listed = await docker('images', '--digests', '--format', '{{.Repository}} {{.ID}}');
      const ids = listed.split('\n').filter((line) => line.startsWith(`${host}/`));
      if (ids.length > 0) await docker('rmi', '-f', ...new Set(ids.map((line) => line.split(' ')[1] ?? '')));
      rmSync(folder, { recursive: true });
    },
  };
}

/** Writes `ca.pem`, and a certificate for loopback that it has signed. */
export function registryCertificate(folder: string): { certificate: string; key: string } {
  const make = (name: string, more = '') => {
    const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem${more}`;
    execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'pipe' });
  };
  make('ca');
  make('registry', ' -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1');
  return { certificate: join(folder, 'registry.pem'), key: join(folder, 'registry.key') };
}

interface MadeImage {
  /** The Docker config directory, if the registry requires a login. */
  readonly loggedIn?: string;
  /** The value of the `made` label, which makes the image unique. */
  readonly label: string;
  /** A Dockerfile instruction to apply, such as `VOLUME /data`. */
  readonly change?: string;
  /** A file to copy into the image. */
  readonly file?: string;
}

/** Pushes the test image with a change, and removes it from the engine. Returns its digest. */
export async function pushImage(
  image: string,
  { label, change, file, loggedIn }: MadeImage,
): Promise<string> {
  await ensureTestImage();
  const id = await docker('create', testImage);
  try {
    if (file !== undefined) await docker('cp', file, `${id}:/file`);
    const changes = [`LABEL made=${label}`, ...(change === undefined ? [] : [change])];
    await docker('commit', ...changes.flatMap((one) => ['--change', one]), id, image);
  } finally {
    await docker('rm', id);
  }
  await docker(...(loggedIn === undefined ? [] : ['--config', loggedIn]), 'push', '-q', image);
  const names = await docker('image', 'inspect', '-f', '{{join .RepoDigests " "}}', image);
  await docker('rmi', image);
  return names.split(' ')[0]?.split('@')[1] ?? '';
}
