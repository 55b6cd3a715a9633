/** Every deliberate difference from Compose in the cases. Compose's own results are in each case's recording. */

export interface Difference {
  /** The fact's key, as `PROBE, NAME`. */
  readonly fact: string;
  /** The value under Skep. */
  readonly skep: string;
  /** The text that Skep prints when the difference matters. Omitted if it cannot lose or leak data, or go unnoticed. */
  readonly finding?: string;
  /** A quote from docs/reference/compose.md. */
  readonly manual: string;
}

export const differences: readonly Difference[] = [
  {
    fact: 'files, writes /m/app.db',
    skep: 'no',
    finding:
      'warning: services.files.volumes[4]: app.db is uploaded with the application and mounted read-only',
    manual: 'The mount is read-only, so a file without `:ro` produces a warning',
  },
  {
    fact: 'names, a port that nobody declares',
    skep: 'fails',
    manual: '| Undeclared ports | Closed',
  },
  {
    fact: 'names, addresses of two instances',
    skep: '1',
    finding: 'note: services.pair.scale: The instances of pair share one virtual IP',
    manual: '`db` has one address',
  },
  {
    fact: 'names, pings a service',
    skep: 'no',
    manual: 'does not respond to ping',
  },
  {
    fact: 'names, a server sees the address of its client',
    skep: 'no',
    manual: 'sees a host address',
  },
  {
    fact: 'network, a service that is not healthy yet',
    skep: 'fails',
    manual: 'The instance receives connections only after that',
  },
  {
    fact: 'variables, others',
    skep: 'CF_INSTANCE_ADDR|CF_INSTANCE_GUID|CF_INSTANCE_INDEX|CF_INSTANCE_INTERNAL_IP|CF_INSTANCE_IP|CF_INSTANCE_PORT|CF_INSTANCE_PORTS|HOME|HOSTNAME|INSTANCE_GUID|PATH',
    manual: '`CF_INSTANCE_*`',
  },
  {
    fact: 'up_first_name, store instances',
    skep: '0',
    finding: 'store is treated as the name of a new application',
    manual: 'as a new application',
  },
  {
    fact: 'up_encrypted_env_file, up',
    skep: 'fails',
    finding: 'The file is encrypted with SOPS',
    manual: 'encrypted with SOPS',
  },
  {
    fact: 'up_second_writer, up',
    skep: 'fails',
    finding: 'x-skep: {sharedMounts: [/data]}',
    manual: 'A second instance that writes to the same volume or host directory is refused',
  },
  {
    fact: 'up_password_in_command, passwords in config',
    skep: '0',
    manual: 'with placeholders instead of passwords',
  },
  {
    fact: 'up_detached, up',
    skep: 'succeeds',
    finding: '-d does not wait for the services to start',
    manual: 'Returns once the deployment is accepted',
  },
  {
    fact: 'run_current_file, without build',
    skep: 'one',
    finding: 'which differs from this project',
    manual: 'Uses the deployed configuration',
  },
  {
    fact: 'run_own_anonymous_volume, without build',
    skep: '',
    finding: 'the task shares the anonymous volume at /app',
    manual: 'shares its anonymous volumes',
  },
  {
    fact: 'run_starts_stopped_dependency, without build',
    skep: '0',
    finding: 'depends on services that are stopped',
    manual: 'starts no dependencies',
  },
  {
    fact: 'stop_other_file, web by default',
    skep: '0',
    finding: 'add --only-enabled',
    manual: 'Cover the whole application',
  },
  {
    fact: 'profiles_down, debug instances',
    skep: '0',
    finding: 'add --only-enabled',
    manual: 'Cover the whole application',
  },
  {
    fact: 'down_keeps_volumes, anonymous',
    skep: 'f',
    finding: 'reuses its anonymous volume at /scratch',
    manual: 'Keeps anonymous volumes',
  },
  {
    fact: 'ps_quiet, output',
    skep: 'table',
    finding: 'use -o name',
    manual: 'only hides progress messages',
  },
  {
    fact: 'logs_after_restart, lines',
    skep: 'line-start',
    finding: 'add --history',
    manual: 'Shows only the current containers',
  },
  {
    fact: 'logs_after_stop, lines',
    skep: '',
    finding: 'add --history',
    manual: 'Shows only the current containers',
  },
  {
    fact: 'cp_to_replicas, by default',
    skep: 'text',
    finding: 'add --all',
    manual: 'Copies to one instance',
  },
];
