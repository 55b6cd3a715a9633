/** Tests that the log collector stores a real engine's output under different log drivers and options. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hiderOf } from '../../src/agent/core/hide-secrets.ts';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { CellLogs } from '../../src/agent/logs/cell-logs.ts';
import type { ContainerSpec } from '../../src/agent/runtime.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { buildContainerSpec } from '../kit/cells/container-spec.ts';
import {
  docker,
  ensureTestImage,
  notOn,
  removeContainersOf,
  testImage,
  uniqueClusterId,
} from '../kit/cells/docker.ts';
import { allOf, textOf } from '../kit/logs/log-world.ts';
import { recordingLog } from '../kit/recording-log.ts';
import { because } from '../kit/skips.ts';

const clusterId = uniqueClusterId();
const directory = mkdtempSync(join(tmpdir(), 'skep-logs-'));
const { log } = recordingLog();
const runtime = dockerRuntime({ clock: systemClock, log });
const { signal } = new AbortController();
const hide = hiderOf([{ name: 'db', text: 'hunter2' }]);

beforeAll(ensureTestImage);
afterAll(async () => {
  await removeContainersOf(clusterId);
  rmSync(directory, { recursive: true });
});

/** Runs `work` with a new agent that has observed the container. */
async function withAgent<T>(id: string, work: (logs: CellLogs) => Promise<T>): Promise<T> {
  const stop = new AbortController();
  const logs = new CellLogs({
    directory,
    runtime,
    secrets: { hider: () => hide, storedLogHider: () => Promise.resolve(hide) },
    clock: systemClock,
    log,
    signal: stop.signal,
    settings: () => ({ logDays: 14, logDiskPercent: 5 }),
    applicationOf: () => undefined,
    onTrouble: () => undefined,
  });
  try {
    const container = await runtime.inspect(id, { signal });
    logs.observe(container ? [container] : []);
    return await work(logs);
  } finally {
    stop.abort();
    await logs.done;
  }
}

/** One agent collects `first`. A second agent finds the container exited after running `second`. */
async function stored(name: string, second: string, options: ContainerSpec['options']): Promise<string[]> {
  const identity = {
    clusterId,
    cellId: 'a',
    kind: 'lrp',
    guid: name,
    index: 0,
    instanceGuid: `${clusterId}-${name}`,
  } as const;
  const script = `echo first; until [ -e /go ]; do sleep 0.05; done; ${second}`;
  const spec = buildContainerSpec({
    identity,
    image: testImage,
    args: ['sh', '-c', script],
    options: { networkMode: 'none', ...options },
  });
  const id = await runtime.create(spec, { signal });
  await runtime.start(id, { signal });
  const textsOf = async (logs: CellLogs): Promise<string[]> =>
    (await allOf(logs.read(identity.instanceGuid, { signal }))).flatMap(({ entries }) => entries.map(textOf));
  await withAgent(id, (logs) => expect.poll(async () => (await textsOf(logs)).join()).toContain('first'));
  await docker('exec', '-d', id, 'touch', '/go');
  await docker('wait', id);
  return await withAgent(id, async (logs) => {
    await logs.beforeRemove(id);
    const isEnded = async () => (await logs.list()).find(({ guid }) => guid === name)?.isEnded;
    await expect.poll(isEnded).toBe(true);
    await runtime.remove(id, { signal });
    return await textsOf(logs);
  });
}

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, at) => `${from + at}`);
const jsonFile = (options: Record<string, string>) => ({ logging: { driver: 'json-file', options } });
const onDocker = test.skipIf(because(notOn('podman')));

test.each<readonly [string, ContainerSpec['options']]>([
  ['default', {}],
  ...(notOn('podman') ? [] : [['local', { logging: { driver: 'local', options: {} } }] as const]),
])(
  'the %s driver handles many lines, binary data, a secret split across chunks and no final newline',
  async (name, options) => {
    const long = `head -c 16380 /dev/zero | tr '\\0' x; printf hunter2`;
    expect(await stored(name, `seq 500; printf 'a\\377\\000b\\n'; ${long}`, options)).toEqual([
      'first',
      ...numbers(1, 500),
      'a\ufffd\u0000b',
      `${'x'.repeat(16_380)}[secret db]`,
    ]);
  },
);

onDocker('rotated files that the engine has compressed are read', async () => {
  const options = jsonFile({ 'max-size': '20k', 'max-file': '9', compress: 'true' });
  expect(await stored('packed', 'seq 1000', options)).toEqual(['first', ...numbers(1, 1_000)]);
});

onDocker('with max-file 1 a truncation is a gap', async () => {
  const texts = await stored('single', 'seq 1000', jsonFile({ 'max-size': '20k', 'max-file': '1' }));
  expect(texts).toEqual(['[gap rotated]', 'first', '[gap rotated]', ...numbers(1_004 - texts.length, 1_000)]);
});
