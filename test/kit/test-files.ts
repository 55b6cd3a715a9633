/** Which files of tests `npm test` runs, which `npm run test:slow` runs, and what each needs of the machine. */
import { globSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** Each topic keeps an end-to-end file outside this list. A name that ends with a slash is a directory. */
export const slowFiles: readonly string[] = [
  'test/attack/fuzz',
  'test/contract/images/old-images',
  'test/contract/install/dist',
  'test/contract/install/install-repairs',
  'test/contract/quorum/members',
  'test/contract/quorum/reconnect',
  'test/contract/routes/acme',
  'test/contract/routes/proxy-options',
  'test/contract/routes/proxy-ports',
  'test/contract/runtime-docker-streams',
  'test/contract/shutdown-docker',
  'test/contract/slowloris',
  'test/contract/store/bbs',
  'test/contract/store/new-hosts',
  'test/contract/store/restore',
  'test/contract/store/stale-reads',
  'test/contract/store/supervisor',
  'test/contract/volumes/cluster-target',
  'test/contract/volumes/disk-copy',
  'test/contract/volumes/read-backup',
  'test/contract/volumes/volume-backups',
  'test/contract/volumes/volume-copies',
  'test/e2e/applications/awaited-ports',
  'test/e2e/applications/compose-files',
  'test/e2e/applications/continuity',
  'test/e2e/applications/parity',
  'test/e2e/applications/unmanaged',
  'test/e2e/auth/absence',
  'test/e2e/bad-input',
  'test/e2e/cluster',
  'test/e2e/console/console',
  'test/e2e/drain',
  'test/e2e/every-cell',
  'test/e2e/host-upkeep',
  'test/e2e/images/image-copies',
  'test/e2e/images/registries',
  'test/e2e/install/host-restore',
  'test/e2e/install/install',
  'test/e2e/install/installer-faults',
  'test/e2e/install/npm-package',
  'test/e2e/install/release',
  'test/e2e/install/upgrade',
  'test/e2e/live-metrics',
  'test/e2e/logs',
  'test/e2e/mesh/',
  'test/e2e/plan',
  'test/e2e/quorum/host-rm',
  'test/e2e/quorum/last-server',
  'test/e2e/quorum/restore-rotation',
  'test/e2e/quorum/servers',
  'test/e2e/quorum/tls-servers',
  'test/e2e/quorum/topologies',
  'test/e2e/routes/routes',
  'test/e2e/secrets/secret-leaks',
  'test/e2e/services/ipv6',
  'test/e2e/services/services',
  'test/e2e/services/steps',
  'test/e2e/shortage',
  'test/e2e/store/backup',
  'test/e2e/store/cluster-backup',
  'test/e2e/store/late-disk',
  'test/e2e/store/restored-migration',
  'test/e2e/tasks',
  'test/e2e/tui-jobs',
  'test/e2e/volumes/engine-outage',
  'test/e2e/volumes/failover',
  'test/e2e/volumes/mirror',
  'test/contract/mirror',
  'test/e2e/volumes/small-restores',
  'test/e2e/volumes/volume-backups',
  'test/e2e/volumes/volume-copies',
  'test/e2e/volumes/volume-homes',
  'test/e2e/volumes/volume-mounts',
  'test/sim/data/failover',
  'test/sim/data/failover-features',
  'test/sim/data/standby-hosts',
  'test/sim/data/writes',
  'test/sim/seeds-odd',
  'test/sim/sim',
  'test/tui/app-cycles',
  'test/tui/app-random',
  'test/tui/terminal-pty',
];

/** The first row that fits counts, and a file without one needs nothing. `all`: root, Docker and every program. */
export const fileNeeds: Readonly<Record<string, readonly string[] | 'all'>> = {
  'test/contract/alerts/': [],
  'test/contract/completion': ['zsh', 'fish'],
  'test/contract/install/install-engine': [],
  'test/contract/install/install-refusals': [],
  'test/contract/install/install-role': [],
  'test/contract/install/install-services': [],
  'test/contract/launcher': [],
  'test/contract/outgoing/': ['etcd', 'restic'],
  'test/contract/quorum/': ['etcd'],
  'test/contract/routes/acme': ['pebble', 'lego'],
  'test/contract/runtime-fake': [],
  'test/contract/sinks/': [],
  'test/contract/slowloris': [],
  'test/contract/store/full-disk': ['root', 'etcd'],
  'test/contract/store/': ['etcd'],
  'test/contract/': 'all',
  'test/e2e/': 'all',
};

export const fits = (name: string, path: string): boolean =>
  name.endsWith('/') ? path.startsWith(name) : path === `${name}.test.ts`;

export interface FileChoice {
  /** The other command runs them. */
  readonly elsewhere: readonly string[];
  readonly skipped: readonly { readonly path: string; readonly lacking: string }[];
}

/** @param part `quick` or `slow`; anything else means both */
export function chooseFiles(paths: readonly string[], part: string, lacks: readonly string[]): FileChoice {
  const isElsewhere = (path: string): boolean =>
    part === (slowFiles.some((name) => fits(name, path)) ? 'quick' : 'slow');
  const skipped = paths.flatMap((path) => {
    const [, needs = []] = Object.entries(fileNeeds).find(([name]) => fits(name, path)) ?? [];
    const lacking = lacks.find((one) => needs === 'all' || needs.includes(one));
    return lacking === undefined || isElsewhere(path) ? [] : { path, lacking };
  });
  return { elsewhere: paths.filter(isElsewhere), skipped };
}

export const allTestFiles = (): string[] =>
  globSync('{src,test}/**/*.test.ts', { cwd: fileURLToPath(new URL('../..', import.meta.url)) }).sort();

/** What scripts/test.sh has missed: `root`, `Docker`, and names of programs. */
export const lacksOfThisRun = (): string[] => process.env['SKEP_TEST_LACKS']?.match(/\S+/g) ?? [];

export const filesOfThisRun = (): FileChoice =>
  chooseFiles(allTestFiles(), process.env['SKEP_TEST_PART'] ?? '', lacksOfThisRun());
