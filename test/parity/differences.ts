/** All that a process in one of the cases sees differently under Skep. What Compose shows is in the record of the case. */

export interface Difference {
  /** `PROBE, NAME`. */
  readonly fact: string;
  /** What it is under Skep. */
  readonly skep: string;
  /** Words that `skep up` prints for the file. */
  readonly finding: string;
  /** Words of docs/reference/compose.md. */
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
    finding: 'Skep blocks traffic between services on undeclared ports',
    manual: '| Undeclared ports | Closed',
  },
  {
    fact: 'names, addresses of two instances',
    skep: '1',
    finding: 'note: services.pair.scale: Each service has one virtual IP',
    manual: '`db` has one address',
  },
  {
    fact: 'names, pings a service',
    skep: 'no',
    finding: 'does not respond to ping',
    manual: 'does not respond to ping',
  },
  {
    fact: 'names, a server sees the address of its client',
    skep: 'no',
    finding: "may hide the client's IP",
    manual: 'sees a host address',
  },
  {
    fact: 'network, a service that is not healthy yet',
    skep: 'fails',
    finding: 'routes only to healthy instances',
    manual: 'The instance receives connections only after that',
  },
  {
    fact: 'restarts, runs of unset-fails',
    skep: '2',
    finding: 'Skep restarts failed instances by default',
    manual: 'Without a policy, a failed instance is restarted',
  },
  {
    fact: 'restarts, runs of replicas-ends',
    skep: '2',
    finding: 'Skep restarts a service with "deploy" even after exit status 0',
    manual: 'status 0 restarts it too',
  },
  {
    fact: 'restarts, files after a restart',
    skep: 'new',
    finding: 'Skep creates a new container on every restart',
    manual: 'Every restart creates a new container',
  },
  {
    fact: 'variables, others',
    skep: 'CF_INSTANCE_ADDR|CF_INSTANCE_GUID|CF_INSTANCE_INDEX|CF_INSTANCE_INTERNAL_IP|CF_INSTANCE_IP|CF_INSTANCE_PORT|CF_INSTANCE_PORTS|HOME|HOSTNAME|INSTANCE_GUID|PATH',
    finding: 'also gets the environment variables INSTANCE_INDEX, INSTANCE_GUID and CF_INSTANCE_*',
    manual: '`CF_INSTANCE_*`',
  },
];
