/** Tests step trees in real containers. Those that need the test server use the host network. */

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CellNetwork } from '../../../src/agent/cell-network.ts';
import type { CellParts } from '../../../src/agent/cell-parts.ts';
import { findBusybox } from '../../../src/agent/host/step-host.ts';
import { runWithStandIn } from '../../../src/agent/steps/stand-in.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import type { Step } from '../../../src/model/step-tree.ts';
import { desireTask, taskSpecSchema } from '../../../src/model/task.ts';
import { crashText } from '../../../src/wording/workloads/crash-text.ts';
import { docker, testImage } from '../../kit/cells/docker.ts';
import { longTest } from '../../kit/long-run.ts';
import { recordingLog } from '../../kit/recording-log.ts';
import { type Entry, tarOf, tgzOf, zipOf } from '../../kit/steps/archives.ts';
import { type DockerCell, dockerCell } from '../../kit/steps/docker-cell.ts';
import { type FileServer, fileServer, sumOf } from '../../kit/steps/file-server.ts';
import { codependent, parallel, serial, sh, timeout, tried } from '../../kit/steps/steps.ts';
import { until } from '../../kit/wait.ts';

let cell: DockerCell;
let files: FileServer;
beforeAll(async () => {
  [cell, files] = await Promise.all([dockerCell(), fileServer()]);
});
afterAll(async () => {
  files.close();
  await cell.close();
});

const onHost = { networkMode: 'host' } as const;
const command = (...args: string[]) => ({ action: { kind: 'run' as const, args } });
const hello = { name: 'bin/hello', mode: 0o755, content: '#!/bin/sh\necho "hello from $(id -un)"\n' };
const forever = 'while :; do sleep 0.1; done';

function startLrp(guid: string, input: Partial<DesiredLrpInput>) {
  cell.servers.desire({ guid, image: testImage, ...input });
  cell.servers.claim(guid);
  return () => cell.servers.actual(guid);
}

// Docker lists a new container before it has a log.
const says = (guid: string, line: string) =>
  until(async () => (await cell.outputOf(guid).catch((): string[] => [])).includes(line));

test('[diego 33, 36] a task downloads a program, runs it as its user, and uploads what it wrote', async () => {
  const archive = await tgzOf([hello]);
  const from = files.serve('/app.tgz', archive);
  const to = files.serve('/result', (response) => response.end());
  const task = await cell.task('droplet', {
    ...onHost,
    action: { kind: 'run', args: ['sh', '-c', 'bin/hello >out'], user: 'app', dir: '/srv/app' },
    setup: { kind: 'download', from, to: '/srv/app', checksum: sumOf(archive), artifact: 'droplet' },
    main: serial({ kind: 'run' }, { kind: 'upload', from: '/srv/app/out', to }, sh('echo next')),
  });
  expect([task.failureReason, task.exitCode]).toEqual([undefined, 0]);
  expect(task.output.toSorted()).toEqual(['! Downloaded droplet (1K)', '! Downloading droplet...', 'next']);
  expect(files.requestsOf('/result')).toMatchObject([{ method: 'POST', body: 'hello from app\n' }]);
});

test('[diego 178] runs the command as PID 1 after setup', async () => {
  const line = `trap 'echo bye; exit 0' TERM; echo "main $$"; ${forever}`;
  const lrp = startLrp('plain', {
    ...command('sh', '-c', line),
    env: [{ name: 'discovery.type', value: 'single node' }],
    setup: sh('echo set-up; until [ -e /tmp/go ]; do sleep 0.1; done'),
  });
  await says('plain', 'set-up');
  expect(lrp().state).toBe('CLAIMED');
  const [id = ''] = await cell.containers('skep.guid=plain');
  await docker('exec', id, 'touch', '/tmp/go');
  await until(() => lrp().state === 'RUNNING');
  await says('plain', 'main 1');
  expect(await docker('exec', id, 'cat', '/proc/1/environ')).toMatch(/discovery\.type=single node/);
  expect(await docker('exec', id, 'cat', '/proc/1/environ')).not.toMatch(/skep_/);
  expect(await docker('exec', id, 'ps')).not.toMatch(/\.skep| Z /);
  await cell.stopAgent();
  await docker('stop', id);
  expect(await cell.outputOf('plain')).toEqual(['set-up', 'main 1', 'bye']);
  cell.servers.remove('plain');
  cell.startAgent();
});

test("a redirect cannot reach the host's loopback", async () => {
  const target = files.serve('/of-the-host', await tarOf([hello]));
  const answer = `HTTP/1.0 302 Found\\r\\nLocation: ${target}?token=s3cret\\r\\n\\r\\n`;
  const task = await cell.task('redirected', {
    networkMode: 'none',
    main: codependent(sh(`printf '${answer}' >/tmp/a; exec nc -ll -p 8080 -e sh -c 'cat /tmp/a; sleep 1'`), {
      kind: 'download',
      from: 'http://localhost:8080/?token=s3cret',
      to: '/app',
    }),
  });
  const reason = `step 2 (download to /app): Downloading failed: the container cannot connect to ${files.host}: connection refused`;
  expect(task).toMatchObject({ failed: true, failureReason: reason, output: [`! ${reason}`] });
  expect(task.crashCause?.line).toMatch(/^the container cannot .*; in step 2 \(download to \/app\)$/);
  expect(files.requestsOf('/of-the-host')).toEqual([]);
});

longTest('an image with one static program and no shell gets downloads and runs steps', async () => {
  const image = `skep-test/bare:${cell.cellId}`;
  const content = execFileSync('cat', [findBusybox() ?? ''], { maxBuffer: 2 ** 26 });
  const input = await tarOf([{ name: 'cat', mode: 0o755, content }]);
  execFileSync('docker', ['import', '-c', 'ENTRYPOINT ["/cat"]', '-c', 'USER 1234', '-', image], { input });
  try {
    const long = `${'ü'.repeat(70)}/${'x'.repeat(120)}`;
    const entries = [
      { name: long, content: 'unpacked\n' },
      { name: 'link', type: 'symlink', linkname: long },
    ] as const;
    const from = files.serve('/bare.zip', await zipOf(entries));
    const setup = serial(
      { kind: 'download', from, to: '/data' },
      { kind: 'run', path: '/cat', args: ['/data/link'] },
      sh('echo "a b" | /cat'),
    );
    const task = await cell.task('bare', { ...onHost, ...command('/data/link'), image, setup });
    expect([task.failureReason, task.output.toSorted()]).toEqual([
      undefined,
      ['! a b', '! unpacked', 'unpacked'],
    ]);
  } finally {
    await docker('rmi', '-f', image);
  }
});

longTest(
  '[diego 7, 80, 169, 186] a step has its own environment, user, directory and open file limit',
  async () => {
    const env = (text: string) =>
      text.split(' ').map((one) => ({ name: one.split('=')[0] ?? '', value: one.slice(-1) }));
    const own = { env: env('C=c OVERRIDE=d'), user: 'app', dir: '/etc', resourceLimits: { nofile: 790 } };
    const task = await cell.task('own', {
      env: env('A=a OVERRIDE=b a.b=e'),
      readOnly: true,
      main: serial(
        sh('echo $A $C $OVERRIDE $(id -un) $PWD $(ulimit -n)', own),
        sh('echo hidden', { suppressLogOutput: true }),
        { kind: 'run', path: 'grep', args: ['-zc', '-e', '^a.b=e$', '-e', '^skep_', '/proc/self/environ'] },
        sh('grep SigIgn /proc/self/status | cut -f2'),
      ),
    });
    expect(task.output.join().replaceAll('\0', '')).toBe('a c d app /etc 790,1,0000000000000000');
  },
);

longTest('[diego 194] a step that exceeds its open file limit fails with the reason', async () => {
  const args = Array.from({ length: 11 }, () => '/etc/passwd');
  const main: Step = { kind: 'run', path: 'paste', args, resourceLimits: { nofile: 10 } };
  expect((await cell.task('files', { main })).crashCause?.line).toMatch(/too many open files/i);
});

longTest('[diego 166, 167] a timeout kills a step and its children, even as another user', async () => {
  const late = timeout(500, sh('sleep 777; echo no', { user: 'app' }));
  const task = await cell.task('late', {
    main: serial(tried(late), sh('ps | grep "[s]leep 777"; true'), late),
  });
  expect(task).toMatchObject({ failed: true, failureReason: 'exceeded 500ms timeout' });
  expect(task.output).toEqual(['! exceeded 500ms timeout']);
});

longTest('reports a setup timeout for both tasks and instances', async () => {
  const setup = timeout(3_000, sh('sleep 777'));
  const lrp = startLrp('slow', { ...command('echo', 'no'), setup });
  const task = await cell.task('slow-task', { setup });
  await until(() => lrp().crashCount === 1);
  for (const { crashCause } of [task, lrp()])
    expect(crashText(crashCause)).toBe('exceeded 3s timeout: set-up step (run sleep)');
});

longTest('a missing program, directory or user fails its step with the reason', async () => {
  const reasonOf = async (guid: string, main: Step) => (await cell.task(guid, { main })).crashCause?.line;
  expect(await reasonOf('program', { kind: 'run', path: 'nothing' })).toMatch(
    /status 127: skep: nothing: .*not found/,
  );
  expect(await reasonOf('directory', sh('true', { dir: '/no' }))).toMatch(/cannot enter the directory \/no/);
  expect(await reasonOf('user', sh('true', { user: 'nobody-here' }))).toMatch(/nobody-here/);
  const to = files.serve('/never', (response) => response.end());
  expect(await reasonOf('reference', { kind: 'download', from: `${to}?t=\${NOPE}`, to: '/app' })).toMatch(
    "the step's URL contains ${NOPE}, but no secret is mapped to that variable: add --secret NAME,ref=NOPE",
  );
  expect(await reasonOf('folder', { kind: 'upload', from: '/tmp', to })).toMatch('/tmp is a directory');
  expect(await reasonOf('file', { kind: 'upload', from: '/no', to })).toMatch('there is no file /no;');
});

longTest(
  '[diego 127, 128] an instance survives a parallel process exiting, but not a codependent one',
  async () => {
    const stays = startLrp('stays', { main: parallel(sh(forever), sh('echo ends; exit 2')) });
    const stubborn = sh(`trap '' TERM; touch /tmp/up; ${forever}`);
    const main = codependent(stubborn, sh('until [ -e /tmp/up ]; do sleep 0.1; done'));
    const ends = startLrp('ends', { main, stopGraceMs: 500 });
    await until(() => ends().crashCount === 1);
    expect(ends().crashReason).toMatch(/^Codependent step exited/);
    await says('stays', 'ends');
    expect(ends().crashCause?.line).toBe('Codependent step exited: step 2 (run sh)');
    expect(stays()).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  },
);

longTest('[diego 71, 72] instances share a cached download for each checksum algorithm', async () => {
  const archive = await tarOf([hello]);
  const from = files.serve('/lrp.tar', archive);
  const download = (algorithm: string): Step => ({
    kind: 'download',
    from,
    to: '/app',
    checksum: sumOf(archive, algorithm),
  });
  for (const guid of ['first', 'second']) {
    const setup = serial(...['md5', 'sha1', 'sha256'].map(download));
    const lrp = startLrp(guid, { ...onHost, ...command('sh', '-c', `/app/bin/hello; ${forever}`), setup });
    await until(() => lrp().state === 'RUNNING');
    await says(guid, 'hello from root');
  }
  expect(files.requestsOf('/lrp.tar').map(({ response }) => response.statusCode)).toEqual([
    200, 200, 200, 304, 304, 304,
  ]);
});

longTest('[diego 138, 139] a checksum mismatch crashes the instance before its command runs', async () => {
  const from = files.serve('/wrong.tar', await tarOf([hello]));
  const setup = { kind: 'download', from, to: '/app', checksum: `sha1:${'0'.repeat(40)}` } as const;
  const lrp = startLrp('wrong', { ...onHost, ...command('echo', 'no'), setup });
  for (const count of [1, 2, 3]) {
    await until(() => lrp().crashCount === count);
    if (count < 3) cell.servers.claim('wrong');
  }
  expect(lrp().crashReason).not.toMatch('last output');
  expect(lrp()).toMatchObject({ state: 'CRASHED', crashCause: { code: 'step-failed' } });
  expect(lrp().crashReason).toMatch(
    /^set-up step \(download to \/app\): Downloading failed: sha1 checksum mismatch/,
  );
});

longTest('[diego 49] removing an instance cancels its download', async () => {
  const from = files.serve('/huge', (response) => response.writeHead(200).write('x'));
  const lrp = startLrp('huge', { ...onHost, main: { kind: 'download', from, to: '/app' } });
  await until(() => lrp().state === 'RUNNING' && files.requestsOf('/huge').length > 0);
  cell.servers.retire('huge');
  await until(() => files.requestsOf('/huge')[0]?.response.closed);
  await until(async () => (await cell.containers('skep.guid=huge')).length === 0);
  expect(files.requestsOf('/huge')).toHaveLength(1);
});

longTest('reports a step that runs out of memory and skips the next one', async () => {
  const main = serial(
    sh('echo before'),
    { kind: 'run', path: 'tail', args: ['/dev/zero'] },
    sh('echo after'),
  );
  const task = await cell.task('memory', { memoryMb: 16, main });
  expect(task.failureReason).toMatch(/out of memory/);
  expect(crashText(task.crashCause)).toBe('out of memory in step 2 (run tail)');
  expect(task.output).toEqual(['before']);
});

longTest('a task without a container sends its request using its own network mode', async () => {
  const { runtime, cellId } = cell;
  const { signal } = new AbortController();
  const owner = () => ({ clusterId: cellId, cellId, address: '127.0.0.1' });
  const parts = {
    runtime,
    config: { cellId, address: '127.0.0.1' },
    clock,
    rng,
    log: recordingLog().log,
    signal,
    owner,
    held: () => [],
  };
  const around = { ...parts, network: new CellNetwork(parts) } as unknown as CellParts;
  const url = files.serve('/done', (response) => response.writeHead(302, { location: '/other' }).end());
  const request = { url, method: 'POST', body: Buffer.from('{}'), silenceMs: 60_000, signal } as const;
  const post = async (more: object) => {
    const task = desireTask(taskSpecSchema.parse({ guid: 'ended', image: testImage, ...more }), 0);
    const options = { cell: around, tools: await cell.tools(), task, signal };
    return await runWithStandIn(options, (send) => send(request, async ({ status }) => status));
  };
  await expect(post({})).rejects.toThrow('connection refused');
  expect(await post(onHost)).toBe(302);
  expect(files.requestsOf('/done')).toMatchObject([{ body: '{}', headers: { 'content-length': '2' } }]);
  expect(await docker('ps', '-aq', '-f', `label=skep.cluster=${cellId}`)).toBe('');
});

longTest('a download reaches a sidecar, and the instance runs after its set-up', async () => {
  const serves = 'cd /www; echo from-sidecar >f; tar cf a.tar f; exec httpd -f -p 8080';
  const checks = [{ kind: 'command' as const, args: ['wget', '-qO-', 'localhost:8080/f'] }];
  const lrp = startLrp('beside', {
    ...command('sh', '-c', `cat /app/f; ${forever}`),
    sidecars: [{ name: 'files', image: testImage, ...command('sh', '-c', serves), checks }],
    setup: { kind: 'download', from: 'http://localhost:8080/a.tar', to: '/app' },
  });
  await until(() => lrp().state === 'RUNNING');
  const [main = ''] = await cell.containers('skep.guid=beside', 'skep.kind=lrp');
  await until(async () => (await docker('logs', main)) === 'from-sidecar');
  expect(lrp().crashCount).toBe(0);
});

const unpacks = async (name: string, ...entries: Entry[]) =>
  ({ kind: 'download', from: files.serve(`/${name}.tar`, await tarOf(entries)), to: '/app' }) as const;

longTest("keeps an archive's external symlinks, but never extracts through them", async () => {
  const link = (name: string, linkname: string): Entry => ({ name, type: 'symlink', linkname });
  const venv = await unpacks(
    'venv',
    link('bin/sh', '/bin/sh'),
    link('bin/out', '../../www'),
    link('page', '/www/index.html'),
  );
  const over = await unpacks('over', { name: 'page', content: 'replaced\n' });
  const below = await unpacks('below', { name: 'bin/out/deep/x' });
  const mode = await unpacks('mode', { name: 'bin/out', type: 'directory', mode: 0o700 });
  const state = 'ls -ld /www; ls /www; cat /www/index.html';
  const task = await cell.task('links', {
    ...onHost,
    main: serial(
      sh(`(${state}) >/tmp/before`),
      venv,
      over,
      tried(mode),
      tried(below),
      { kind: 'run', path: '/app/bin/sh', args: ['-c', `(${state}) | cmp /tmp/before && cat /app/page`] },
      below,
    ),
  });
  const reason =
    'step 7 (download to /app): Downloading failed: /app/bin/out is a link, and Skep unpacks nothing through a link';
  expect(task.output).toEqual(['replaced', `! ${reason}`]);
});

longTest('explains how to fix a download to an unwritable directory', async () => {
  const setup = await unpacks('unwritten', hello);
  const reasonOf = async (guid: string, more: object) =>
    (await cell.task(guid, { ...onHost, setup, ...more })).failureReason;
  expect(await reasonOf('read-only', { readOnly: true })).toMatch(
    '/app is read-only: mount a tmpfs or a volume',
  );
  const foreign = { tmpfs: [{ path: '/app', options: 'mode=755' }], action: { kind: 'run', user: 'app' } };
  expect(await reasonOf('foreign', foreign)).toMatch('user 1000 cannot write to /app: ');
});

longTest('[diego 168, 170, 171, 172, 173, 174, 175] runs a tree with every kind of step', async () => {
  const messages = { startMessage: 'begins', successMessage: 'done', failureMessagePrefix: 'broke' };
  const reported = (action: Step): Step => tried({ kind: 'emitProgress', action, ...messages });
  const polite = sh(`trap 'echo cancelled; exit 0' TERM; touch /tmp/up; ${forever}`);
  const endless = files.serve('/endless', (response) => response.writeHead(200).write('x'));
  const named = await unpacks('named', hello);
  const task = await cell.task('kinds', {
    ...onHost,
    main: serial(
      reported({ ...named, from: `${named.from}?token=s3cret`, artifact: 'app' }),
      reported(parallel(sh('exit 1'), sh('sleep 0.5; exit 2'))),
      reported(codependent(serial(polite, sh('echo no')), sh('until [ -e /tmp/up ]; do sleep 0.1; done'))),
      timeout(
        10_000,
        parallel(sh('exit 3'), { kind: 'download', from: `${endless}?token=s3cret`, to: '/app' }),
      ),
      sh('echo no'),
    ),
  });
  const reason = 'exceeded 10s timeout; step 7 (run exit): Exited with status 3';
  expect(task).toMatchObject({ failureReason: reason, exitCode: 3 });
  // stdout and stderr are not ordered relative to each other.
  expect(Object.groupBy(task.output, (line) => (line.startsWith('!') ? 'stderr' : 'stdout'))).toEqual({
    stdout: ['begins', 'Downloading app...', 'Downloaded app (2K)', 'done', 'begins', 'begins', 'cancelled'],
    stderr: [
      '! broke: step 2 (run exit): Exited with status 1; step 3 (run sh): Exited with status 2',
      '! broke: Codependent step exited',
    ],
  });
  await until(() => files.requestsOf('/endless')[0]?.response.closed);
});
