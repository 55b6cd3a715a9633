/**
 * What the tests are and what runs beside what, for `npm test` and for a plain `vitest run`.
 */
import { fileURLToPath } from 'node:url';
import { defaultExclude, defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { filesOfThisRun } from './test/kit/test-files.ts';
import { waitTimeoutMs } from './test/kit/wait.ts';

// Much of the work of a process that a test starts is compiling: Node does it once for all of them.
process.env['NODE_COMPILE_CACHE'] ??= fileURLToPath(new URL('node_modules/.cache/compile', import.meta.url));

/** Longer than a wait, so that a wait that fails can report what it was waiting for. */
const limitMs = Math.max(180_000, waitTimeoutMs + 60_000);

const { elsewhere, skipped } = filesOfThisRun();
const exclude = [...defaultExclude, ...elsewhere, ...skipped.map(({ path }) => path)];

type Extra = { maxWorkers: number; groupOrder: number; isolate?: boolean; globalSetup?: string[] };

/** One vitest project: a name, where its tests live, and what differs from the rest. */
function project(name: string, include: string[], { groupOrder, ...rest }: Extra) {
  return {
    test: {
      name,
      include,
      exclude,
      environment: 'node' as const,
      setupFiles: ['test/kit/seed.ts'],
      testTimeout: limitMs,
      hookTimeout: limitMs,
      expect: { poll: { timeout: waitTimeoutMs } },
      // Node runs the sources itself, as in `bin/skep`. Through Vite they take a fifth more CPU time.
      experimental: { viteModuleRunner: false, nodeLoader: false },
      sequence: { groupOrder },
      ...rest,
    },
  };
}

/**
 * One process runs many files, one after the other: they leave no listener, variable or timer behind, and importing
 * the same modules for each anew would take two thirds of the time.
 */
const shared = { isolate: false };

/** What takes half a minute and more, longest first: begun last, one of them would run on alone. */
const longest = [
  // Row 80 plays two long simulations in this file.
  'sim/schedules',
  'sim/seeds-odd',
  'sim/seeds-even',
  'attack/fuzz',
  'sim/sim',
  // It keeps Docker busy for a minute. The next files have engines of their own, so no test waits behind it.
  'e2e/tasks',
  'e2e/volumes/mirror',
  'e2e/volumes/failover',
  'e2e/install/release',
  'e2e/shared-cluster',
  'e2e/applications/parity',
  'e2e/install/upgrade',
  'e2e/install/install',
  'e2e/bad-input',
  'e2e/cluster',
  'e2e/images/image-copies',
  'e2e/routes/routes',
  'e2e/autoscale',
  'tui/app-random',
  'e2e/images/registries',
  'e2e/store/backup',
  'e2e/networking/services',
  'e2e/install/installer-faults',
  'e2e/quorum/tls-servers',
  'e2e/every-cell',
  'tui/terminal-pty',
  'e2e/store/restore',
  'e2e/secrets/secret-leaks',
  'e2e/shortage',
  'e2e/auth/tls',
  'e2e/tui',
  'contract/store/restore',
  'e2e/images/images',
  'contract/store/supervisor',
  'e2e/logs',
  'e2e/console/console',
  'e2e/quorum/topologies',
  'e2e/containers',
  'e2e/drain',
  'contract/store/bbs',
  'contract/runtime-docker-streams',
  'e2e/networking/ipv6',
  'e2e/updates/update',
  'contract/slowloris',
  'contract/routes/acme',
  'e2e/volumes/volume-backups',
  'e2e/applications/applications',
  'e2e/volumes/volume-copies',
  'e2e/quorum/servers',
].map((name) => `test/${name}.test.ts`);

/** Vitest's own order, but the long files of a group first, also on a machine that never timed them. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ project: { config }, moduleId }: TestSpecification): number => {
      const found = longest.findIndex((name) => moduleId.endsWith(name));
      return config.sequence.groupOrder * 1_000 + (found < 0 ? longest.length : found);
    };
    // Stable, so what has the same rank stays in that order.
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other));
  }
}

/** What computes: no more at once than there are CPUs. */
const computing = { groupOrder: 0, maxWorkers: 2 };

/**
 * What mostly waits, for etcd, Docker and timers: not beside what computes, which would make it late. Three clusters
 * already fill two slow CPUs. With more, the deadlines of the product pass.
 */
const waiting = { groupOrder: 1, maxWorkers: 3 };

const ownedRun = 'test/kit/owned-run.ts';

/** What starts `skep`, time and again: it is built first. */
const starting = { ...waiting, globalSetup: [ownedRun, 'test/kit/built-program.ts'] };

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    globalSetup: ownedRun,
    projects: [
      project('unit', ['src/**/*.test.ts', 'test/kit/**/*.test.ts', 'test/reliability/**/*.test.ts'], {
        ...computing,
        ...shared,
      }),
      project('repo', ['test/repo/**/*.test.ts'], { ...computing, ...shared }),
      project('golden', ['test/golden/**/*.test.ts'], { ...computing, ...shared }),
      project('sim', ['test/sim/**/*.test.ts'], computing),
      project('attack', ['test/attack/**/*.test.ts'], computing),
      project('tui', ['test/tui/**/*.test.ts'], starting),
      project('contract', ['test/contract/**/*.test.ts'], waiting),
      project('e2e', ['test/e2e/**/*.test.ts'], starting),
    ],
  },
});
