/** Defines the test projects and their concurrency, for both `npm test` and `vitest run`. */
import { fileURLToPath } from 'node:url';
import { defaultExclude, defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { filesOfThisRun } from './test/kit/test-files.ts';
import { waitTimeoutMs } from './test/kit/wait.ts';

// Share a compile cache, since processes started by tests spend much of their time compiling.
process.env['NODE_COMPILE_CACHE'] ??= fileURLToPath(new URL('node_modules/.cache/compile', import.meta.url));

/** Longer than a wait, so that a wait that fails can report what it was waiting for. */
const limitMs = Math.max(180_000, waitTimeoutMs + 60_000);

const { elsewhere, skipped } = filesOfThisRun();
const exclude = [...defaultExclude, ...elsewhere, ...skipped.map(({ path }) => path)];

type Extra = { maxWorkers: number; groupOrder: number; isolate?: boolean; globalSetup?: string[] };

/** Defines a vitest project from its name, test files and overrides. */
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
 * Reuse one process for many files, which must leave no listeners, variables or timers behind. Reimporting the modules
 * for each file would take two thirds of the run.
 */
const shared = { isolate: false };

/** Files that take over half a minute, longest first. Starting one last would leave it running alone. */
const longest = [
  // Row 80 plays two long simulations in this file.
  'sim/schedules',
  'sim/seeds-odd',
  'sim/seeds-even',
  'attack/fuzz',
  'sim/sim',
  // This keeps Docker busy for a minute. The next files have their own engines, so it delays no other test.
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

/** Runs each group's longest files first, even without cached timings. The rest keep Vitest's order. */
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

/** CPU-bound tests, with one worker per CPU. */
const computing = { groupOrder: 0, maxWorkers: 2 };

/**
 * Tests that mostly wait for etcd, Docker and timers. They run separately from CPU-bound tests, and more than three
 * clusters on two slow CPUs would exceed Skep's own timeouts.
 */
const waiting = { groupOrder: 1, maxWorkers: 3 };

const ownedRun = 'test/kit/owned-run.ts';

/** Tests that start `skep` repeatedly, so it is built once beforehand. */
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
