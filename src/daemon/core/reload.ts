/** Determines which settings a running agent can apply on reload. */
import type { AgentConfig } from './agent-config.ts';

/** Permission and log retention settings. The cell reads these on each use. */
const reloadable = [
  'allowPrivileged',
  'allowDockerRights',
  'allowCapabilities',
  'allowSysctls',
  'allowUlimits',
  'allowOptions',
  'allowFolders',
  'allowReadOnlyFolders',
  'allowDockerSocket',
  'allowAdopting',
  'allowReboot',
  'devices',
  'logDays',
  'logDiskPercent',
] as const;
export type Reloadable = Pick<AgentConfig['cell'], (typeof reloadable)[number]>;

export const reloadableOf = ({ cell }: AgentConfig): Reloadable =>
  Object.fromEntries(reloadable.map((name) => [name, cell[name]])) as Reloadable;

export interface Reload {
  /** The settings in effect after the reload. */
  readonly config: AgentConfig;
  /** The names of the changed settings, such as `cell.allowFolders`. */
  readonly changed: string[];
  readonly needRestart: string[];
}

export function reloadOf(running: AgentConfig, read: AgentConfig): Reload {
  const config = { ...running, cell: { ...running.cell, ...reloadableOf(read) } };
  return { config, changed: differing(running, config), needRestart: differing(config, read) };
}

function differing(a: AgentConfig, b: AgentConfig): string[] {
  const [old, fresh] = [settingsOf(a), settingsOf(b)];
  return [...new Set([...old.keys(), ...fresh.keys()])].filter((name) => old.get(name) !== fresh.get(name));
}

/**
 * Omits the runtime server role, which the cluster decides for `server: auto`, and the token, which is only used to
 * join.
 */
function settingsOf({ cell, serverSetting, tokenFile: _token, ...rest }: AgentConfig): Map<string, string> {
  const all = [
    ...Object.entries({ ...rest, server: serverSetting }),
    ...Object.entries({
      ...cell,
      labels: Object.entries(cell.labels).sort(([a], [b]) => (a < b ? -1 : 1)),
    }).map(([name, value]) => [`cell.${name}`, value] as const),
  ];
  return new Map(all.map(([name, value]) => [name, JSON.stringify(value)]));
}
