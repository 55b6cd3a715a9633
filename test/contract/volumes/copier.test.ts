/** The Copier contract, for rsync and the fake, followed by tests that need real files. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { rsyncCopier } from '../../../src/agent/host/rsync-copier.ts';
import type { Copier, Listed } from '../../../src/agent/volumes/copier.ts';
import { changesBetween, type Held } from '../../../src/agent/volumes/core/changes.ts';
import { type CopyRun, runsFor } from '../../../src/agent/volumes/core/copy-runs.ts';
import { totalsOf } from '../../../src/agent/volumes/core/listing.ts';
import { tallyContent } from '../../../src/agent/volumes/each-directory.ts';
import { CopyWire } from '../../../src/base/copy-wire.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { socketPair } from '../../kit/socket-pair.ts';
import { fakeCopier } from '../../kit/volumes/fake-copier.ts';
import { fakeVolumeDirectories } from '../../kit/volumes/fake-volume-directories.ts';
import { pathAsInService } from '../../kit/volumes/service-capabilities.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';

const { signal } = new AbortController();
const root = fs.mkdtempSync(join(tmpdir(), 'skep copier %HOME% '));
afterAll(() => fs.rmSync(root, { recursive: true }));

const rsync = rsyncCopier(systemClock, pathAsInService(root, 'rsync'));
const whole: CopyRun = { byContent: true, hasLinks: false, isLive: false };

/** Runs a copy. The receiver's error takes precedence, as on a server. */
async function copy(copier: Copier, from: string, to: string, run = whole): Promise<void> {
  const { left, right } = socketPair();
  const [sender, receiver] = [new CopyWire(left, systemClock), new CopyWire(right, systemClock)];
  const ends = await Promise.allSettled([
    copier.receive(to, receiver.line(), signal).catch((error: unknown) => {
      receiver.close();
      throw error;
    }),
    copier.send(from, run, sender.line(), signal).finally(() => sender.close()),
  ]);
  for (const end of ends) if (end.status === 'rejected') throw end.reason;
}

const folder = (): string => fs.mkdtempSync(join(root, 'set'));
const shell = (cwd: string, script: string): string =>
  execFileSync('sh', ['-ec', script], { cwd, encoding: 'latin1' });

function real() {
  const make = async (files: Record<string, string>) => {
    const path = folder();
    for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(path, name), text);
    return path;
  };
  const read = (path: string) =>
    Object.fromEntries(fs.readdirSync(path).map((name) => [name, fs.readFileSync(join(path, name), 'utf8')]));
  return { copier: rsync, make, read };
}

function fake() {
  const folders = fakeVolumeDirectories(systemClock);
  const make = async (files: Record<string, string>) => {
    const id = `set-${folders.sets.size}`;
    await folders.begin({ id, volumeId: 'v', domain: 'default', name: 'data', epoch: 1 });
    for (const [name, text] of Object.entries(files)) folders.sets.get(id)?.files.set(name, text);
    return folders.pathOf(id);
  };
  const read = (path: string) =>
    Object.fromEntries(folders.sets.get(path.split('/').at(-2) ?? '')?.files ?? []);
  return { copier: fakeCopier(folders, systemClock), make, read };
}

describe.each([
  { name: 'rsync', world: real },
  { name: 'the fake', world: fake },
])('$name', ({ world }) => {
  test('makes the target match the source, with the same fingerprint', async () => {
    const { copier, make, read } = world();
    const [from, to] = [await make({ a: 'new', b: 'more' }), await make({ a: 'old', gone: 'x' })];
    const printOf = async (path: string) => {
      const { listing } = await copier.list(path, {}, signal);
      return await (await copier.prover(path, root, true)).prove(listing, 0, signal);
    };
    await copier.check(signal);
    expect((await printOf(to)).text).not.toBe((await printOf(from)).text);
    await copy(copier, from, to);
    expect(read(to)).toEqual({ a: 'new', b: 'more' });
    expect(await printOf(to)).toEqual(await printOf(from));
  });

  test('does not treat a missing directory as empty', async () => {
    const { copier, make } = world();
    await expect(copier.list(`${await make({})}-no`, { isLive: true }, signal)).rejects.toThrow(
      'No such file',
    );
  });
});

test('rsync does not stall when checksums arrive faster than it reads them', async () => {
  const [from, to] = [folder(), folder()];
  shell(from, 'head -c 8M /dev/urandom >0; for name in $(seq 60); do echo $name >$name; done');
  shell(to, 'for name in $(seq 0 60); do truncate -s 4M $name; done');
  await copy(rsync, from, to);
  expect(shell(to, 'cat * | cksum')).toBe(shell(from, 'cat * | cksum'));
});

const contentOf = async (path: string) =>
  tallyContent((await rsync.list(path, {}, signal)).listing, systemClock, signal);

/** Returns a function that performs one sync pass, as a sender would, and returns its rsync runs. */
function passes(from: string, to: string) {
  let held: Held = { listing: new Map(), since: 0 };
  let before: Listed | undefined;
  let hasLinks = false;
  return async (pids: number[] = []) => {
    // Make sure the test's writes predate the next baseline, even with a coarse clock.
    await systemClock.sleep(30, signal);
    const since = Date.now() - 15;
    before = await rsync.list(from, { before, pids }, signal);
    hasLinks ||= totalsOf(before.listing).hasLinks;
    const changes = changesBetween(held, before.listing, before.mapped);
    const content = await tallyContent(changes.files, systemClock, signal);
    const runs = runsFor(changes, content, held.since === 0 ? 'unknown' : 'listed');
    for (const run of runs) await copy(rsync, from, to, { ...run, hasLinks, isLive: false });
    held = { listing: before.listing, since };
    const listing = `find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%p %n %T@\\n' -exec cksum {} ';' | sort`;
    expect(shell(to, listing)).toBe(shell(from, listing));
    return runs;
  };
}

describe('rsync', () => {
  test('later passes send only what changed, and miss nothing', async () => {
    const [from, to] = [folder(), folder()];
    const pass = passes(from, to);
    shell(
      from,
      `mkdir -p a/deep b/deep gone/deep kind; echo 1 >a/deep/f; echo 2 >b/deep/f; touch -r a/deep/f b/deep/f; echo 3 >gone/deep/f
      echo 4 >same; echo 5 >kind/f; echo 6 >file; echo 7 >quiet; ln -s /etc out; mkfifo pipe; chown 999:998 same .; chmod 2750 a; truncate -s 20M sparse
      for name in '#c' ';d' '-e' '*' "$(printf 'n\\nl\\377')"; do echo 8 >"./$name"; done`,
    );
    await pass();
    expect(fs.statSync(join(to, 'sparse')).blocks).toBeLessThan(100);
    expect(await pass()).toEqual([]);
    shell(
      from,
      `cp -p same ../was; echo x >same; touch -r ../was same; mv a c; mv b a; mv c b; rm -r gone kind file out; echo 9 >kind
      mkdir file out; echo 10 >file/f; echo 11 >out/skep-copy-test
      for name in '#c' ';d' '-e' '*' "$(printf 'n\\nl\\377')"; do cp -p "./$name" ../was; echo 9 >"./$name"; touch -r ../was "./$name"; done`,
    );
    expect((await pass())[0]?.paths).toSatisfy((paths) => paths.includes('same') && !paths.includes('quiet'));
  });

  test.each([
    ['seq 2000000', true],
    ['head -c 12M /dev/urandom', false],
  ])('compresses the output of %s in transit: %s', async (command, isCompressed) => {
    const [from, to] = [folder(), folder()];
    shell(from, `${command} >file; : >../calls`);
    const content = await contentOf(from);
    await copy(rsync, from, to, { ...whole, isLive: true, content });
    expect(shell(root, 'cat calls').includes('--compress')).toBe(isCompressed);
    expect(shell(to, 'cksum file')).toBe(shell(from, 'cksum file'));
  });

  test('a sparse file created during a pass stays sparse', async () => {
    const [from, to] = [folder(), folder()];
    const content = await contentOf(from);
    shell(from, 'truncate -s 20M sparse');
    await copy(rsync, from, to, { ...whole, isLive: true, content });
    expect(fs.readdirSync(to)).toEqual([]);
    await passes(from, to)();
    expect(fs.statSync(join(to, 'sparse')).blocks).toBeLessThan(100);
  });

  test('clears the old tail of a file that now ends in a hole, and still writes other files in place', async () => {
    const [from, to] = [folder(), folder()];
    const pass = passes(from, to);
    shell(from, 'head -c 2M /dev/urandom | tee log >table');
    await pass();
    const inode = fs.statSync(join(to, 'table')).ino;
    shell(from, 'truncate -s 100k log; truncate -s 2M log; echo row >>table; : >../calls');
    await pass();
    expect(fs.statSync(join(to, 'table')).ino).toBe(inode);
    // Only newer versions of rsync handle these two flags together correctly.
    expect(shell(root, 'grep -e --sparse calls')).not.toContain('--inplace');
  });

  test('a file keeps its content when a hard link to it is replaced', async () => {
    const [from, to] = [folder(), folder()];
    const pass = passes(from, to);
    shell(from, 'mkdir d; echo one >a; ln a d/b');
    await pass();
    shell(from, 'rm d/b; echo two >d/b');
    await pass();
    shell(from, 'ln a d/c');
    await pass();
  });

  test('copies a write through a shared mapping that changes no timestamp', async () => {
    const [from, to] = [folder(), folder()];
    const pass = passes(from, to);
    shell(from, 'echo aaaa >mapped');
    const script = `import mmap,sys\nf=open('mapped','r+b'); m=mmap.mmap(f.fileno(),0)\nfor l in sys.stdin.buffer: m[0]=l[0]; print(flush=True)`;
    const writer = spawn('unshare', ['--mount', 'python3', '-c', script], { cwd: from });
    try {
      for (const letter of 'bc') {
        writer.stdin.write(`${letter}\n`);
        await once(writer.stdout, 'data');
        await pass([writer.pid ?? 0]);
      }
    } finally {
      writer.kill();
    }
    expect(fs.readFileSync(join(to, 'mapped'), 'utf8')).toBe('caaa\n');
  });

  test('a path that has changed fails a pass, unless the pass is live', async () => {
    const from = folder();
    shell(from, 'touch file');
    const run = { ...whole, paths: ['no/such', 'file/was-a-folder'] };
    await copy(rsync, from, folder(), { ...run, isLive: true });
    await expect(copy(rsync, from, folder(), run)).rejects.toThrow('link_stat');
  });

  test('does not follow a symlink in the target', async () => {
    const [from, to, outside] = [folder(), folder(), folder()];
    fs.symlinkSync(outside, join(to, 'way'));
    shell(from, 'mkdir way; echo x >way/f');
    await copy(rsync, from, to, { ...whole, paths: ['way/f'] });
    expect(fs.readdirSync(outside)).toEqual([]);
    expect(fs.lstatSync(join(to, 'way')).isDirectory()).toBe(true);
  });

  test('reports a full target disk', async () => {
    const disk = smallDisk(8);
    try {
      const from = folder();
      shell(from, 'head -c 12M /dev/urandom >large');
      await expect(copy(rsync, from, disk.path)).rejects.toMatchObject({
        code: 'InsufficientResources',
        message: 'its disk is full',
      });
    } finally {
      await disk.close();
    }
  });

  test('rejects with the abort reason even if the receiver never responds', async () => {
    const stop = new AbortController();
    const line = new CopyWire(socketPair().left, systemClock).line();
    const write = async () => stop.abort(new Error('the pause is over'));
    await expect(rsync.send(folder(), whole, { ...line, write }, stop.signal)).rejects.toThrow(
      'the pause is over',
    );
  });

  test('a host without rsync reports what to install', async () => {
    await expect(rsyncCopier(systemClock, folder()).check(signal)).rejects.toMatchObject({
      message: 'rsync is not installed',
      hint: 'install rsync on that host: apt-get install rsync',
    });
  });
});
