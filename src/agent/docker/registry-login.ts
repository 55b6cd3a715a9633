/**
 * Reads the registry credentials that `docker login` stored for the agent's user. Engines do not store credentials, so
 * the client sends them with each pull.
 */

import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import { splitImage } from '../../model/image-name.ts';

/** Registry credentials, in the format of the `X-Registry-Auth` header. */
export interface RegistryLogin {
  readonly username?: string;
  readonly password?: string;
  readonly identitytoken?: string;
  readonly serveraddress: string;
}

/** The file that `docker login` writes. */
interface DockerConfig {
  readonly auths?: Readonly<Record<string, { readonly auth?: string; readonly identitytoken?: string }>>;
  /** Credential helpers (`docker-credential-NAME`) per registry. `credsStore` is the default for all others. */
  readonly credHelpers?: Readonly<Record<string, string>>;
  readonly credsStore?: string;
}

const dockerHub = 'https://index.docker.io/v1/';
const helperDeadlineMs = 10_000;
/** The username that a credential helper returns when the secret is a token. */
const tokenName = '<token>';

/** Returns undefined if there are no credentials, in which case the pull is anonymous. */
export async function loginFor(
  image: string,
  log: Log,
  folder = configFolder(),
): Promise<RegistryLogin | undefined> {
  const registry = registryOf(image);
  const config = await readConfig(join(folder, 'config.json'), log);
  const helper = config.credHelpers?.[registry] ?? config.credsStore;
  const asked = helper && (await askHelper(helper, registry, log));
  return asked || storedLogin(config, registry);
}

async function readConfig(path: string, log: Log): Promise<DockerConfig> {
  try {
    return JSON.parse(await readFile(path, 'utf8')) as DockerConfig;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
      log.warn('image.login_unread', { path, reason: messageOf(error) });
    return {};
  }
}

const configFolder = (): string => process.env['DOCKER_CONFIG'] || join(homedir(), '.docker');

/** The name under which `docker login` stores the registry of an image. */
export function registryOf(image: string): string {
  const [first = '', ...rest] = splitImage(image).name.split('/');
  const isHost = rest.length > 0 && (first === 'localhost' || /[.:]/.test(first));
  return isHost && first !== 'docker.io' && first !== 'index.docker.io' ? first : dockerHub;
}

export function storedLogin({ auths = {} }: DockerConfig, registry: string): RegistryLogin | undefined {
  const name =
    registry in auths ? registry : Object.keys(auths).find((each) => hostOf(each) === hostOf(registry));
  const { auth = '', identitytoken } = auths[name ?? ''] ?? {};
  if (identitytoken) return { identitytoken, serveraddress: registry };
  const pair = Buffer.from(auth, 'base64').toString('utf8');
  const colon = pair.indexOf(':');
  if (colon < 1) return undefined;
  return { username: pair.slice(0, colon), password: pair.slice(colon + 1), serveraddress: registry };
}

/** Extracts the host name, since older clients stored URLs such as `https://registry.example.org/v1/`. */
const hostOf = (name: string): string => name.replace(/^https?:\/\//, '').replace(/\/.*$/, '');

/** Returns undefined if the helper has no credentials for this registry, or fails. */
async function askHelper(name: string, registry: string, log: Log): Promise<RegistryLogin | undefined> {
  const program = `docker-credential-${name}`;
  const answer = runShortProgram(program, ['get'], { deadlineMs: helperDeadlineMs, input: registry }).then(
    ({ stdout }) => stdout,
    (error: unknown) => {
      const { stdout } = outputOfFailure(error);
      // A helper without credentials prints this message and exits with status 1.
      if (/credentials not found/i.test(stdout)) return '{}';
      throw new Error(`${messageOf(error)} ${stdout}`.trim().slice(0, 500));
    },
  );
  try {
    const { Username: username = '', Secret: secret } = JSON.parse(await answer) as Record<string, string>;
    if (!secret) return undefined;
    if (username === tokenName) return { identitytoken: secret, serveraddress: registry };
    return { username, password: secret, serveraddress: registry };
  } catch (error) {
    log.warn('image.login_helper_failed', { program, registry, reason: messageOf(error) });
    return undefined;
  }
}
