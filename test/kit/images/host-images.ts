/** Images and a private registry on the hosts of a rig. */

import type { Rig } from '../rig.ts';
import { eventually } from '../wait.ts';
import { users } from './docker-registry.ts';

/**
 * Builds an image with one extra layer.
 * @param command prints the contents of the layer's file `/NAME`
 */
export async function addLayer(
  rig: Rig,
  host: string,
  { from, to, name, command }: Record<'from' | 'to' | 'name' | 'command', string>,
): Promise<void> {
  await rig.must(
    host,
    `set -e; (${command}) >layer; id=$(docker create ${from}); docker cp layer $id:/${name}; docker commit $id ${to}; docker rm $id; rm layer`,
  );
}

/**
 * Starts Debian's docker-registry on a host, with TLS and the login `ann`:`secret`. Its certificate is /root/ca.crt on
 * that host.
 * @param loggedIn the hosts on which Docker trusts the registry and is logged in
 */
export async function registryOn(rig: Rig, host: string, loggedIn: readonly string[]) {
  const address = `${rig.addressOf(host)}:5000`;
  const settings = {
    version: '0.1',
    log: { level: 'error' },
    storage: { filesystem: { rootdirectory: '/var/lib/registry' } },
    http: { addr: address, tls: { certificate: '/root/ca.crt', key: '/root/ca.key' } },
    auth: { htpasswd: { realm: 'test', path: '/root/users' } },
  };
  const certificate = await rig.must(
    host,
    `echo '${JSON.stringify(settings)}' >registry.yml; echo '${users('ann')}' >users
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=registry -keyout ca.key -out ca.crt \\
  -addext subjectAltName=IP:${rig.addressOf(host)} && cat ca.crt`,
  );
  await rig.run(['spawn', host, 'registry', 'docker-registry', 'serve', '/root/registry.yml']);
  const folder = `/etc/docker/certs.d/${address}`;
  const login = `mkdir -p ${folder}; echo '${certificate}' >${folder}/ca.crt; docker login -u ann -p secret ${address}`;
  for (const one of loggedIn) await eventually(`${one} logs in`, () => rig.must(one, login));
  return { address, stop: () => rig.must(host, 'kill -KILL $(cat /run/registry.pid)') };
}
