/**
 * Finds file writes that bypass the crash-safe helpers: src/base/durable.ts in the program, and
 * packaging/install/disk.sh in the installer.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isTest, root, sources, withoutComments } from './sources.ts';

/** Maps each file to its permitted calls, and the reason why they are safe in a power cut. */
const exceptions: Readonly<Record<string, readonly [calls: string, reason: string]>> = {
  'src/server/routes/acme/lego.ts': ['writeFile', 'the input of one run of lego'],
  'src/server/gitops/git/session.ts': ['writeFile', 'the input of one run of git'],
  'src/base/durable.ts': ['open rename writeFile', 'the one way'],
  'src/agent/copy/spool.ts': ['open', 'a temporary file without a name'],
  'src/cli/copy/unpack.ts': ['open rename writeFile', 'a copy, as cp makes one; the original stays'],
  'src/agent/docker/archive-files.ts': ['open', 'a temporary file without a name'],
  'src/agent/docker/layer-copy.ts': ['writeFile', 'an empty placeholder for a mount'],
  'src/agent/host/database-files.ts': ['open', 'it only reads'],
  'src/agent/host/digest-main.ts': ['open', 'only reads, and follows no link'],
  'src/agent/host/directory-tree.ts': ['open', 'only reads, and follows no link'],
  'src/agent/host/host-probe.ts': ['open', 'measures the disk'],
  'src/agent/host/host-watch.ts': ['open', 'tries the disk'],
  'src/agent/host/image-files.ts': ['open', 'only reads, and follows no link'],
  'src/agent/host/layer-spool.ts': ['open', 'a cache, compared with its digest before use'],
  'src/agent/host/metric-files.ts': ['appendFile', 'rows with checksums; a cut loses the last minutes'],
  'src/agent/host/point-directories.ts': [
    'writeFile',
    'part of a draft, which is flushed before it gets a label',
  ],
  'src/agent/host/pty-shell.ts': ['writeFile', '/proc'],
  'src/agent/host/rsync-copier.ts': ['writeFile', 'the input of one run of rsync'],
  'src/agent/host/saved-digests.ts': ['open', 'only reads'],
  'src/agent/host/secret-directory.ts': ['writeFile', 'a tmpfs'],
  'src/agent/host/volume-directories.ts': [
    'copyFile rename writeFile',
    'a probe, a removal, and notes of pauses, which a cut ends',
  ],
  'src/agent/logs/log-archive.ts': [
    'open',
    "blocks with checksums; the engine's log has their lines until the sync",
  ],
  'src/agent/logs/search/search-main.ts': ['writeFile', '/proc'],
  'src/base/node/line-file.ts': ['appendFile rename', 'a log'],
  'src/base/node/prove-user.ts': ['open', 'the proof for one connection'],
  'src/base/cpu-share.ts': ['writeFile', '/proc'],
  'src/cli/run/known-layers.ts': ['writeFile', 'a cache; a damaged one counts as empty'],
  'src/cli/run/restore/read-backup.ts': ['createWriteStream', 'a copy of a backup, for one command'],
  'src/cli/run/local-cluster.ts': [
    'open writeFile',
    'logs and settings of `skep dev`, written at each start',
  ],
  'src/daemon/process.ts': ['writeFile', '/proc'],
  'src/daemon/reload.ts': ['writeFile', 'the answer to one reload, beside the socket'],
  'src/router/dns/name-server.ts': ['open writeFile', 'a log and a pid'],
  'src/router/kernel/keepalived.ts': ['open', 'a log'],
  'src/router/dns/resolv-files.ts': ['writeFile', 'files that end with their containers'],
  'src/daemon/data-directory.ts': ['writeFile', 'a probe and a pid'],
  'src/daemon/recover.ts': ['cp', 'syncTree follows'],
  'src/store/etcd/data-directory.ts': ['open', 'tries the disk'],
  'src/store/etcd/etcd-process.ts': ['open', 'a log'],
  'src/store/etcd/hand-over.ts': ['copyFile', 'a log'],
  'src/tui/blessed/process-host.ts': ['writeFile', 'the report of a crash'],
  'src/tui/blessed/writer.ts': ['open', 'the terminal'],
  'src/client/editor.ts': ['writeFile', 'a temporary file for the editor'],
};

const writers = /^(writeFile|appendFile|createWriteStream|copyFile|cp|rename|open)(?:Sync)?$/;
const fsImports = /import\s+(?:(?:\*\s+as\s+)?(\w+)|\{([^}]*)\})\s+from\s+'node:fs(?:\/promises)?'/g;
const onlyReads = /^[^,]*$|, 'r'$|, constants\.O_RDONLY\b/;

/** Maps each local name to the node:fs function it refers to. */
function namesOfFs(code: string): [string, string][] {
  return [...code.matchAll(fsImports)].flatMap(([, whole, list = '']): [string, string][] => {
    if (whole !== undefined) {
      const used = code.matchAll(new RegExp(`\\b${whole}\\.(?:promises\\.)?(\\w+)`, 'g'));
      return [...used].map(([name, real = '']) => [name, real]);
    }
    return list.split(',').map((one) => {
      const [real = '', name = real] = one.trim().split(/\s+as\s+/);
      return [name, real];
    });
  });
}

/** Returns the write functions that a file uses, without the `Sync` suffix. */
function writesOf(text: string): string {
  const code = withoutComments(text);
  const found = namesOfFs(code).flatMap(([name, real]) => {
    const call = writers.exec(real)?.[1];
    if (call !== 'open') return call ?? [];
    const uses = [...code.matchAll(new RegExp(`(?<![.\\w])${name}\\(((?:[^()]|\\([^()]*\\))*)\\)`, 'g'))];
    return uses.some(([, given = '']) => !onlyReads.test(given.replace(/\([^()]*\)/g, ''))) ? call : [];
  });
  return [...new Set(found)].sort().join(' ');
}

test('the program writes files through src/base/durable.ts, apart from the listed exceptions', () => {
  const found = sources('src')
    .filter(({ path }) => !isTest(path))
    .map(({ path, text }) => [path, writesOf(text)])
    .filter(([, calls]) => calls !== '');
  const listed = Object.entries(exceptions).map(([path, [calls]]) => [path, calls]);
  expect(Object.fromEntries(found)).toEqual(Object.fromEntries(listed));
});

test.each([
  ["import { renameSync, writeFileSync as put } from 'node:fs';", 'rename writeFile'],
  ["import * as fs from 'node:fs/promises';\nawait fs.appendFile(a, b);", 'appendFile'],
  ["import fs from 'node:fs';\nawait fs.promises.cp(a, b);", 'cp'],
  ["import { open } from 'node:fs/promises';\nawait open(join(a, b), 'w');", 'open'],
  ["import { openSync } from 'node:fs';\nopenSync(a, flags);", 'open'],
  ["import { open, readFile } from 'node:fs/promises';\nawait open(join(a, b));\nawait open(a, 'r');", ''],
])('detects the write calls in: %s', (text, calls) => {
  expect(writesOf(text)).toBe(calls);
});

/** The paths that the installer may write to directly, and why. */
const looseTargets: readonly (readonly [target: RegExp, reason: string])[] = [
  [/^\$WORK\b|^\/dev\/null$/, 'lasts for one run'],
  [/^\$(LOG|LOG_FILE|DOCKERD_LOG|PID_FILE|DOCKERD_PID)$/, 'a log or a pid'],
  [/^\$(STAGE|BUILD)\b|^\$OPT\/\.current\.new$/, 'a draft; move_tree or move_file follows'],
  [/^\$(UNDO|STATE\/made)$/, 'only touched; add_line syncs it'],
];

/** The paths that a script writes to, by a redirection or as the last word of a command that writes. */
function targetsOf(script: string): string[] {
  const code = script.replace(/^\s*#.*$/gm, '').replace(/'[^'\n]*'/g, "''");
  const redirected = [...code.matchAll(/>>? ?("[^"]*"|[$/][^\s;)]*)/g)];
  const commands = [
    ...code.matchAll(
      /(?:^|[;&|({]|then|else|do|quietly)\s*(?:cp|mv|ln|tee|touch|dd|install -\w+|sed -i) ([^;&|\n]*)/gm,
    ),
  ];
  return [...redirected, ...commands].map(([, words = '']) =>
    (
      words
        .replace(/ \d?>.*/, '')
        .trim()
        .split(' ')
        .at(-1) ?? ''
    ).replace(/"\)?/g, ''),
  );
}

test('the installer writes files through packaging/install/disk.sh, apart from the listed exceptions', () => {
  const parts = readdirSync(`${root}packaging/install`).filter((name) => name !== 'disk.sh');
  const loose = ['install.sh', ...parts.map((name) => `packaging/install/${name}`)].flatMap((path) =>
    targetsOf(readFileSync(`${root}${path}`, 'utf8'))
      .filter((target) => !looseTargets.some(([allowed]) => allowed.test(target)))
      .map((target) => `${path}: ${target}`),
  );
  expect(loose).toEqual([]);
});

test.each([
  ['echo a >"$CONFIG"', ['$CONFIG']],
  ['if a; then mv -f "$WORK/a" "$UNIT"; fi', ['$UNIT']],
  ['a | tee /etc/b >>$STATE/c 2>&1', ['$STATE/c', '/etc/b']],
])('detects the write targets in: %s', (line, targets) => {
  expect(targetsOf(line)).toEqual(targets);
});
