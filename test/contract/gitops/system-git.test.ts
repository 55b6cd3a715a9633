/** Tests Debian's git and ssh against a real Git server, using the real reader subprocess. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { secretDirectory } from '../../../src/agent/host/secret-directory.ts';
import { familyOf } from '../../../src/base/cpu-share.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { readerProgram } from '../../../src/cli/git/reader/program.ts';
import { type SystemGitOptions, systemGit } from '../../../src/server/gitops/git/system-git.ts';
import type { Source } from '../../../src/server/gitops/git.ts';
import { GitServer } from '../../kit/applications/git-server.ts';

const { signal } = new AbortController();
const request = {
  name: 'shop',
  paths: ['.'],
  envFiles: [],
  profiles: [],
  stored: [],
  earlier: { volumes: [] },
};
const web = (more = '') => `services:\n  web:\n    image: web:1\n${more}`;

let server: GitServer;
let source: Source;
const keys = () => secretDirectory({ socket: server.at('socket'), dataDir: server.folder });
const gitWith = (options: Partial<SystemGitOptions> = {}) =>
  systemGit({
    folder: server.at('skep data'),
    keys: keys(),
    clock,
    reader: async () => readerProgram,
    ...options,
  });

/** Stubs the reader, which takes a second to start. The stub returns the result of evaluating `code`. */
function readerThatSays(code: string) {
  const file = server.at('reader.cjs');
  const finding = `{ severity: 'note', file: '', line: 0, key: '', text: String(${code}) }`;
  const start = `const fs = require('fs'); const job = JSON.parse(fs.readFileSync(0, 'utf8'));`;
  const tries = 'const tries = (act) => { try { return act(); } catch (error) { return error.code; } };';
  writeFileSync(file, `${start}${tries}console.log(JSON.stringify({ findings: [${finding}] }))`);
  return { reader: async () => ({ file, code: [file] }) };
}

beforeAll(async () => {
  server = new GitServer();
  const url = await server.overSsh();
  const { key, publicKey } = await gitWith().keyPair(undefined, 'skep-shop', signal);
  server.allow(publicKey);
  const hostKeys = (await gitWith().hostKeysOf(url, signal)).map((one) => one.key);
  source = { url, branch: 'main', key, hostKeys };
});
beforeEach(() => server.renew());
afterAll(() => server.stop());

test('reads a commit over SSH, with the usual modes under any umask, and leaves nothing behind', async () => {
  const mounts = '    volumes: [./site.conf:/site.conf:ro, ./www:/www:ro]\n';
  const files = {
    'compose.yaml': web(mounts),
    'real.conf': 'a',
    'site.conf': { link: 'real.conf' },
    'www/a': 'b',
  };
  const commit = server.push({ ...files, unused: { link: server.at('host') } }, 'Add the \x1b[31mshop');
  expect(await gitWith().headOf(source, signal)).toBe(commit);
  const mask = process.umask(0o027);
  const read = await gitWith()
    .read(source, request, undefined, signal)
    .finally(() => process.umask(mask));
  expect(read).toMatchObject({ commit, isRewritten: false, subject: expect.not.stringContaining('\x1b') });
  expect(read.spec?.services[0]?.lrp.files).toMatchObject([
    { path: '/site.conf', mode: '0644' },
    { path: '/www' },
  ]);
  expect(read.spec?.secrets[0]?.base64).toBe(btoa('a'));
  expect([readdirSync(server.at('skep data')), keys().owners()]).toEqual([[], []]);
});

test('the reader cannot read outside files, even through symlinks, write files or spawn processes', async () => {
  writeFileSync(server.at('private'), 'of the server');
  server.push({ out: { link: server.at('private') }, here: { link: '.' }, up: { link: 'here/../key' } });
  const acts = [
    `fs.readFileSync('${server.at('private')}')`,
    `fs.readFileSync('known_hosts')`,
    `fs.readFileSync(job.root + '/out', 'utf8')`,
    `fs.readFileSync(job.root + '/up', 'utf8')`,
    `fs.writeFileSync(job.root + '/new', '')`,
    `require('child_process').execSync('true')`,
    `Object.keys(process.env).filter((name) => name.startsWith('GIT')).length`,
  ];
  const git = gitWith(readerThatSays(`[${acts.map((act) => `tries(() => ${act})`).join()}]`));
  const { findings } = await git.read(source, request, undefined, signal);
  const no = 'ERR_ACCESS_DENIED';
  expect(findings[0]?.text.split(',')).toEqual([no, no, server.at('private'), 'here/../key', no, no, '0']);
});

test('rejects a mount that contains a submodule, or a Git LFS or git-crypt file', async () => {
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 9\n`;
  const mounts = '    volumes: [./theme:/a:ro, ./www:/b:ro, ./www2:/c:ro, ./app.ini:/d:ro]\n';
  const first = server.push({ 'compose.yaml': web(mounts), 'www/logo.png': pointer, 'www2/a': 'b' });
  mkdirSync(server.at('work/theme'));
  server.git('update-index', '--add', '--cacheinfo', `160000,${first},theme`);
  server.push({ 'app.ini': '\0GITCRYPT\0abc', unused: '\0GITCRYPT\0abc' });
  const { spec, findings } = await gitWith().read(source, request, undefined, signal);
  const refused = findings.flatMap(({ severity, text }) => (severity === 'refused' ? text : []));
  expect([spec, ...refused]).toEqual([
    undefined,
    expect.stringContaining('theme is a submodule or Git LFS file'),
    expect.stringContaining('www/logo.png is a submodule or Git LFS file'),
    expect.stringContaining('app.ini is encrypted with git-crypt'),
  ]);
});

test.each([[[]], [['-m', 'Release']]])(
  'reads the commit of git tag %j, and not the branch of that name',
  async (flags) => {
    const git = gitWith(readerThatSays('0'));
    const [first, , commit = ''] = ['1', '2', '3', '4'].map((a) => server.push({ a }, `Step ${a}`));
    server.git('tag', ...flags, 'main', commit);
    server.git('push', '-q', '--tags', server.at('stacks.git'));
    const tag = { ...source, isTag: true };
    expect(await git.headOf(tag, signal)).toBe(commit);
    expect(await git.read(tag, request, first, signal)).toMatchObject({
      commit,
      subject: 'Step 3',
      isRewritten: false,
    });
  },
);

test('distinguishes a force push from a push of several commits', async () => {
  const git = gitWith(readerThatSays('0'));
  const [first] = ['1', '2', '3'].map((a) => server.push({ a }));
  const { commit, isRewritten } = await git.read(source, request, first, signal);
  expect(isRewritten).toBe(false);
  server.git('reset', '-q', '--hard', 'HEAD~');
  server.push({ a: '4' });
  expect(await git.read(source, request, commit, signal)).toMatchObject({ isRewritten: true });
});

test.each([
  ['a download', () => ({ big: randomBytes(400_000) })],
  ['files that compress well', () => ({ big: Buffer.alloc(400_000) })],
  ['many files', () => Object.fromEntries(Array.from({ length: 21 }, (_, at) => [`f${at}`, '']))],
])('rejects an oversized repository: %s', async (_what, files) => {
  server.push(files());
  const git = gitWith({ limits: { bytes: 200_000, files: 20 } });
  await expect(git.read(source, request, undefined, signal)).rejects.toMatchObject({ code: 'TooLarge' });
  expect(readdirSync(server.at('skep data'))).toEqual([]);
});

test('explains a missing repository or branch, a bad key and a changed host key', async () => {
  server.push({ a: '' });
  const git = gitWith();
  const other = await git.keyPair(undefined, 'x', signal);
  const refusal = (change: Partial<Source>) => expect(git.headOf({ ...source, ...change }, signal)).rejects;
  await refusal({ url: `${source.url}-gone` }).toThrow('the repository does not exist');
  await refusal({ branch: 'live' }).toThrow(/has no branch live. Available branches: main.*--branch/);
  await refusal({ key: other.key }).toThrow('rejected the SSH key');
  await refusal({ hostKeys: [other.publicKey] }).toThrow('host key has changed');
  await expect(git.keyPair(other.publicKey, 'x', signal)).rejects.toThrow('private key is invalid');
  expect(await git.keyPair(other.key.trim().replaceAll('\n', '\r\n'), 'x', signal)).toEqual(other);
});

test('keeps the SSH key in memory and cleans up keys left by a killed agent', async () => {
  const [silent, stop] = [createServer(), new AbortController()];
  const url = `ssh://root@127.0.0.1:${await server.listen(silent)}/a`;
  const asking = gitWith().headOf({ ...source, url }, stop.signal);
  await once(silent, 'connection');
  const [own = ''] = keys().owners();
  const [inMemory, onDisk] = [keys().read(own, 'key'), readdirSync(server.at(`skep data/${own}`))];
  stop.abort(new Error('enough'));
  await expect(asking).rejects.toThrow('enough');
  expect([inMemory?.toString(), onDisk]).toEqual([source.key, ['known_hosts']]);
  keys().write('left', 'key', Buffer.from('old'));
  await gitWith().keyPair(undefined, 'x', signal);
  expect(keys().owners()).toEqual([]);
});

test('times out on a slow server and stops ssh', async () => {
  const silent = createServer((socket) => socket.resume());
  const url = `ssh://root@127.0.0.1:${await server.listen(silent)}/a`;
  const closed = once(silent, 'connection').then(([socket]) => once(socket as Socket, 'close'));
  const asking = gitWith({ limits: { askMs: 2_000 } }).headOf({ ...source, url }, signal);
  await expect(asking).rejects.toMatchObject({ code: 'Timeout' });
  await closed;
});

test('authenticates over HTTPS without putting the token on a command line, and does not follow redirects', async () => {
  const commit = server.push({ a: '' });
  const token = { user: 'git', value: 'very-secret' };
  const https = { ...(await server.overHttps('git:very-secret')), branch: 'main', hostKeys: [], token };
  const git = gitWith(readerThatSays('0'));
  expect(await git.read(https, request, undefined, signal)).toMatchObject({ commit });
  const refusal = (change: Partial<Source>) => expect(git.headOf({ ...https, ...change }, signal)).rejects;
  await refusal({ token: { ...token, value: 'old' } }).toThrow('requires a valid token');
  await refusal({ ca: undefined }).toThrow('is not trusted');
  await refusal({ url: https.url.replace('stacks', 'moved') }).toThrow(
    new RegExp(`has moved.* with ${https.url}$`),
  );
  await refusal({ url: https.url.replace(/\.git$/, '') }).toThrow(/requires the URL to end in \.git/);

  const silent = createServer();
  const stop = new AbortController();
  const asking = git.headOf(
    { ...https, url: `https://127.0.0.1:${await server.listen(silent)}/a` },
    stop.signal,
  );
  await once(silent, 'connection');
  const lines = familyOf(String(process.pid))
    .map((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))
    .join();
  stop.abort(new Error('enough'));
  await expect(asking).rejects.toThrow('enough');
  expect(lines).toContain('ls-remote');
  expect(lines).not.toMatch(new RegExp(`very-secret|${btoa('git:very-secret')}`));
});
