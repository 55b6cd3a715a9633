/** The words for each kind of grant: in a refusal, and as a flag of `skep user grant`. */
import type { GrantKind } from '../../model/grants.ts';

const row = (noun: string, flag: string, value: string, help: string) => ({ noun, flag, value, help });

export const grantFlags: Readonly<Record<GrantKind, ReturnType<typeof row>>> = {
  hosts: row('the host name', 'host', 'name', 'a hostname for routes; *.example.com matches all subdomains'),
  ports: row('the port', 'port', 'port', 'a host port, or a range such as 9000-9099'),
  networks: row('the shared network', 'network', 'name', 'a shared network'),
  reach: row('connections to', 'reach', 'app', 'another application that it may connect to'),
  secrets: row('the secret or file', 'secret', 'name', 'a secret or file from outside the application'),
  images: row('the image', 'image', 'name', 'an image pushed by an operator, or available only on the hosts'),
  registries: row(
    'the login for',
    'registry',
    'host',
    'a registry or registry path whose credentials it may use',
  ),
  hostFolders: row(
    'the host directory',
    'host-dir',
    'path',
    'a host directory to bind mount; use PATH:ro for read-only access',
  ),
  rights: row('the right', 'right', 'name', 'a privilege, such as privileged or capability=NET_ADMIN'),
  dockerVolumes: row('the Docker volume', 'docker-volume', 'name', 'a Docker volume that it may adopt'),
  volumeDrivers: row('the volume driver', 'volume-driver', 'name', 'a volume driver, with any options'),
  backupTargets: row('the backup target', 'backup-target', 'target', 'a backup target for its volumes'),
};

export const grantKinds = Object.keys(grantFlags) as readonly GrantKind[];
