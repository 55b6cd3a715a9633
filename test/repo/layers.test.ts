/**
 * Import rules. The compiler separates the rings (tsconfig.*.json). This test separates the columns, keeps impure
 * packages out of the cores, and confines each package to the directories that own it. See CONTRIBUTING.md for the map.
 */

import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, test } from 'vitest';
import { imports, isCore, isTest, root, type Source, sources } from './sources.ts';
import { contextFiles, exceptions, tiers } from './tiers.ts';

/** Column → the columns it may import besides itself. */
const allowed: Readonly<Record<string, readonly string[]>> = {
  model: [],
  base: ['model'],
  store: ['model', 'base'],
  api: ['model', 'base'],
  scheduler: ['model', 'base', 'store'],
  rules: ['model', 'base', 'api'],
  server: ['model', 'base', 'store', 'api', 'rules', 'wording'],
  router: ['model', 'base', 'api', 'wording'],
  agent: ['model', 'base', 'api', 'rules', 'wording', 'router'],
  client: ['model', 'base', 'api'],
  compose: ['model', 'base', 'api', 'wording'],
  wording: ['model', 'base', 'api', 'rules'],
  daemon: ['model', 'base', 'store', 'agent', 'server', 'api', 'wording', 'client'],
  tui: ['model', 'base', 'api', 'client', 'compose', 'rules', 'wording'],
  cli: ['model', 'base', 'api', 'client', 'compose', 'rules', 'wording'],
};

/** The daemon manages etcd, certificates and sockets, so it builds these adapters itself. */
const daemonBuilds = ['src/store/etcd/', 'src/base/node/', 'src/server/http/'];

/** The directories that wrap an external system. Only composition roots and tests import them. */
const adapters = [
  'src/store/etcd/',
  'src/agent/docker/',
  'src/agent/host/',
  'src/agent/terminal/',
  'src/base/node/',
  'src/server/routes/acme/',
  'src/server/alerts/channels/node/',
  'src/server/http/',
  'src/router/kernel/',
  'src/router/dns/',
  'src/router/routes/proxy/',
  'src/tui/blessed/',
  'src/tui/terminal/',
];

/** Package → the path prefixes that may import it. */
const owners: Readonly<Record<string, readonly string[]>> = {
  zod: ['src/'],
  '@exodus/bytes': ['src/base/read-text.ts'],
  'ipaddr.js': ['src/model/ip.ts'],
  '@grpc/grpc-js': ['src/store/etcd/'],
  protobufjs: ['src/store/etcd/'],
  dockerode: ['src/agent/docker/'],
  'tar-stream': [
    'src/base/directory-archive.ts',
    'src/agent/docker/',
    'src/agent/steps/archive.ts',
    'src/cli/copy/',
    'src/cli/hosts/archives.ts',
    'src/cli/run/bundle.ts',
  ],
  yauzl: ['src/agent/steps/archive.ts'],
  systeminformation: ['src/agent/host/'],
  'acme-client': ['src/server/routes/acme/'],
  nodemailer: ['src/server/alerts/channels/node/send-mail.ts'],
  fastify: ['src/server/http/'],
  ws: ['src/base/node/'],
  picomatch: ['src/cli/applications/build-context.ts'],
  commander: ['src/cli/'],
  yaml: ['src/cli/', 'src/compose/', 'src/daemon/agent-config-file.ts'],
  'smol-toml': ['src/compose/traefik/'],
  pino: ['src/base/node/'],
  blessed: ['src/tui/blessed/'],
  'blessed-contrib': ['src/tui/blessed/'],
  '@xterm/headless': ['src/tui/terminal/', 'src/agent/terminal/'],
  '@xterm/addon-unicode11': ['src/tui/terminal/', 'src/agent/terminal/'],
  '@xterm/addon-serialize': ['src/agent/terminal/'],
  re2js: ['src/base/linear-expression.ts', 'src/server/'],
  croner: ['src/api/schedules/calendar.ts'],
  // Pure: computes the display width of text.
  'string-width': ['src/tui/core/'],
  '@lydell/node-pty': ['src/agent/host/'],
  '@peculiar/x509': ['src/base/node/'],
  // Required by @peculiar/x509.
  'reflect-metadata': ['src/base/node/'],
};

/** Packages without side effects. */
const purePackages: readonly string[] = ['zod', 'string-width', 'yaml', 'smol-toml', 'ipaddr.js', 'croner'];

const packageName = (spec: string): string =>
  spec
    .split('/')
    .slice(0, spec.startsWith('@') ? 2 : 1)
    .join('/');

/** Composition roots assemble a process, so they may import anything. */
const isRoot = (path: string): boolean =>
  /^src\/(cli\/(run\/|main\.ts)|daemon\/(agent|agent-config-file|cell|explain|failover|fence|firewall|mirror|mirror-tunnel|pool\/[a-z-]+|program-doctor|reload|router|server|server-doctor|watchdog-program)\.ts)/.test(
    path,
  );

const column = (path: string): string => path.split('/')[1] ?? '';

/** Returns the rule that an import violates, if any. */
function offence(from: string, spec: string): string | undefined {
  const says = (why: string) => `${from} imports ${spec}: ${why}`;
  if (spec.startsWith('node:')) return isCore(from) ? says('a core does no I/O') : undefined;
  if (!spec.startsWith('.')) return packageOffence(from, packageName(spec), says);
  const to = posix.join(posix.dirname(from), spec);
  if (!spec.endsWith('.ts')) return says("write './x.ts'");
  if (!to.startsWith('src/')) return says('outside src');
  if (isTest(to)) return says('a test is imported by nobody');
  if (isRoot(from)) return undefined;
  if (isRoot(to)) return says('a composition root is imported by nobody else');
  if (isCore(from) && !isCore(to)) return says('a core imports model and cores only');
  const adapter = adapters.find((folder) => to.startsWith(folder));
  const mine = column(from);
  const builds =
    from.startsWith(adapter ?? '') || (mine === 'daemon' && daemonBuilds.includes(adapter ?? ''));
  if (adapter && !builds) return says(`${adapter} is built by a composition root only`);
  const theirs = column(to);
  if (mine === theirs || allowed[mine]?.includes(theirs)) return undefined;
  return says(`${mine} may import ${allowed[mine]?.join(', ') || 'no other column'}, not ${theirs}`);
}

function packageOffence(from: string, name: string, says: (why: string) => string): string | undefined {
  const places = owners[name];
  if (!places) return says('the package has no owner in test/repo/layers.test.ts');
  if (isCore(from) && !purePackages.includes(name)) return says('a core imports pure packages only');
  return places.some((place) => from.startsWith(place)) ? undefined : says(`${places.join(', ')} owns it`);
}

const offences = (files: readonly Source[]): string[] =>
  files.flatMap(({ path, text }) => imports(text).flatMap((spec) => offence(path, spec) ?? []));

const shipped = sources('src').filter((file) => !isTest(file.path));

test('every import in src respects columns, rings and owners', () => {
  expect(offences(shipped)).toEqual([]);
});

/** Finds import cycles, including those through type-only and dynamic imports. */
function circles(files: readonly Source[]): string[] {
  const targets = new Map(
    files.map(({ path, text }) => [path, imports(text).map((spec) => posix.join(posix.dirname(path), spec))]),
  );
  const done = new Set<string>();
  const from = (path: string, trail: readonly string[]): string[] => {
    if (trail.includes(path)) return [[...trail.slice(trail.indexOf(path)), path].join(' → ')];
    if (done.has(path)) return [];
    done.add(path);
    return (targets.get(path) ?? []).flatMap((next) => from(next, [...trail, path]));
  };
  return files.flatMap(({ path }) => from(path, []));
}

test('there are no import cycles', () => {
  expect(circles(shipped)).toEqual([]);
});

test.each([
  ['a type', "import type { A } from './a.ts';"],
  ['a module that is loaded on demand', "const { a } = await import('./a.ts');"],
])('detects a cycle through %s', (_what, text) => {
  const files = [
    { path: 'src/a.ts', text: "import { b } from './b.ts';" },
    { path: 'src/b.ts', text },
  ];
  expect(circles(files)).toEqual(['src/a.ts → src/b.ts → src/a.ts']);
});

test('every file is in a known column', () => {
  expect(shipped.map((file) => file.path).filter((path) => !(column(path) in allowed))).toEqual([]);
});

test('every package with an owner is listed in package.json', () => {
  const manifest = JSON.parse(readFileSync(`${root}package.json`, 'utf8')) as {
    devDependencies: Record<string, string>;
  };
  expect(Object.keys(owners).filter((name) => !manifest.devDependencies[name])).toEqual([]);
});

test('every adapter directory is in the edge ring and excluded from the shell ring', () => {
  const edge = readFileSync(`${root}tsconfig.edge.json`, 'utf8');
  const shell = readFileSync(`${root}tsconfig.shell.json`, 'utf8');
  expect(adapters.filter((folder) => !edge.includes(`"${folder}**/*.ts"`))).toEqual([]);
  expect(adapters.filter((folder) => !shell.includes(`"${folder.slice(0, -1)}"`))).toEqual([]);
});

test.each([
  ['src/model/ids.ts', "import { x } from '../base/core/rng.ts';"],
  ['src/scheduler/brain.ts', "import { x } from '../agent/cell.ts';"],
  ['src/agent/cell.ts', "import type { X } from '../scheduler/brain.ts';"],
  ['src/agent/cell.ts', "import { x } from '../store/bbs.ts';"],
  ['src/api/endpoints.ts', "import { x } from '../server/write.ts';"],
  ['src/client/feeds.ts', "import { x } from '../server/write.ts';"],
  ['src/tui/app.ts', "import { x } from '../store/bbs.ts';"],
  ['src/cli/workloads/ps.ts', "const x = await import('../../server/write.ts');"],
  ['src/cli/workloads/ps.ts', "import { x } from '../run/agent.ts';"],
  ['src/scheduler/core/auction.ts', "import {\n  a,\n  b,\n} from '../auctioneer.ts';"],
  ['src/scheduler/core/auction.ts', "import { readFile } from 'node:fs';"],
  ['src/scheduler/core/auction.ts', "import { pino } from 'pino';"],
  ['src/store/replica.ts', "export * from './etcd/etcd-bbs.ts';"],
  ['src/store/etcd/etcd-bbs.ts', "import { x } from '../../base/node/system-clock.ts';"],
  ['src/store/replica.ts', "import { Client } from '@grpc/grpc-js';"],
  ['src/agent/runtime.ts', "import Docker from 'dockerode';"],
  ['src/server/write.ts', "import fastify from 'fastify';"],
  ['src/server/write.ts', "import 'left-pad';"],
  ['src/server/write.ts', "import { x } from './core/routes.js';"],
  ['src/server/write.ts', "import { x } from '../../test/kit/clock.ts';"],
])('catches %s: %s', (path, text) => {
  expect(offences([{ path, text }])).toHaveLength(1);
});

test.each([
  ['src/cli/run/agent.ts', "import { x } from '../../store/etcd/etcd-bbs.ts';"],
  ['src/cli/main.ts', "const { run } = await import('./run/dev.ts');"],
  ['src/base/node/ws-socket.ts', "import WebSocket from 'ws';\nimport { x } from '../socket.ts';"],
  ['src/agent/cli.ts', "import { x } from '../api/paths.ts';"],
  ['src/model/ids.ts', "import { z } from 'zod';"],
  ['src/scheduler/core/converge.ts', "import type { X } from '../../store/core/fold.ts';"],
  ['src/store/etcd/etcd-bbs.ts', "import { Client } from '@grpc/grpc-js';\nimport { x } from './errors.ts';"],
  ['src/server/write.ts', "// import { x } from '../agent/cell.ts';"],
])('allows %s: %s', (path, text) => {
  expect(offences([{ path, text }])).toEqual([]);
});

const topicsOf = (component: string): string[] =>
  Object.values(tiers[component] ?? {}).flatMap((tier) => tier.split(' '));

function topicOf(path: string): string {
  const [, , name = '', below] = path.split('/');
  if (topicsOf(column(path)).includes(`${name}/${below}`)) return `${name}/${below}`;
  return name.endsWith('.ts') && !topicsOf(column(path)).includes(name) ? '.' : name;
}

function upwardImports({ path, text }: Source): string[] {
  const component = column(path);
  const rankOf = (file: string): number => topicsOf(component).indexOf(topicOf(file));
  const checked = contextFiles.includes(path) ? text.replace(/^import type [^;]*;/gm, '') : text;

  const targets = imports(checked).flatMap((spec) =>
    spec.startsWith('.') ? posix.join(posix.dirname(path), spec) : [],
  );
  return [...new Set(targets)]
    .filter((to) => column(to) === component && rankOf(to) > rankOf(path))
    .map((to) => `${posix.relative('src', path)} -> ${posix.relative(`src/${component}`, to)}`);
}

test.each(Object.keys(tiers))(
  'every topic of the %s is in a tier, as the architecture page shows',
  (component) => {
    const found = new Set(shipped.flatMap(({ path }) => (column(path) === component ? topicOf(path) : [])));
    expect([...found].sort()).toEqual(topicsOf(component).sort());

    const page = readFileSync(`${root}docs/internals/architecture.md`, 'utf8');
    for (const topics of Object.values(tiers[component] ?? {})) expect(page).toContain(`\`${topics}\``);
  },
);

test('imports between topics point down, apart from at most 15 named exceptions per component', () => {
  expect(shipped.flatMap(upwardImports).sort()).toEqual(exceptions.toSorted());
  for (const component of Object.keys(tiers))
    expect(exceptions.filter((one) => one.startsWith(`${component}/`)).length).toBeLessThanOrEqual(15);
});
