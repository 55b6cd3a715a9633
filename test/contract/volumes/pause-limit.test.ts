/**
 * The pause limit with real containers, behind a proxy that makes Docker hang. Each case prints the longest gap that
 * the containers saw between their own writes.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { Pauses, PauseTooLong } from '../../../src/agent/volumes/pauses.ts';
import { untilAborted } from '../../../src/base/clock.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { type Containers, dockerContainers } from '../../kit/cells/docker.ts';
import { dockerSocket } from '../../kit/unix-proxy.ts';
import { eventually } from '../../kit/wait.ts';

const limitMs = 5_000;
const count = Number(process.env['PAUSE_CONTAINERS'] ?? 3);
const directory = mkdtempSync(join(tmpdir(), 'skep-pause-'));
const socketPath = join(directory, 'docker.sock');
const stop = new AbortController();
const { signal } = stop;

/** Requests that are held back, and responses to `docker pause`. */
const held = { requests: false, pauseResponses: false, waiting: [] as (() => void)[], abandoned: 0 };

const proxy = createServer((incoming, outgoing) => {
  const { method, url: path = '', headers } = incoming;
  const pass = (isHeld: boolean, send: () => void) => (isHeld ? held.waiting.push(send) : send());
  outgoing.on('close', () => (held.abandoned += Number(!outgoing.headersSent)));

  pass(held.requests, () => {
    const upstream = request({ socketPath: dockerSocket(), method, path, headers }, (response) =>
      pass(held.pauseResponses && path.includes('/pause'), () =>
        response.pipe(outgoing.writeHead(response.statusCode ?? 500, response.headers)),
      ),
    );
    incoming.pipe(upstream.on('error', () => outgoing.destroy()));
  });
});

const direct = dockerRuntime({ clock, log });
const runtime = dockerRuntime({
  dockerHost: `unix://${socketPath}`,
  clock,
  log,
  // Stands in for containerd, which test/e2e/volumes/engine-outage.test.ts covers.
  resumeDirectly: (id) => direct.unpause(id, { signal }).then(() => true),
});
const pauses = new Pauses({ runtime, folders: undefined, clock, log, signal });
const files = Array.from({ length: count }, (_, index) => join(directory, `${index}.log`));
const ids: string[] = [];
let containers: Containers;

const inspectAll = () =>
  Promise.all(ids.map(async (id) => (await direct.inspect(id, { signal })) ?? expect.unreachable()));
const untilPaused = (isPaused: boolean) =>
  eventually(async () =>
    expect((await inspectAll()).map((one) => one.isPaused === true)).toEqual(ids.map(() => isPaused)),
  );
const writesIn = (file: string): number[] =>
  readFileSync(file, 'utf8').split('\n').filter(Boolean).map(Number);

async function untilWriting(): Promise<void> {
  const before = files.map((file) => writesIn(file).length);
  await eventually(() =>
    expect(files.every((file, at) => writesIn(file).length > (before[at] ?? 0) + 1)).toBe(true),
  );
}

/** @param run returns the pause as Skep reports it */
async function measure(name: string, run: () => Promise<number>): Promise<void> {
  for (const file of files) writeFileSync(file, '');
  await untilWriting();
  const reportedMs = await run();
  await untilWriting();

  const gaps = files
    .map(writesIn)
    .flatMap((times) => times.map((time, at) => time - (times[at - 1] ?? time)));
  process.stdout.write(
    `${name}: ${count} containers stalled for ${Math.max(...gaps).toFixed(2)} s, reported as ${(reportedMs / 1_000).toFixed(2)} s, limit ${limitMs / 1_000} s\n`,
  );
}

beforeAll(async () => {
  await once(proxy.listen(socketPath), 'listening');
  containers = await dockerContainers(direct);
  const mounts = [{ kind: 'folder', source: directory, target: directory, isReadOnly: false }] as const;
  for (const file of files) {
    const script = `while sleep 0.05; do read now _ </proc/uptime; echo $now >>${file}; done`;
    ids.push(await containers.run(['sh', '-c', script], { mounts }));
  }
}, 300_000);

afterAll(async () => {
  stop.abort();
  proxy.close().closeAllConnections();
  await containers.removeAll();
  rmSync(directory, { recursive: true });
}, 300_000);

test('resumes the containers as soon as the work finishes', () =>
  measure(
    'no work',
    async () =>
      (await pauses.during(inspectAll, { limitMs: 300_000, signal }, () => untilPaused(true))).pausedMs,
  ));

test.each([
  ['the copy hangs', {}],
  ['Docker hangs during the pause', { requests: true }],
  ['Docker hangs before it confirms the pause', { requests: true, pauseResponses: true }],
])('containers resume at the limit if %s', (name, hang: Partial<typeof held>) =>
  measure(name, async () => {
    held.pauseResponses = hang.pauseResponses === true;
    const ended = pauses
      .during(inspectAll, { limitMs, signal }, untilAborted)
      .catch((error: unknown) => error);
    await untilPaused(true);
    Object.assign(held, hang);

    // They resume during the hang, before any call to Docker has timed out.
    await untilPaused(false);
    expect(held.abandoned).toBe(0);

    Object.assign(held, { requests: false, pauseResponses: false });
    for (const send of held.waiting.splice(0)) send();
    expect(await ended).toBeInstanceOf(PauseTooLong);
    await eventually(() => expect(ids.some((id) => pauses.isPausing(id))).toBe(false));
    return ((await ended) as PauseTooLong).pausedMs;
  }),
);
