/** Which settings a running agent takes when it reads its file again. */
import type { AgentConfig } from './agent-config.ts';

/** What containers may do, and how long their logs stay. A cell reads these each time that it needs them. */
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
  /** The settings that are in force afterwards. */
  readonly config: AgentConfig;
  /** Names such as `cell.allowFolders`. */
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

/** The cluster decides whether `server: auto` is a server now. The token counts only until the host has joined. */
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
