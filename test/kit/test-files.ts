/** Splits the test files between `npm test`, `npm run test:slow` and the nightly job, and lists their prerequisites. */
import { globSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** `npm test` runs this file although its directory is slow. It needs only the basic packages. */
export const smokeTest = 'test/e2e/smoke.test.ts';

/** A name that ends with a slash is a directory. */
export const slowFiles: readonly string[] = [
  'test/attack/',
  'test/contract/',
  'test/e2e/',
  'test/sim/',
  'test/tui/',

  'src/agent/docker/command-processes',
  'src/rules/failover-properties',
  'src/rules/mirror-properties',
  'src/rules/mirror-fallback-properties',
  'src/server/failover/mirror/fallback',
  'src/cli/images/push',
  'src/cli/progress/in-force',
  'src/cli/logs/stored-logs',
  'src/cli/workloads/lrp-verbs',
  'src/cli/workloads/services',
  'src/cli/names/short-names',
  'src/cli/status/advice',
  'src/cli/tasks/tool-service',
  'src/cli/volumes/copies',
  'src/cli/volumes/volume',
  'src/scheduler/core/converge-properties',
  'src/scheduler/core/updates/rollout-properties',
  'src/server/applications/postgres-upgrades',
  'src/server/autoscale/autoscale',
  'src/server/backups/backups',
  'src/server/gitops/follow',
  'src/server/hosts/upkeep',
  'src/server/access/limits',
  'src/server/views/sockets',
  'src/tui/core/details/details.property',
  'test/golden/tui-applications',
  'test/golden/tui-details',
  'test/golden/tui-first-page',
  'test/golden/tui-host',
  'test/golden/tui-lists',
  'test/repo/bundle',
  'test/repo/durable',
  'test/repo/editor-schemas',
  'test/repo/examples',
  'test/repo/layers',
  'test/repo/links',
  'test/repo/openapi',
  'test/repo/reference',
  'test/repo/test-counts',
];

/** The slowest files. They run only in the nightly job or by name, which keeps CI within an hour. */
export const nightlyFiles: readonly string[] = [
  'test/contract/install/dist',
  'test/e2e/applications/container-files',
  'test/e2e/applications/continuity',
  'test/e2e/applications/parity',
  'test/e2e/applications/unmanaged',
  'test/e2e/every-cell',
  'test/e2e/install/host-restore',
  'test/e2e/install/install',
  'test/e2e/install/installer-faults',
  'test/e2e/install/release',
  'test/e2e/install/upgrade',
  'test/e2e/networking/services',
  'test/e2e/store/full-target',
  'test/e2e/volumes/app-restore',
  'test/e2e/volumes/postgres-upgrade',
  'test/e2e/volumes/postgres-upgrade-mirror',
];

export const isNightly = (path: string): boolean => nightlyFiles.some((name) => fits(name, path));

/** The first matching entry applies, and unlisted files need nothing. `all` means root, Docker and every program. */
export const fileNeeds: Readonly<Record<string, readonly string[] | 'all'>> = {
  'test/contract/alerts/': [],
  'test/contract/completion': ['zsh', 'fish'],
  'test/contract/install/install-engine': [],
  'test/contract/install/install-refusals': [],
  'test/contract/install/install-role': [],
  'test/contract/install/install-services': [],
  'test/contract/host-boot': ['root'],
  'test/contract/launcher': [],
  'test/contract/outgoing/': ['etcd', 'restic'],
  'test/contract/quorum/': ['etcd'],
  'test/contract/routes/acme': ['pebble', 'lego'],
  'test/contract/runtime-fake': [],
  'test/contract/log-sinks/': [],
  'test/contract/slowloris': [],
  'test/contract/store/full-disk': ['root', 'etcd'],
  'test/contract/store/': ['etcd'],
  'test/contract/': 'all',
  'test/e2e/': 'all',
};

export const fits = (name: string, path: string): boolean =>
  name.endsWith('/') ? path.startsWith(name) : path === `${name}.test.ts`;

export interface FileChoice {
  /** The files that belong to another test command. */
  readonly elsewhere: readonly string[];
  readonly skipped: readonly { readonly path: string; readonly lacking: string }[];
}

/** @param part `quick` or `slow`; anything else means every file */
export function chooseFiles(paths: readonly string[], part: string, lacks: readonly string[]): FileChoice {
  const partOf = (path: string): string => {
    if (isNightly(path)) return 'nightly';
    return path !== smokeTest && slowFiles.some((name) => fits(name, path)) ? 'slow' : 'quick';
  };
  const isElsewhere = (path: string): boolean => ['quick', 'slow'].includes(part) && part !== partOf(path);
  const skipped = paths.flatMap((path) => {
    const [, needs = []] = Object.entries(fileNeeds).find(([name]) => fits(name, path)) ?? [];
    const lacking = lacks.find((one) => needs === 'all' || needs.includes(one));
    return lacking === undefined || isElsewhere(path) ? [] : { path, lacking };
  });
  return { elsewhere: paths.filter(isElsewhere), skipped };
}

export const allTestFiles = (): string[] =>
  globSync('{src,test}/**/*.test.ts', { cwd: fileURLToPath(new URL('../..', import.meta.url)) }).sort();

/** The prerequisites that scripts/test.sh found missing: `root`, `Docker` or program names. */
export const lacksOfThisRun = (): string[] => process.env['SKEP_TEST_LACKS']?.match(/\S+/g) ?? [];

export const filesOfThisRun = (): FileChoice =>
  chooseFiles(allTestFiles(), process.env['SKEP_TEST_PART'] ?? '', lacksOfThisRun());
