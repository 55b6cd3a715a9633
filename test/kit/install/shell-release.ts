/**
 * Release files whose agent is a shell script and whose Node is a shell. They install in well under a second, so a test
 * can kill install.sh at every point. Command wrappers count its operations and kill its process group at a chosen one.
 * Used by test/e2e/install/installer-faults.test.ts.
 */

import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { copyInstaller, writeShare } from '../../../scripts/install-script.ts';
import { archive, releaseBytes, writeSums } from '../../../scripts/release-file.ts';
import { generatedMark } from '../../../src/cli/completion/scripts.ts';
import { checkout } from './install.ts';

/** Imitates the commands that install.sh calls. The installation root is derived from $0. */
const program = (version: string, agent: string): string => `
root=\${0%%/opt/skep/*}
case "$*" in
  --version) echo ${version} ;;
  agent*)
    # The agent's commands do not count as deeds of install.sh.
    unset DEEDS_GROUP
    mkdir -p "$root/var/lib/skep"
    echo '{"clusterId": "shell"}' >"$root/var/lib/skep/cluster.json"
    # As a cell alone says it; install.sh asks a server otherwise.
    echo presence.registered
    ${agent}
    [ -p "$root/run/skep/skep.sock" ] || mkfifo "$root/run/skep/skep.sock"
    echo $$ >"$root/run/skep/serving-agent.pid"
    read -r line <"$root/run/skep/skep.sock"
    ;;
  *'status -o json')
    read -r agent <"$root/run/skep/agent.pid"
    # One that is about to end answers nothing.
    read -r serving <"$root/run/skep/serving-agent.pid"
    [ "$agent" = "$serving" ] && kill -0 "$agent" || exit 7
    printf '{\\n  "leader": {\\n  "cells": {\\n    "present": 1\\n'
    ;;
  status) ! grep -q '^server: auto' "$root/etc/skep/agent.yaml" ;;
  'debug newer'*) [ ! -e "$root/newer" ] || . "$root/newer" ;;
  'cells -o name') echo one ;;
esac
`;

export interface ShellReleases {
  /** The signing key. The release files pin its public key. */
  readonly key: KeyObject;
  /**
   * Returns the path of a full, signed release.
   * @param agent shell code that the agent runs at startup
   */
  make(version: string, agent?: string): string;
}

export function shellReleases(folder: string): ShellReleases {
  const { privateKey } = generateKeyPairSync('ed25519');
  return {
    key: privateKey,
    make(version, agent = ':') {
      const copy = join(folder, `shell-${version}`);
      mkdirSync(copy, { recursive: true });
      copyInstaller(checkout, copy);
      writeShare(copy, `${generatedMark} ${version}\n`);
      appendFileSync(join(copy, 'packaging/agent.yaml'), `# of ${version}\n`);
      writeFileSync(join(copy, 'package.json'), `{\n  "name": "skep",\n  "version": "${version}"\n}\n`);
      writeFileSync(join(copy, 'skep.mjs'), program(version, agent));
      copyFileSync(realpathSync('/bin/sh'), join(copy, 'node'));
      const sums = writeSums(copy);
      const payload = archive(copy, join(folder, 'shell.tgz'), 1);
      const about = { version, arch: process.arch, node: '24.0.0', etcd: '3.4.0' };
      const file = join(folder, `shell-${version}.run`);
      writeFileSync(file, releaseBytes(checkout, about, payload, sums, privateKey));
      rmSync(copy, { recursive: true });
      return file;
    },
  };
}

/**
 * The commands that modify the machine or query the agent. `sync` is omitted, because a kill cannot reveal its effect.
 */
const counted = [
  'chmod',
  'cp',
  'gzip',
  'ln',
  'mkdir',
  'mktemp',
  'mv',
  'rm',
  'rmdir',
  'setsid',
  'tar',
  'timeout',
  'touch',
];

/** Records the commands that install.sh runs. */
export interface InstallerSpy {
  /** The directory to prepend to PATH. It also contains a `docker` stub. */
  readonly path: string;
  /** The file to pass to `--log`. It shows which step a run is in. */
  readonly log: string;
  /** Returns the commands that install.sh ran, in order, with their step numbers. */
  done(): { readonly step: number; readonly command: string }[];
  /**
   * Resets the count.
   * @param killAt the 1-based command before which to kill the run, or undefined to let it finish
   */
  reset(killAt: number | undefined): NodeJS.ProcessEnv;
}

export function spyOnInstaller(folder: string): InstallerSpy {
  const path = join(folder, 'deeds');
  const calls = join(folder, 'calls');
  const log = join(folder, 'log');
  mkdirSync(path);
  for (const command of counted) {
    const real = execFileSync('sh', ['-c', `command -v ${command}`], { encoding: 'utf8' }).trim();
    const body = [
      '#!/bin/sh',
      '[ -n "$DEEDS_GROUP" ] || exec ' + `${real} "$@"`,
      'step=0; while read -r _ _ word _; do [ "$word" != step ] || step=$((step + 1)); done <"$DEEDS_LOG"',
      'count=1; last=; while read -r line; do count=$((count + 1)); last=$line; done <"$DEEDS_CALLS"',
      // install.sh polls until the agent responds. Count that once, so that every run records the same commands.
      ...(command === 'timeout' ? [`[ "$last" != "$step timeout" ] || exec ${real} "$@"`] : []),
      `echo "$step ${command}" >>"$DEEDS_CALLS"`,
      '[ "$count" -lt "$DEEDS_KILL_AT" ] || kill -s KILL -- "-$DEEDS_GROUP"',
      `exec ${real} "$@"`,
    ];
    writeFileSync(join(path, command), `${body.join('\n')}\n`, { mode: 0o755 });
  }
  writeFileSync(join(path, 'docker'), '#!/bin/sh\n[ "$1" != version ] || echo 1.0\n', { mode: 0o755 });
  return {
    path,
    log,
    done() {
      const lines = readFileSync(calls, 'utf8').split('\n').filter(Boolean);
      return lines.map((line) => ({ step: Number(line.split(' ')[0]), command: line.split(' ')[1] ?? '' }));
    },
    reset(killAt) {
      for (const file of [calls, log]) writeFileSync(file, '');
      return { DEEDS_CALLS: calls, DEEDS_LOG: log, DEEDS_KILL_AT: String(killAt ?? 1_000_000) };
    },
  };
}
