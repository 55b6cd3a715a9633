/** Container privileges that a cell's settings must allow. Checked by both the auction and the cell. */

/**
 * Docker's default capabilities minus NET_RAW (packet spoofing on the shared network), MKNOD (creating devices) and
 * AUDIT_WRITE (writing to the host's audit log). Typical images need the rest to drop root and bind port 80.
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

/**
 * Allows spoofing the source addresses that network rules trust, unless the cell pins each container to its address.
 */
export const rawPackets = 'NET_RAW';
/** The rest of Docker's default capabilities. */
export const dockerCapabilities: readonly string[] = ['AUDIT_WRITE', 'MKNOD', rawPackets];
export const newPrivileges = 'no-new-privileges=false';

/** These cannot affect the host or other containers. */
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

/** Nonzero values grant part of the IPC_LOCK or SYS_NICE capability. */
export const guardedUlimits = ['memlock', 'nice', 'rtprio'] as const;

/** The privileges that a cell's settings allow. */
export interface Allowed {
  /** Implies all other privileges. */
  readonly allowPrivileged: boolean;
  readonly allowCapabilities?: readonly string[] | undefined;
  readonly allowSysctls?: readonly string[] | undefined;
  readonly allowUlimits?: readonly string[] | undefined;
  readonly allowOptions?: readonly string[] | undefined;
  /** Grants Docker's default privileges to workloads with `dockerDefaults`. */
  readonly allowDockerRights?: boolean | undefined;
  /** Whether the cell pins containers to their addresses. Reported by the cell, not configured. */
  readonly bindsAddresses?: boolean | undefined;
}

export interface ContainerRight {
  readonly setting: keyof typeof nouns;
  /** The entry that the setting must include. */
  readonly name: string;
  /** Whether Docker grants this by default, in which case most cells allow it without listing it. */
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

/** Returns the non-default privileges that an LRP or task requests, including its sidecars. */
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
    // Other drivers make the engine write to the host or connect from it to arbitrary addresses.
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

/** Describes a permission and its setting, such as `capability NET_ADMIN (cell.allowCapabilities)`. */
export const rightText = ({ setting, name }: ContainerRight): string =>
  `${nouns[setting]} ${name} (cell.${setting})`;

/** Describes the cell settings that would allow these privileges. */
export const howToAllow = (rights: readonly ContainerRight[]): string =>
  rights
    .map(({ setting, name }) =>
      setting === 'allowPrivileged' ? `set cell.${setting} to true` : `add ${name} to cell.${setting}`,
    )
    .join(' and ');
