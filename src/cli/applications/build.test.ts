/** Tests when `skep up` builds, what it passes to Docker, and how images are named. A script stands in for `docker`. */
import { createHook } from 'node:async_hooks';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { until } from '../../../test/kit/wait.ts';
import { sendData } from '../../agent/links/send.ts';
import { architectureFor, type BuildCell } from '../../compose/translate/build-platform.ts';
import { externalInputs } from '../../compose/translate/dockerfile.ts';
import { placementSchema } from '../../model/placement.ts';
import { operations } from '../../server/http/operations.ts';
import { pushedImageKey } from '../../store/core/keys.ts';

/** There is no leader to deploy anything, so tests set this to simulate a running application. */
const cluster = { runsIt: false };
const { planApplication } = operations;
const planUnlessItRuns: typeof planApplication = async (...input) => ({
  ...(await planApplication(...input)),
  ...(cluster.runsIt && { services: [], hasChanges: false }),
});
beforeAll(() => void Object.assign(operations, { planApplication: planUnlessItRuns }));
afterAll(() => void Object.assign(operations, { planApplication }));

const fixture = cliFixture();
let top = '';
const at = (path: string): string => join(top, 'shop', path);

function write(files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(at(path)), { recursive: true });
    fs.writeFileSync(at(path), text);
  }
}

const compose = (web = '', more = '') => ({
  'compose.yml': `services:\n  web: {build: {context: web, ${web}}, ${more}}\n  base: {build: base, image: base}`,
});

const withBuilder = (command: string, web = '') => compose(web, `x-skep: {build: {command: ${command}}}`);

/** Every build prints its arguments and fails. */
const docker = `#!/bin/sh
case $1 in
  --version) echo "Docker version $RELEASE.0.1, build a" ;;
  build) echo "called: BUILDKIT=$DOCKER_BUILDKIT $* $SAID"; exit 1 ;;
  image) [ -n "$LOCAL" ] && echo "$LOCAL" ;;
  pull) [ "$4" = "$IN_REGISTRY" ] ;;
  *) exit 1 ;;
esac`;

beforeEach(async () => {
  top = fs.mkdtempSync(join(tmpdir(), 'skep-build-'));
  fs.writeFileSync(join(top, 'docker'), docker, { mode: 0o755 });
  write({
    ...compose(),
    'base/Dockerfile': 'FROM debian',
    'web/Dockerfile': 'ARG FROM=base\nFROM $FROM\nCOPY . /',
    'web/.dockerignore': '\uFEFF.git\r\n**/*.log\nc++\ndocs\n!docs/keep\n',
    'web/main.js': '1',
  });
  fs.symlinkSync('main.js', at('web/link'));
  await fixture.seed({ cells: [knowingCell('c-1')] });
});
afterEach(() => fs.rmSync(top, { recursive: true }));

const up = (flag: string, env = {}, file = at('compose.yml')) =>
  fixture.skep(['up', flag, '-f', file, 'shop'], { env: { PATH: top, ...env } });

async function nameOfWeb(env = {}, file?: string): Promise<string> {
  const { out, err } = await up('--plan', env, file);
  const [name] = /shop-web:built-\w+/.exec(out) ?? [];
  if (name === undefined) throw new Error(out + err);
  return name;
}

test('another checkout of the same sources produces the same image name', async () => {
  const before = await nameOfWeb();
  write({ 'web/.git/HEAD': 'a', 'web/a.log': 'a', 'web/c++': 'a', 'web/docs/a': 'a', other: 'a' });
  fs.utimesSync(at('web/main.js'), 1, 1);
  fs.renameSync(at('.'), join(top, 'other'));
  expect(await nameOfWeb({}, join(top, 'other/compose.yml'))).toBe(before);
});

test.each<[string, () => void]>([
  ["a file's content", () => write({ 'web/main.js': '2' })],
  ["a file's name", () => fs.renameSync(at('web/main.js'), at('web/mainer.js'))],
  ["a file's mode", () => fs.chmodSync(at('web/main.js'), 0o700)],
  ['a symlink', () => [fs.rmSync(at('web/link')), fs.symlinkSync('/nowhere', at('web/link'))]],
  ['an empty directory', () => fs.mkdirSync(at('web/empty'))],
  ['a name that is not UTF-8', () => fs.writeFileSync(Buffer.from(at('web/\xff'), 'latin1'), '')],
  ['a file that differs from an ignored one only in case', () => write({ 'web/a.LOG': 'a' })],
  ['a file re-included by an exception', () => write({ 'web/docs/keep': 'a' })],
  ['a base image built by the same Compose file', () => write({ 'base/a': 'a' })],
  ['a build argument', () => write(compose('args: {A: b}'))],
  ['a password in the build arguments', () => write(compose('args: {NPM_TOKEN: hunter-2}'))],
  ['a builder', () => write(withBuilder('[a, "{image}"]'))],
  ['the target', () => write(compose('target: a'))],
  ['the platform', () => write(compose('', 'platform: linux/arm64'))],
])('the image name changes with %s', async (_what, change) => {
  const before = await nameOfWeb();
  change();
  expect(await nameOfWeb()).not.toBe(before);
});

test('skep up SERVICE gives the same image name as deploying the whole file', async () => {
  const run = fixture.start(['up', '--plan', '-f', at('compose.yml'), 'shop', 'web'], { env: { PATH: top } });
  await run.code;
  expect(run.out.text + run.err.text).not.toContain('builds base');
  expect(run.out.text + run.err.text).toContain(await nameOfWeb());
});

test('a locally built base affects the image name, but a pulled one does not', async () => {
  const withBase = (Id: string, ...RepoDigests: string[]) =>
    nameOfWeb({ LOCAL: JSON.stringify({ Id, RepoDigests }) });
  expect(await withBase('a', 'debian@sha256:1')).toBe(await nameOfWeb());
  expect(await withBase('a')).not.toBe(await withBase('b'));
});

const inContainerdStore = (Id: string, more = {}) => ({
  LOCAL: JSON.stringify({ Id, RepoDigests: [`debian@${Id}`], Descriptor: {}, ...more }),
});

test('with the containerd store, a base affects the image name unless Docker knows it was pulled', async () => {
  expect(await nameOfWeb(inContainerdStore('a'))).not.toBe(await nameOfWeb(inContainerdStore('b')));
  expect(await nameOfWeb(inContainerdStore('a', { Identity: { Pull: [{}] } }))).toBe(await nameOfWeb());
});

test.each([
  ['debian@a', true],
  ['debian@b', false],
])('--pull updates a base of unknown origin only if the registry has it: %s', async (IN_REGISTRY, pulls) => {
  const env = { PATH: top, IN_REGISTRY, ...inContainerdStore('a') };
  const { err } = await fixture.skep(['up', '--yes', '--pull', '-f', at('compose.yml'), 'shop'], { env });
  expect([/called: .* --pull/.test(err), err.includes('Not pulling')]).toEqual([pulls, !pulls]);
});

test('a plan has changes while no cell has a built image', async () => {
  cluster.runsIt = true;
  onTestFinished(() => {
    cluster.runsIt = false;
  });
  const { code, out } = await up('--plan');
  expect([code, out]).toEqual([
    11,
    expect.stringMatching(/image shop-web:built-\w+ is not on any host\. 'skep up'/),
  ]);
});

test('rebuilds an image that is no longer on any cell, starting with its base', async () => {
  const image = await nameOfWeb();
  const value = JSON.stringify({
    v: 1,
    image,
    id: `sha256:${'1'.repeat(64)}`,
    platform: 'linux/x64',
    cells: ['gone'],
  });
  await fixture.api.bbs.commit(
    [{ compare: [], puts: [{ key: pushedImageKey(image), value }], deletes: [] }],
    fixture.api,
  );
  const run = fixture.start(['up', '--yes', '-f', at('compose.yml'), 'shop'], { env: { PATH: top } });
  await sendData((await until(() => fixture.api.opened[0])).cell, { store: 'a', copies: [] });
  expect([await run.code, run.err.text]).toEqual([1, expect.stringMatching(/called: .*--tag=base /)]);
});

test.each([
  ['20', '', 'BUILDKIT=1 '],
  ['20', 'shm_size: 1g', 'BUILDKIT= '],
  ['29', '', 'BUILDKIT= '],
])('Docker %s with "%s" gets %s', async (RELEASE, option, called) => {
  write({ ...compose(option), 'web/Dockerfile': 'FROM scratch' });
  expect((await up('--yes', { RELEASE })).err).toContain(`called: ${called}`);
});

/** Runs a rehearsal with a fake Docker in which the build of web fails. Returns the Docker calls. */
async function rehearsalCalls(more = ''): Promise<string> {
  const script = `#!/bin/sh\necho "$*" >>${top}/calls\ncase "$*" in *web | "image inspect"* ${more}) exit 1 ;; esac`;
  fs.writeFileSync(join(top, 'docker'), script);
  const words = ['up', '--rehearse', '--yes', '-f', at('compose.yml'), 'shop', 'web'];
  const { err } = await fixture.skep(words, { env: { PATH: top } });
  return fs.readFileSync(join(top, 'calls'), 'utf8') + err;
}

test("a rehearsal leaves the file's tags unchanged and builds on its own base", async () => {
  write(compose('tags: [shopweb:live], additional_contexts: {lib: "service:base"}', 'image: shopweb'));
  const calls = await rehearsalCalls();
  const tags = calls.match(/(?<=--tag=)\S+/g) ?? [];
  expect(tags.map((tag) => tag.replace(/-\w+$/, ''))).toEqual([
    'base:skep-rehearsal',
    'shopweb:skep-rehearsal',
  ]);
  expect(calls.match(/(?<=--build-context=)\S+/g)?.sort()).toEqual(
    ['base', 'lib'].map((name) => `${name}=docker-image://${tags[0]}`),
  );
});

test('a rehearsal that needs buildx to isolate its base explains how to install it', async () => {
  expect(await rehearsalCalls('| buildx*')).toContain('apt-get install docker-buildx');
});

test("a rehearsal with a build command leaves the file's tags unchanged", async () => {
  write(withBuilder('[docker, pack, "{image}"]'));
  expect((await rehearsalCalls()).match(/^image tag.*/gm)).toEqual([
    expect.stringMatching(/ shop-web:skep-rehearsal-\w+$/),
  ]);
});

test('explains how to install buildx if a build needs it', async () => {
  const { err } = await up('--yes', { RELEASE: '26', SAID: 'the --chmod option requires BuildKit' });
  expect(err).toContain('apt-get install docker-buildx');
});

test("does not mistake the legacy builder's deprecation notice for a BuildKit error", async () => {
  const SAID = 'DEPRECATED: Install the buildx component to build images with BuildKit';
  expect((await up('--yes', { RELEASE: '28', SAID })).err).not.toContain('requires BuildKit. To install');
});

test('suggests x-skep.build.command if the Dockerfile is missing', async () => {
  const SAID = 'failed to read dockerfile: open Dockerfile: no such file or directory';
  expect((await up('--yes', { SAID })).err).toContain('x-skep.build.command');
});

test('shows a build command in the plan, and runs it only after confirmation', async () => {
  write(withBuilder(`[/bin/sh, -c, 'echo "$$0 $$1" >../ran; exit 3', '{image}', '{platform}', "\\e[2J\\n"]`));
  const warning =
    /run a command from the Compose file on this machine with your permissions\. It runs in .*\/web: \/bin\/sh -c .* shop-web:skep-build/;
  const args = ['up', '--plan', '-o', 'json', '-f', at('compose.yml'), 'shop'];
  const { warnings } = JSON.parse((await fixture.skep(args, { env: { PATH: top } })).out);
  expect(warnings).toContainEqual(expect.stringMatching(warning));
  expect((await up('--plan')).out).toMatch(warning);
  expect((await up('--check')).err).toContain('runs this command on your machine');
  const unasked = await up('--quiet');
  expect(unasked).toMatchObject({ code: 2, err: expect.stringMatching(warning) });
  expect(unasked.err).not.toContain('\x1b');
  expect(fs.existsSync(at('ran'))).toBe(false);
  expect((await up('--yes')).err).toContain('the build command for web exited with status 3');
  expect(fs.readFileSync(at('ran'), 'utf8')).toBe('shop-web:skep-build linux/amd64\n');
});

test.each([
  ['[pack, "{image}"]', 'requires pack on this machine'],
  ['[/bin/true, "{image}"]', 'must load {image} into the local Docker engine'],
])('fails if the builder %s produces no image', async (command, said) => {
  write(withBuilder(command));
  expect(await up('--yes')).toMatchObject({ code: 2, err: expect.stringContaining(said) });
});

test.each(['./nosuch.sh', './main.js'])('leaks no timer when %s fails to start', async (program) => {
  write(withBuilder(`[${program}, "{image}"]`));
  // Node's internal timers are only visible to an async hook.
  const timers: { _idleTimeout?: number; _destroyed?: boolean }[] = [];
  const hook = createHook({
    init: (_id, type, _by, made) => void (type === 'Timeout' && timers.push(made)),
  }).enable();
  const result = await up('--yes').finally(() => hook.disable());
  expect(timers).not.toHaveLength(0);
  expect(
    timers.filter(({ _idleTimeout: ms = 0, _destroyed: isOver }) => ms > 3_600_000 && !isOver),
  ).toHaveLength(0);
  expect(result).toMatchObject({ code: 2, err: expect.stringMatching(`(requires|cannot run) ${program}`) });
});

test("SIGTERM also kills the build command's children", async () => {
  write(withBuilder(`[/bin/sh, -c, '/bin/sleep 77 & echo $$! >../pid; wait', '{image}']`));
  const run = fixture.start(['up', '--yes', '-f', at('compose.yml'), 'shop'], { env: { PATH: top } });
  const read = (path: string): string => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '');
  await expect.poll(() => read(at('pid'))).toMatch(/\n/);
  const command = `/proc/${read(at('pid')).trim()}/cmdline`;
  // The file is briefly empty while the child calls exec.
  await expect.poll(() => read(command)).toMatch(/^\/bin\/sleep/);
  run.signal('SIGTERM');
  await expect.poll(() => read(command)).toBe('');
  expect(await run.code).toBe(143);
});

test("builds for the cells' CPU architecture", async () => {
  await fixture.seed({ cells: [{ ...knowingCell('c-1'), arch: 'arm64' }] });
  expect((await up('--yes')).err).toContain('build --platform=linux/arm64 ');
  await fixture.seed({ cells: [knowingCell('c-2'), knowingCell('c-3')] });
  const { out, err } = await up('--plan');
  expect(err).toContain('web is built for linux/amd64 and will run only on matching hosts');
  expect(out).not.toContain('on c-1');
});

test('chooses the architecture of the cells eligible to run the service', () => {
  const cell = { cellId: 'a', os: 'linux', arch: 'x64', labels: {}, requiredTags: [], optionalTags: [] };
  const cells: BuildCell[] = [cell, cell, { ...cell, cellId: 'pi', arch: 'arm64', optionalTags: ['small'] }];
  const of = (rules: object, pinned?: string) => architectureFor(placementSchema.parse(rules), cells, pinned);
  expect(of({})).toEqual({ arch: 'x64', isPinned: true });
  expect(of({}, 'arm64')).toEqual({ arch: 'arm64', isPinned: true });
  for (const rules of [{ arch: 'arm64' }, { tags: ['small'] }, { constraints: ['node.hostname == pi'] }])
    expect(of(rules)).toEqual({ arch: 'arm64', isPinned: false });
});

test('finds image references in all Dockerfile forms', () => {
  const text = `\uFEFFARG A="a:1" B
# FROM comment
from --platform=$BUILDPLATFORM \\\r
  \${A} AS First
FROM \${B:-b}
FROM first
COPY --from=0 / /
COPY --link --from=c / /
RUN --mount=type=bind,from=d,target=/d echo --from`;
  expect(externalInputs(text, {})).toEqual({ images: ['a:1', 'b', 'c', 'd'], fetches: false });
  expect(externalInputs(text, { A: 'e' }).images[0]).toBe('e');
  expect(externalInputs('ADD https://a.test/a /', {}).fetches).toBe(true);
  expect(externalInputs('ADD --checksum=sha256:1 https://a.test/a /', {}).fetches).toBe(false);
});

test.each([
  [compose('', 'image: web, pull_policy: always'), /warning.*never builds it/s],
  [compose('', `image: "web@sha256:${'1'.repeat(64)}"`), /warning.*tagged with a digest/s],
  [compose('additional_contexts: {a: "service:gone"}'), /refused.*Service gone is not being built/s],
  [withBuilder('[pack, "{image}"]', 'target: a'), /warning.*ignored when x-skep.build.command is set/s],
  [withBuilder('[pack]'), /refused.*must contain the \{image\}/s],
  [withBuilder('"pack {image}"'), /refused/],
  [withBuilder('["", "{image}"]'), /refused.*must specify an executable/s],
])('--check fails on a build setting that cannot be honoured', async (files, finding) => {
  write(files);
  const { code, err } = await up('--check');
  expect([code === 0, err]).toEqual([false, expect.stringMatching(finding)]);
});
