/** A pause must end even if Docker crashes during it. This needs a host whose containerd outlives Docker. */
import { afterAll, expect, test } from 'vitest';
import { checkout } from '../../kit/install/install.ts';
import { rigOf, whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = await whyNoHosts();
const rig = rigOf({ name: `o${process.pid % 100_000}`, env: { RIG_SHARE: checkout } });
afterAll(() => (reason === undefined ? rig.run(['down']) : undefined));

const unpauseScript = `
  import { dockerRuntime } from '${checkout}/src/agent/docker/docker-runtime.ts';
  import { silentLog as log } from '${checkout}/src/base/log.ts';
  import { systemClock as clock } from '${checkout}/src/base/node/system-clock.ts';
  const runtime = dockerRuntime({ clock, log });
  await runtime.unpause(process.argv[1], { signal: new AbortController().signal });`;

const unpause = (id: string) =>
  rig.attempt(['exec', 'h1', process.execPath, '--input-type=module', '-e', unpauseScript, id]);
const countWrites = async (): Promise<number> => Number(await rig.must('h1', 'wc -l <data/log'));

test.skipIf(because(reason))('a paused container resumes while Docker is down', async () => {
  await rig.run(['up', '1']);
  const writer = "sh -c 'while sleep 0.1; do echo >>/data/log; done'";
  const run = `mkdir data; touch data/log; docker run -d -v /root/data:/data skep-test/busybox:1 ${writer}`;
  const id = (await rig.must('h1', run)).trim();
  await rig.must('h1', `docker pause ${id}`);
  await rig.run(['kill-docker', 'h1']);
  const writesBefore = await countWrites();

  // The call still fails, so that its caller retries until Docker confirms the state.
  expect((await unpause(id)).stderr).toContain('cannot connect to the container engine');
  await eventually(async () => expect(await countWrites()).toBeGreaterThan(writesBefore));

  await rig.run(['start-docker', 'h1']);
  expect(await unpause(id)).toMatchObject({ code: 0 });
  expect(await rig.must('h1', `docker inspect -f '{{.State.Status}}' ${id}`)).toBe('running\n');
  await rig.must('h1', `docker pause ${id} && docker unpause ${id}`);
});

test.skipIf(because(reason))('a paused container resumes while Docker hangs', async () => {
  const id = (await rig.must('h1', 'docker ps -q --no-trunc')).trim();
  await rig.must('h1', `docker pause ${id} && kill -STOP "$(cat /run/docker.pid)"`);
  const writesBefore = await countWrites();

  const call = unpause(id);
  await eventually(async () => expect(await countWrites()).toBeGreaterThan(writesBefore));
  await rig.must('h1', 'kill -CONT "$(cat /run/docker.pid)"');
  expect((await call).stderr).not.toContain('did not respond');

  await eventually(async () => expect(await unpause(id)).toMatchObject({ code: 0 }));
  await rig.must('h1', `docker pause ${id} && docker unpause ${id}`);
});
