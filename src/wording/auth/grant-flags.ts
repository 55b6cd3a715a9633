/** The wording for each kind of grant, in errors and in the flags of `skep user grant`. */
import type { GrantKind } from '../../model/grants.ts';

const row = (noun: string, flag: string, value: string, help: string) => ({ noun, flag, value, help });

export const grantFlags: Readonly<Record<GrantKind, ReturnType<typeof row>>> = {
  hosts: row('hostname', 'host', 'name', 'a hostname for routes; *.example.com matches all subdomains'),
  ports: row('port', 'port', 'port', 'a host port, or a range such as 9000-9099'),
  networks: row('shared network', 'network', 'name', 'a shared network'),
  reach: row('connections to', 'reach', 'app', 'another application that this application may connect to'),
  secrets: row('secret or file', 'secret', 'name', 'a secret or file from outside the application'),
  images: row(
    'image',
    'image',
    'name',
    'an image the application may run that an operator pushed, or that exists only on the hosts',
  ),
  registries: row(
    'credentials for',
    'registry',
    'host',
    'a registry or registry path whose credentials the application may use',
  ),
  hostFolders: row(
    'host directory',
    'host-dir',
    'path',
    'a host directory to bind mount; use PATH:ro for read-only access',
  ),
  rights: row('privilege', 'right', 'name', 'a privilege, such as privileged or capability=NET_ADMIN'),
  dockerVolumes: row(
    'Docker volume',
    'docker-volume',
    'name',
    'an existing Docker volume that the application may adopt',
  ),
  volumeDrivers: row(
    'volume driver',
    'volume-driver',
    'name',
    'a volume driver that the application may use with any options',
  ),
  backupTargets: row(
    'backup target',
    'backup-target',
    'target',
    "a backup target for the application's volumes",
  ),
};

export const grantKinds = Object.keys(grantFlags) as readonly GrantKind[];
