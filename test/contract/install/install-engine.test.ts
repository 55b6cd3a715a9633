/** Tests which container engine install.sh selects, using stub commands. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';

const part = fileURLToPath(new URL('../../../packaging/install/engine.sh', import.meta.url));
const docker = 'case $1 in --version) echo Docker version 20.10 ;; *) echo 20.10 ;; esac';
const dockerAway = 'case $1 in --version) echo Docker version 20.10 ;; *) exit 1 ;; esac';
/** Mimics the podman-docker package, whose command works without a running service. */
const podmanDocker = 'case $1 in --version) echo podman version 4.3.1 ;; *) echo 4.3.1 ;; esac';
/** Podman works without its service, except when it is called through the socket. */
const podman = '[ "$1" = --url ] && echo 4.3.1';
const podmanAway = '[ "$1" != --url ]';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-install-engine-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ['Docker', { docker }, 'docker Docker 20.10'],
  ['Docker, with Podman also installed', { docker, podman }, 'docker Docker 20.10'],
  ['Podman', { podman }, 'podman Podman 4.3.1'],
  ['Podman, when Docker does not respond', { docker: dockerAway, podman }, 'podman Podman 4.3.1'],
  ['Podman installed as docker', { docker: podmanDocker, podman }, 'podman Podman 4.3.1'],
  ['Podman installed as docker, with an inactive socket', { docker: podmanDocker, podman: podmanAway }, ''],
])('%s', async (_, commands, found) => {
  for (const [name, text] of Object.entries(commands)) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`);
    chmodSync(join(folder, name), 0o755);
  }
  const socket = join(folder, 'podman.sock');
  const server = createServer().listen(socket);
  try {
    const script = `
      have() { [ -x "${folder}/$1" ]; }
      timeout() { shift; "$@"; }
      RUN=/nonexistent LOG=/nonexistent/log
      . "${part}"
      PODMAN_SOCKET="${socket}"
      if find_engine; then echo "$ENGINE $ENGINE_NAME"; fi`;
    const env = { PATH: `${folder}:/usr/bin:/bin` };
    expect(execFileSync('sh', ['-euc', script], { env, encoding: 'utf8' }).trim()).toBe(found);
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
});

test.each([
  ['a host that never had Docker gets live-restore', ':', '', '{ "live-restore": true }'],
  ["the user's settings are kept", 'mkdir etc; echo mine >etc/daemon.json', '', 'mine'],
  [
    'a host with existing Docker data, possibly from a Swarm, does not get live-restore',
    'mkdir -p data/swarm',
    '',
    'none',
  ],
  ['an empty data disk does not count as existing data', 'mkdir data', '', '{ "live-restore": true }'],
  [
    'a Docker that the user installed does not get live-restore',
    'have() { [ "$1" = dockerd ]; }',
    '',
    'none',
  ],
  ['uninstalling Docker removes the setting', ':', 'remove_docker_settings', 'none'],
  ['uninstalling keeps an edited file', ':', 'echo mine >etc/daemon.json; remove_docker_settings', 'mine'],
])('%s', (_, before, after, settings) => {
  const script = `
    RUN=. LOG=./log WORK=. DRY_RUN=1
    . "${part}"
    DOCKER_SETTINGS=$PWD/etc/daemon.json DOCKER_DATA=$PWD/data
    for name in have find_engine podman_can_start; do eval "$name() { false; }"; done
    for name in change apt_install apt_try start_docker note made was_made; do eval "$name() { true; }"; done
    write_file() { cp "$1" "$2"; }
    make_folder() { mkdir -p "$1"; }
    ${before}
    ready_engine
    ${after}
    cat etc/daemon.json 2>/dev/null || echo none`;
  expect(execFileSync('sh', ['-euc', script], { cwd: folder, encoding: 'utf8' }).trim()).toBe(settings);
});
