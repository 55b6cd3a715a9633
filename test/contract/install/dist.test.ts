/** `npm run release` and `npm run dist` in a network namespace without a network. Local files stand in for the registries. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { run } from '../../kit/e2e-cluster.ts';
import { otherCheckout } from '../../kit/install/install.ts';

const timeoutMs = 600_000;
const work = mkdtempSync(join(tmpdir(), 'skep-dist-'));
const source = otherCheckout();
const { version } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8')) as { version: string };
const nodeLicence = readFileSync(
  join(source, `node_modules/node-linux-${process.arch}/LICENSE`),
  'utf8',
).trim();

afterAll(() => {
  for (const directory of [work, source]) rmSync(directory, { recursive: true, force: true });
});

async function runOffline(script: string): Promise<string> {
  const options = { env: { ...process.env, npm_config_offline: 'true' }, deadlineMs: timeoutMs };
  const { code, stdout, stderr } = await run(
    'unshare',
    ['--net', 'sh', '-ec', `cd ${work}; ${script}`],
    options,
  );
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(work, path)), { recursive: true });
  writeFileSync(join(work, path), text, { mode: 0o755 });
}

const readNotices = (file: string): Promise<string> =>
  runOffline(
    `tail -c $(head -n 11 ${file} | sed -n 's/^#payload-bytes //p') ${file} | tar -xzO THIRD-PARTY-NOTICES.txt`,
  );

/** Serves an etcd package with one library, and the npm packages for the other architecture. */
function writeRegistries(): void {
  const control = 'Version: 3.5.99-1\nArchitecture: all\nMaintainer: test\nDescription: test\n';
  write('etcd-server/DEBIAN/control', `Package: etcd-server\n${control}Built-Using: raft (= 1.2)\n`);
  write('raft-dev/DEBIAN/control', `Package: raft-dev\n${control}`);
  for (const name of ['etcd-server', 'raft-dev'])
    write(`${name}/usr/share/doc/${name}/copyright`, `terms of ${name}`);
  for (const path of ['etcd-server/usr/bin/etcd', 'package/bin/node', 'package/pty.node']) write(path, path);

  const original = `PATH='${process.env['PATH']}' exec`;
  const commands = {
    'apt-cache': "printf 'Package: raft-dev\\nSource: raft\\n'",
    'apt-get': `for last; do :; done; [ $last = update ] || dpkg-deb -b ${work}/\${last%:*} .`,
    npm: `case "$*" in *-linux-*@*) tar -czf "$4/other.tgz" -C ${work} package ;; *) ${original} npm "$@" ;; esac`,
    // Compressing Node at the highest level takes half a minute.
    gzip: `${original} gzip "$@" -1`,
  };
  for (const [name, script] of Object.entries(commands)) write(`bin/${name}`, `#!/bin/sh\n${script}\n`);
}

test(
  'a release builds offline, with the notices of Node, etcd and the bundled libraries',
  async () => {
    await runOffline(`cd ${source}; npm run release -- --fast --out ${work}/offline`);

    const notices = await readNotices(`offline/skep-${version}-linux-${process.arch}.run`);
    const etcdLicence = readFileSync('/usr/share/doc/etcd-server/copyright', 'utf8').trim();
    for (const text of [nodeLicence, etcdLicence, '\nzod ']) expect(notices).toContain(text);
  },
  timeoutMs,
);

test(
  'one command builds the npm package, signed release files with all notices, and checksums',
  async () => {
    writeRegistries();
    write(
      'key.pem',
      generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    );
    await runOffline(`npm=$(command -v npm); cd ${source}
    PATH=${work}/bin:$PATH SKEP_RELEASE_KEY=${work}/key.pem $npm run dist -- --out ${work}/public`);

    const releases = ['x64', 'arm64'].map((arch) => `skep-${version}-linux-${arch}.run`);
    const verified = await runOffline('cd public; sha256sum -c SHA256SUMS');
    expect(verified).toBe([`skep-${version}.tgz`, ...releases].map((file) => `${file}: OK\n`).join(''));
    expect(await runOffline('tar -tf public/*.tgz')).toContain('package/dist/THIRD-PARTY-NOTICES.txt');

    for (const file of releases.map((name) => `public/${name}`)) {
      await runOffline(`openssl pkeyutl -verify -inkey key.pem -rawin -in ${file} -sigfile ${file}.sig`);
      const notices = await readNotices(file);
      for (const text of [nodeLicence, 'terms of etcd-server', 'terms of raft-dev'])
        expect(notices).toContain(text);
    }
  },
  timeoutMs,
);
