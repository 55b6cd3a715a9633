/** Tests building, deploying and exporting Compose files with real etcd and Docker. */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { because } from '../../kit/skips.ts';

let cluster: E2eCluster;
const folder = mkdtempSync(join(tmpdir(), 'skep-compose-'));
const image = `skep-test/built-${randomUUID().slice(0, 8)}`;

const files = {
  'shop/compose.yml': `
services:
  web:
    build: web
    image: ${image}
    command: [/bin/sh, -c, 'echo "$$0 $$URL $$(cat /built /conf/a /one /data/row)" >/seen; exec sleep 3600', '\${DB_PASSWORD}']
    environment: {URL: 'db://me:\${DB_PASSWORD}@db'}
    volumes: ['./conf:/conf:ro', './one.txt:/one:ro', './data:/data']
    stop_grace_period: 0s
    restart: always
    x-skep: {update: {steadyMs: 0, watchMs: 0}}
  base: {build: base, image: ${image}-base, scale: 0}`,
  'shop/.env': 'DB_PASSWORD=hunter-2',
  'shop/web/Dockerfile': `FROM ${image}-base\nCOPY built /built`,
  'shop/base/Dockerfile': `FROM ${testImage}\nCOPY base /base`,
  'shop/base/base': 'w',
  'shop/web/built': 'b',
  'shop/conf/a': 'c',
  'shop/one.txt': 'o',
  'shop/data/row': 'd',
};

beforeAll(async () => {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  for (const path of ['shop/conf/a', 'shop/one.txt']) {
    chownSync(join(folder, path), 999, 70);
    chmodSync(join(folder, path), 0o600);
  }
  cluster = await e2eCluster({ cells: 1, servers: 1, settings: { cell: { services: false } } });
});
afterAll(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true });
  const names = execFileSync('docker', ['images', '--format={{.Repository}}:{{.Tag}}'])
    .toString()
    .split('\n');
  for (const name of names) if (name.includes(image)) execFileSync('docker', ['rmi', name]);
});

async function skep(code: number, ...args: string[]) {
  const result = await cluster.skep(args, { deadlineMs: 400_000 });
  expect(result, result.stdout + result.stderr).toMatchObject({ code });
  return result;
}

async function seenIn(path: string): Promise<string> {
  const script = `until [ -s ${path} ]; do sleep 1; done; cat ${path}`;
  return (await skep(0, 'exec', 'shop_web/0', '--', '/bin/sh', '-c', script)).stdout.trim();
}

test('reports a failed build and applies nothing', async () => {
  const input = `services: {a: {build: {context: ${folder}/shop/web, dockerfile_inline: "FROM ${testImage}\\nCOPY gone /"}}}`;
  const { code, stderr } = await cluster.skep(['up', 'broken', '--yes', '-f', '-'], {
    input,
    deadlineMs: 400_000,
  });
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/gone[\s\S]*docker build for a exited with status 1/),
  ]);
  expect((await skep(0, 'apps', '-o', 'name')).stdout).toBe('');
}, 600_000);

/** Use Debian's docker, even if a newer one is earlier on the PATH. */
const debian = { PATH: `/usr/bin:${process.env['PATH']}` };
const hasBuildKit = 'docker --version | grep -q "version 20" || docker buildx version';
const noBuildKit =
  spawnSync('sh', ['-c', hasBuildKit], { env: debian }).status === 0
    ? undefined
    : 'docker-buildx is not installed';

test.skipIf(because(noBuildKit))(
  'builds with BuildKit and skips rebuilding unchanged sources',
  async () => {
    const dockerfile = `FROM ${testImage}\\nCOPY --chmod=600 built /\\nRUN --mount=type=secret,id=s grep kit /run/secrets/s`;
    const input = `
services: {a: {build: {context: ${folder}/shop/web, dockerfile_inline: "${dockerfile}", secrets: [s]}, image: ${image}-kit, scale: 0}}
secrets: {s: {environment: WORD}}`;
    const options = { input, env: { ...debian, WORD: 'kit' }, deadlineMs: 400_000 };
    const up = () => cluster.skep(['up', 'kit', '--yes', '-f', '-'], options);
    const first = await up();
    expect(first.code, first.stderr).toBe(0);
    expect((await up()).stderr).toBe('kit is up to date.\n');
  },
  600_000,
);

test("a rehearsal's build is only tagged with the file's image name by skep up", async () => {
  const input = `services: {a: {build: ${folder}/shop/base, image: ${image}-tried, scale: 0}}`;
  const up = (...flags: string[]) =>
    cluster.skep(['up', 'tried', '--yes', '-f', '-', ...flags], { input, deadlineMs: 400_000 });
  const hasTag = () => spawnSync('docker', ['image', 'inspect', `${image}-tried`]).status === 0;
  // This cluster rejects the rehearsal itself, but only after the build.
  expect([(await up('--rehearse')).stderr, hasTag()]).toEqual([expect.stringContaining('Building'), false]);
  expect([(await up()).stderr, hasTag()]).toEqual([expect.not.stringContaining('Building'), true]);
}, 600_000);

test('uses a custom build command, and does not reuse the last image if it produces none', async () => {
  const up = (script: string) => {
    const service = { build: `${folder}/shop/base`, image: `${image}-own`, command: ['cat', '/base'] };
    const own = { build: { command: ['sh', '-c', script, '{image}'] } };
    const input = stringify({ services: { a: { ...service, 'x-skep': own } } });
    return cluster.skep(['up', 'own', '--yes', '-f', '-'], { input, deadlineMs: 400_000 });
  };
  const builder = `id=$$(docker create ${testImage} true) && docker cp base $$id:/ && docker commit $$id $$0 && docker rm $$id`;
  const first = await up(builder);
  expect(first.code, first.stderr).toBe(0);
  expect((await skep(0, 'logs', 'own_a')).stdout).toContain('w');
  expect((await up(builder)).stderr).not.toContain('with your permissions');
  expect(await up('true')).toMatchObject({ code: 2, stderr: expect.stringContaining('cannot tag') });
  await skep(0, 'down', 'own', '--yes', '--forget');
}, 600_000);

test('a service that reads stdin runs to completion once a reload allows its bind mount', async () => {
  const agent = cluster.agents[0]!;
  const script = 'cat; cat /host/one.txt; grep NoNewPrivs /proc/self/status';
  const input = `services: {a: {image: "${testImage}", command: [/bin/sh, -c, '${script}'], volumes: ["${folder}/shop:/host:ro"]}}`;
  const { stderr } = await cluster.skep(['up', 'once', '--yes', '-d', '-f', '-'], { input });
  const lines = parse(/^cell:\n(^ {2}.*\n)+/m.exec(stderr)?.[0] ?? '');
  expect(lines).toEqual({ cell: { allowReadOnlyFolders: [`${folder}/shop`] } });
  const settings = parse(readFileSync(agent.configPath, 'utf8'));
  writeFileSync(agent.configPath, stringify({ ...settings, cell: { ...settings.cell, ...lines.cell } }));
  await skep(0, 'agent', '--reload', `${agent.process?.pid}`, '--config', agent.configPath);
  await expect.poll(async () => (await skep(0, 'ps')).stdout).toContain('completed');
  expect((await skep(0, 'logs', 'once_a')).stdout).toMatch(/oNoNewPrivs:\s+0/);
  await skep(0, 'down', 'once', '--yes', '--forget');
}, 600_000);

test('built images, uploaded files and secrets reach the container, and reapplying the export changes nothing', async () => {
  const file = join(folder, 'shop/compose.yml');
  const checked = await skep(0, 'up', '--check', '-f', file, '-o', 'json');
  expect(JSON.parse(checked.stdout).services.web.environment).toEqual({ URL: 'db://me:${DB_PASSWORD}@db' });
  expect((await skep(11, 'up', '--plan', '-f', file)).stdout).not.toContain('registry');
  expect(execFileSync('docker', ['images', '-q', image]).toString()).toBe('');

  const applied = await skep(0, 'up', '--yes', '-f', file);
  expect(await seenIn('/seen')).toBe('hunter-2 db://me:hunter-2@db bcod');
  const stat = await skep(0, 'exec', 'shop_web/0', '--', 'stat', '-c', '%a %u:%g', '/one', '/conf/a');
  expect(stat.stdout).toBe('600 999:70\n600 999:70\n');
  const before = await cluster.containers();
  expect(await seenIn('/base')).toBe('w');
  // Simulate deploying from another machine.
  execFileSync('docker', ['rmi', image, `${image}-base`]);
  await skep(0, 'up', '--plan', '-f', file);
  expect((await skep(0, 'up', '--yes', '-f', file)).stderr).not.toContain('Building');
  writeFileSync(join(folder, 'shop/web/not-copied'), '');
  expect((await skep(0, 'up', '--yes', '-f', file)).stderr).toContain('Building');
  await skep(0, 'up', '--plan', '-f', file);
  expect((await cluster.containers()).map(({ id }) => id)).toEqual(before.map(({ id }) => id));

  await skep(0, 'run', 'extra', testImage, '--app', 'shop', '-n', '0', '-d');
  await skep(0, 'update', 'shop_web', '-n', '2', '--shared-mount', '/data', '-dy');
  const { stdout: exported } = await skep(0, 'export', 'shop');
  expect(exported).toMatch(/^ {4}scale: 2$[\s\S]*^# {3}extra:$/m);
  expect(exported + applied.stdout + applied.stderr).not.toContain('hunter-2');
  rmSync(join(folder, 'shop'), { recursive: true });
  writeFileSync(join(folder, 'export.yml'), exported);
  await skep(0, 'up', '--plan', '-f', join(folder, 'export.yml'));

  writeFileSync(join(folder, 'export.yml'), exported.replace('>/seen', '>/edited'));
  await skep(0, 'up', '--yes', '-f', join(folder, 'export.yml'));
  expect(await seenIn('/edited')).toBe('hunter-2 db://me:hunter-2@db bcod');
}, 1_200_000);
