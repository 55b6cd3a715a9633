/** Tests steps in real containers that are restarted, signalled or damaged. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import type { Step } from '../../../src/model/step-tree.ts';
import { docker, testImage } from '../../kit/cells/docker.ts';
import { longTest } from '../../kit/long-run.ts';
import { type DockerCell, dockerCell } from '../../kit/steps/docker-cell.ts';
import { parallel, serial, sh } from '../../kit/steps/steps.ts';
import { until } from '../../kit/wait.ts';

let cell: DockerCell;
beforeAll(async () => void (cell = await dockerCell()));
afterAll(() => cell.close());

const command = (...args: string[]) => ({ action: { kind: 'run' as const, args } });
const forever = 'while :; do sleep 0.1; done';

function startLrp(guid: string, input: Partial<DesiredLrpInput>) {
  cell.servers.desire({ guid, image: testImage, ...input });
  cell.servers.claim(guid);
  return () => cell.servers.actual(guid);
}

// Docker lists a new container before it has a log.
const says = (guid: string, line: string) =>
  until(async () => (await cell.outputOf(guid).catch((): string[] => [])).includes(line));

const restarted = 'its container was restarted, so the remaining steps cannot run';

test('a container restarted while the agent is down does not rerun its steps', async () => {
  cell.servers.task({
    guid: 'again',
    image: testImage,
    main: serial(sh(`echo once; ${forever}`), sh('echo no')),
  });
  await says('again', 'once');
  await cell.stopAgent();
  await docker('restart', '-t', '0', ...(await cell.containers('skep.guid=again')));
  cell.startAgent();
  const task = await cell.ended('again');
  expect([task.failureReason, task.output.filter((line) => !line.startsWith('!'))]).toEqual([
    restarted,
    ['once'],
  ]);
});

longTest('a container restarted after setup exits instead of waiting for steps', async () => {
  const work = { ...command('sh', '-c', `echo up; ${forever}`), setup: sh('true') };
  const lrp = startLrp('restarts', work);
  cell.servers.task({ guid: 'restarts-too', image: testImage, ...work });
  for (const guid of ['restarts', 'restarts-too']) {
    await says(guid, 'up');
    // The agent may remove the container between its stop and its start.
    await docker('restart', '-t', '0', ...(await cell.containers(`skep.guid=${guid}`))).catch(
      () => undefined,
    );
  }
  await until(() => lrp().crashCount === 1);
  expect(await cell.ended('restarts-too')).toMatchObject({ failed: true, output: ['up'] });
});

longTest('a reload signal reaches only the main command, not setup steps', async () => {
  const waits = (name: string) => `echo ${name}; until [ -e /tmp/${name} ]; do sleep 0.1; done`;
  cell.servers.task({
    guid: 'reloads',
    image: testImage,
    ...command('sh', '-c', `trap 'echo reloaded; touch /tmp/worker; exit 0' HUP; echo up; ${forever}`),
    setup: sh(waits('set-up')),
    main: parallel({ kind: 'run' }, sh(waits('worker'))),
  });
  await says('reloads', '! set-up');
  const [id = ''] = await cell.containers('skep.guid=reloads');
  await docker('kill', '-s', 'HUP', id);
  await docker('exec', id, 'touch', '/tmp/set-up');
  await Promise.all([says('reloads', 'up'), says('reloads', 'worker')]);
  await docker('kill', '-s', 'HUP', id);
  const task = await cell.ended('reloads');
  expect([task.failureReason, task.output.at(-1)]).toEqual([undefined, 'reloaded']);
});

longTest("a step that deletes Skep's own files fails its task", async () => {
  const task = await cell.task('tidy', { main: serial(sh('rm -rf /.skep/run/*'), sh('echo no')) });
  expect(task.failureReason).toMatch(/^step 1 \(run rm\): .*exit status is unknown/);
});

longTest(
  'a failure reason is not duplicated, and does not attribute the last output to one of several parallel steps',
  async () => {
    const lineOf = async (guid: string, main: Step) => (await cell.task(guid, { main })).crashCause?.line;
    const prefixed = { kind: 'emitProgress', failureMessagePrefix: 'Oops', action: sh('exit 3') } as const;
    expect(await lineOf('prefixed', prefixed)).toBe('step (run exit): Exited with status 3');
    expect(await lineOf('beside-it', parallel(sh('echo mine'), sh('exit 3')))).toBe(
      'step 2 (run exit): Exited with status 3; last output: mine',
    );
  },
);

longTest(
  'a running step and its output survive an agent restart, and the new agent gets its exit status',
  async () => {
    const waits = 'echo begun; until [ -e /tmp/go ]; do sleep 0.1; done; echo alone; exit 7';
    cell.servers.task({
      guid: 'alone',
      image: testImage,
      main: serial(sh('echo once'), sh(waits), sh('echo no')),
    });
    await says('alone', 'begun');
    await cell.stopAgent();
    await docker('exec', ...(await cell.containers('skep.guid=alone')), 'touch', '/tmp/go');
    await says('alone', 'alone');
    cell.startAgent();
    expect(await cell.ended('alone')).toMatchObject({
      exitCode: 7,
      failureReason: 'step 2 (run sh): Exited with status 7',
      crashCause: { code: 'step-failed' },
      output: ['once', 'begun', 'alone'],
    });
  },
);

longTest('the stop signal reaches every step, and no further step begins', async () => {
  const polite = (name: string, user: string) =>
    sh(`trap 'sleep 0.5; echo ${name} ends; exit 0' QUIT; echo ${name}; ${forever}`, { user });
  const main = serial(parallel(polite('a', 'app'), polite('b', 'root')), sh('echo no'));
  cell.servers.task({
    guid: 'stopped',
    image: testImage,
    stopSignal: 'SIGQUIT',
    action: { kind: 'run', user: 'app' },
    main,
  });
  await Promise.all([says('stopped', 'a'), says('stopped', 'b')]);
  await docker('stop', '-t', '60', ...(await cell.containers('skep.guid=stopped')));
  const task = await cell.ended('stopped');
  expect(task).toMatchObject({ failed: true, exitCode: 143 });
  expect(task.output.filter((line) => !line.startsWith('!')).toSorted()).toEqual([
    'a',
    'a ends',
    'b',
    'b ends',
  ]);
});
