/** Importing this gives a test file a real HAProxy in a network namespace, with curl as the client. */
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { afterAll, beforeAll, expect } from 'vitest';
import { Namespace, noNamespaces } from '../../kit/networking/namespaces.ts';
import { eventually } from '../../kit/wait.ts';
import type { ProxyActions } from './proxy-program.ts';

export const reason =
  noNamespaces() ?? (spawnSync('haproxy', ['-v']).status === 0 ? undefined : 'haproxy is missing');
export let directory: string;
export let space: Namespace;
let program: ChildProcess;
let answers: AsyncIterator<string, string | undefined>;

export async function ask<D extends keyof ProxyActions>(deed: D, ...args: Parameters<ProxyActions[D]>) {
  program.stdin?.write(`${JSON.stringify([deed, ...args])}\n`);
  const said = JSON.parse((await answers.next()).value ?? '') as {
    value: Awaited<ReturnType<ProxyActions[D]>>;
    error?: string;
  };
  if (said.error !== undefined) throw new Error(said.error);
  return said.value;
}

export const sh = (script: string) => space.sh(`cd ${directory}; ${script}`);
export const curlCommand = "curl -sk --noproxy '*' --path-as-is --connect-to ::127.0.0.1:";
export const curl = (words: string) => sh(`${curlCommand} ${words} || echo "exit $?"`);
export const status = (words: string) => curl(`-o /dev/null -w '%{http_code} ' ${words}`);
export const names = async (words: string) =>
  (await curl(`-o /dev/null -w '%header{x-name} ' ${words}`)).split(' ');
export const seen = async (words: string) =>
  JSON.parse(await curl(words)) as {
    name: string;
    url: string;
    bytes: number;
    from: string;
    headers: Record<string, string>;
  };
export const route = (host: string | undefined, guid: string, more = {}) => ({
  host,
  targets: [{ guid, port: 8000 }],
  ...more,
});

export async function take(routes: readonly object[], more = {}): Promise<void> {
  await ask('take', { routes, certificates: [], proxyFrom: [], ...more });
  await eventually(async () => {
    await ask('traffic');
    expect(await ask('isTried')).toBe(true);
  });
}

export function service(guid: string, place: number, indexes = [0]) {
  const instances = indexes.map((index) => {
    const ports = [{ containerPort: 8000, hostPort: 30_000 + index, protocol: 'tcp' }];
    return { index, instanceGuid: `${guid}-${index}`, cell: 'h1', ready: true, ports };
  });
  return { guid, application: 'shop', address: `198.19.1.${place}`, names: [guid], instances };
}
export const usual = [service('a', 1), service('b', 2), service('echo', 3)];

/** Creates a certificate whose organisation field identifies it. */
export async function certificate(serial: string) {
  await sh(
    `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O=${serial}/CN=shop.test -keyout key -out shop.pem 2>&1; cat key >>shop.pem`,
  );
  return { certificates: [{ name: 'shop', hosts: ['shop.test', '*.shop.test'], serial }] };
}
export const shows = (serial: string) =>
  eventually(async () => expect(await curl('-v https://shop.test/ 2>&1')).toContain(`O=${serial}`));

beforeAll(async () => {
  if (reason !== undefined) return;
  // The haproxy user needs access, and socket paths must be short.
  directory = mkdtempSync('/tmp/skep-proxy-');
  space = await Namespace.open();
  await sh('chmod 711 .; ip address add 198.19.0.1/16 dev lo');
  program = space.spawn(process.execPath, [join(import.meta.dirname, 'proxy-program.ts'), directory]);
  answers = createInterface({ input: program.stdout as Readable })[Symbol.asyncIterator]();
  await ask('agent', 30_000);
  await ask('services', usual);
  await ask('serve', 'a', '198.19.1.1', 8000);
  await ask('serve', 'b', '198.19.1.2', 8000);
  await ask('echo', '198.19.1.3', 8000);
});

afterAll(async () => {
  if (reason !== undefined) return;
  program.stdin?.end();
  if (program.exitCode === null) await once(program, 'exit');
  space.close();
  rmSync(directory, { recursive: true });
});
