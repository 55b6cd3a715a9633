/**
 * Shared fixture for CLI tests: one API server per file, with an in-memory store that is cleared before each test.
 * `skep` runs against it in process.
 */
import { afterAll, beforeAll, beforeEach } from 'vitest';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { encode } from '../../../src/store/core/codec.ts';
import { actualKey, root } from '../../../src/store/core/keys.ts';
import { type ApiServer, startApiServer } from '../api-server.ts';
import { buildActual, buildDesired, type ClusterRecords, clusterRecords } from '../builders.ts';
import { type CliOptions, type CliRun, runCli } from './cli-run.ts';

export interface CliResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface CliFixture {
  /** The test file's server. Available only while its tests run. */
  readonly api: ApiServer;
  start(args: readonly string[], options?: CliOptions): CliRun;
  /** Runs a command to completion. */
  skep(args: readonly string[], options?: CliOptions): Promise<CliResult>;
  seed(records: ClusterRecords): Promise<void>;
  /** An LRP whose instances all run on cell `c-1`. */
  seedLrp(guid: string, instances: number): Promise<void>;
}

/** Call once at the top of a test file. Registers its own setup and teardown. */
export function cliFixture(more?: Parameters<typeof startApiServer>[0]): CliFixture {
  let server: ApiServer | undefined;
  const api = (): ApiServer => {
    if (server === undefined) throw new Error('the API runs only while tests do');
    return server;
  };
  beforeAll(async () => {
    server = await startApiServer(more);
  });
  afterAll(() => server?.close());
  beforeEach(async () => {
    const { bbs, replica, signal, opened } = api();
    await bbs.deleteRange(root, `${root}~`, { signal });
    await replica.waitFor(bbs.store.revision, 5_000, signal);
    opened.length = 0;
    const platform = { os: 'linux', arch: 'x64' };
    api().heldImage = { id: 'local', isFromRegistry: false, entrypoint: [], volumes: [], platform };
  });

  const seed = (records: ClusterRecords): Promise<void> =>
    api().seed({ puts: clusterRecords({ domains: [], ...records }).map(([key, value]) => ({ key, value })) });
  const start: CliFixture['start'] = (args, options = {}) =>
    runCli(args, { server: api().socketPath, ...options });
  return {
    get api() {
      return api();
    },
    start,
    skep: async (args, options) => {
      const run = start(args, options);
      const code = await run.code;
      return { code, out: run.out.text, err: run.err.text };
    },
    seed,
    seedLrp: (guid, instances) =>
      seed({
        desired: [buildDesired({ guid, instances })],
        actual: Array.from({ length: instances }, (_, index) => buildRunning(guid, index)),
      }),
  };
}

const netInfo = {
  address: '10.0.0.1',
  instanceAddress: '172.17.0.2',
  ports: [{ containerPort: 80, hostPort: 61001 }],
};

function buildRunning(guid: string, index: number, change: object = {}) {
  return buildActual({ guid, index, state: 'RUNNING', cellId: 'c-1', routable: true, netInfo, ...change });
}

/** Returns a write that creates or updates a running instance. */
export function runningPut(guid: string, index: number, change: object = {}) {
  const key = actualKey(guid as ProcessGuid, index);
  return { key, value: encode('actual', buildRunning(guid, index, change)) };
}
