/** What a container may do only where the settings of a cell allow it. The auction and the cell both ask here. */

/**
 * Docker's default rights without NET_RAW (fakes packets in the shared network), MKNOD (creates devices) and
 * AUDIT_WRITE (writes to the host's audit log). Ordinary images need the others to give up root and serve port 80.
 */
export const defaultCapabilities: readonly string[] = [
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'NET_BIND_SERVICE',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
];

/** It could forge the source addresses that the rules trust, unless the cell binds each container to its own. */
export const rawPackets = 'NET_RAW';
/** What Docker gives besides. */
export const dockerCapabilities: readonly string[] = ['AUDIT_WRITE', 'MKNOD', rawPackets];
export const newPrivileges = 'no-new-privileges=false';

/** These take nothing from the host or from other containers. */
const harmlessSysctls = [
  'kernel.shm_rmid_forced',
  'net.core.somaxconn',
  'net.ipv4.ip_local_port_range',
  'net.ipv4.ip_local_reserved_ports',
  'net.ipv4.ip_unprivileged_port_start',
  'net.ipv4.ping_group_range',
  'net.ipv4.tcp_fin_timeout',
  'net.ipv4.tcp_keepalive_*',
  'net.ipv4.tcp_syncookies',
];

/** Above 0, these give a part of what the capabilities IPC_LOCK and SYS_NICE give. */
export const guardedUlimits = ['memlock', 'nice', 'rtprio'] as const;

/** The settings of a cell. */
export interface Allowed {
  /** It includes all other rights. */
  readonly allowPrivileged: boolean;
  readonly allowCapabilities?: readonly string[] | undefined;
  readonly allowSysctls?: readonly string[] | undefined;
  readonly allowUlimits?: readonly string[] | undefined;
  readonly allowOptions?: readonly string[] | undefined;
  /** Work with `dockerDefaults` gets Docker's default rights. */
  readonly allowDockerRights?: boolean | undefined;
  /** No setting: what the cell says about its rules. */
  readonly bindsAddresses?: boolean | undefined;
}

export interface ContainerRight {
  readonly setting: keyof typeof nouns;
  /** What the setting must list. */
  readonly name: string;
  /** `true`: it is one of Docker's default rights, so most cells allow it unlisted. */
  readonly isDockers?: boolean;
}

export interface AsksRights {
  readonly privileged: boolean;
  readonly dockerDefaults?: object | undefined;
  readonly capAdd?: readonly string[] | undefined;
  readonly sysctls?: readonly { readonly name: string }[] | undefined;
  readonly ulimits?: readonly { readonly name: string; readonly hard: number }[] | undefined;
  readonly securityOpt?: readonly string[] | undefined;
  readonly networkMode?: string | undefined;
  readonly pidMode?: string | undefined;
  readonly logging?: { readonly driver: string } | undefined;
  readonly sidecars?: readonly AsksRights[] | undefined;
}

/** The rights beyond the default that an LRP or a task asks for, with its sidecars. */
export function rightsOf(work: AsksRights): ContainerRight[] {
  const { sidecars = [], networkMode } = work;
  const all = [work, ...sidecars.map((sidecar) => ({ ...sidecar, networkMode }))].flatMap(ownRightsOf);
  return [...new Map(all.map((right) => [JSON.stringify(right), right])).values()];
}

function ownRightsOf({
  privileged,
  dockerDefaults,
  capAdd = [],
  sysctls = [],
  ulimits = [],
  securityOpt = [],
  networkMode,
  pidMode,
  logging,
}: AsksRights): ContainerRight[] {
  if (privileged) return [{ setting: 'allowPrivileged', name: 'containers' }];
  const rights: ContainerRight[] = [];
  for (const name of new Set(capAdd))
    if (!defaultCapabilities.includes(name)) rights.push({ setting: 'allowCapabilities', name });
  for (const { name } of sysctls)
    if (!isListed(name, harmlessSysctls)) rights.push({ setting: 'allowSysctls', name });
  for (const { name, hard } of ulimits)
    if (hard !== 0 && isListed(name, guardedUlimits)) rights.push({ setting: 'allowUlimits', name });
  const options = [
    ...securityOpt,
    ...(networkMode === 'host' ? ['network=host'] : []),
    ...(pidMode === 'host' ? ['pid=host'] : []),
    // With other drivers the engine writes to the host, or connects from there to any address.
    ...(logging && !['json-file', 'local'].includes(logging.driver) ? [`log-driver=${logging.driver}`] : []),
  ];
  for (const name of options) rights.push({ setting: 'allowOptions', name });
  const isDockers = ({ name }: ContainerRight): boolean =>
    name === rawPackets
      ? networkMode !== 'host'
      : name === newPrivileges || dockerCapabilities.includes(name);
  return rights.map((right) => (dockerDefaults && isDockers(right) ? { ...right, isDockers: true } : right));
}

const isListed = (name: string, list: readonly string[] = []): boolean =>
  list.some(
    (entry) =>
      entry === name || entry === 'ALL' || (entry.endsWith('*') && name.startsWith(entry.slice(0, -1))),
  );

export function isAllowed({ setting, name, isDockers }: ContainerRight, allowed: Allowed): boolean {
  if (isDockers && allowed.allowDockerRights && (name !== rawPackets || allowed.bindsAddresses)) return true;
  return allowed.allowPrivileged || (setting !== 'allowPrivileged' && isListed(name, allowed[setting]));
}

const nouns = {
  allowPrivileged: 'privileged',
  allowCapabilities: 'capability',
  allowSysctls: 'sysctl',
  allowUlimits: 'ulimit',
  allowOptions: 'option',
} as const;

/** `capability NET_ADMIN (cell.allowCapabilities)`. */
export const rightText = ({ setting, name }: ContainerRight): string =>
  `${nouns[setting]} ${name} (cell.${setting})`;

/** What an operator must change so that a cell allows these rights. */
export const howToAllow = (rights: readonly ContainerRight[]): string =>
  rights
    .map(({ setting, name }) =>
      setting === 'allowPrivileged' ? `set cell.${setting} to true` : `add ${name} to cell.${setting}`,
    )
    .join(' and ');
