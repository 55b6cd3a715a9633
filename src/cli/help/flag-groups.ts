/** Help headings for commands with many flags. Ungrouped flags appear under "Options". */
import { type Command, type Option } from '../parsing/command.ts';

type Groups = Readonly<Record<string, string>>;

const containers: Groups = {
  Environment: 'env env-file secret file label',
  'Command and image': 'user workdir entrypoint download setup sidecar pull',
  'Ports, names and routes':
    'port allow-from expose service alias name-instances may-reach egress route route-port host-port network hostname add-host',
  Volumes: 'volume volume-each shared-mount standby tmpfs',
  'Health checks and shutdown': 'check ready start-timeout stop-grace stop-signal',
  Limits: 'memory disk cpus cpu-weight pids shm-size ulimit log-lines log-bytes',
  'Privileges and devices': 'privileged cap-add cap-drop read-only init tty sysctl gpu device',
  Placement:
    'os arch tag constraint runtime volume-driver same-cell-as not-with sticky spread-by max-per-cell priority',
  Autoscaling: 'autoscale requests cpu-percent down-after sleep-after',
  'Image updates': 'watch-image watch-image-every auto-update rehearse-image',
};

const logs: Groups = {
  Searching: 'grep ignore-case invert-match after-context before-context around',
  Output: 'prefix timestamps utc raw',
};

const routes: Groups = {
  'Access control':
    'user password password-stdin htpasswd forward-auth forward-auth-header trusted-proxy allow-from rate-limit',
  'Requests and responses': 'strip-path rewrite timeout max-body request-header response-header',
};

const up: Groups = {
  'Previewing and testing': 'check plan rehearse keep pause-limit',
  'Existing containers and data':
    'refill take-over from with alone adopt empty delete-data snapshot upgrade-postgres',
};

const volumeBackups: Groups = {
  'Backup target': 'to password-stdin ssh-key host-key',
  'Schedule and retention': 'schedule time-zone keep',
  'Hooks and pausing': 'before after in pause-limit',
};

/** Keyed by a flag unique to each family of commands. */
const families = {
  '--memory': containers,
  '--grep': logs,
  '--strip-path': routes,
  '--refill': up,
  '--after': volumeBackups,
};

export const flagGroups = ({ options }: Command): Groups =>
  Object.entries(families).find(([flag]) => options.some(({ long }) => long === flag))?.[1] ?? {};

export function headingOf(option: Option, groups: Groups): string {
  const name = option.name().replace(/^no-|-rm$/g, '');
  const [heading = 'Options'] =
    Object.entries(groups).find(([, names]) => names.split(' ').includes(name)) ?? [];
  return option.helpGroupHeading ?? `${heading}:`;
}
