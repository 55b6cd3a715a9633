/** The entry point of `skep`. Commands reach the process only through `Io`, which tests replace. */

import { existsSync, fstatSync } from 'node:fs';
import { writeDurablySync } from '../base/durable.ts';
import { proveUser } from '../base/node/prove-user.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { version } from '../base/node/version.ts';
import { waitForDistantPeers } from '../base/outgoing/distant-peers.ts';
import { readSmallFile } from '../base/small-file.ts';
import type { Dial } from '../base/socket.ts';
import { contextFiles } from './run/context-files.ts';
import { runLine } from './run/line.ts';
import type { Io, OutStream } from './terminal/io.ts';

/** Runs one command line, without the program's name. Returns the exit status. */
export const main = (argv: readonly string[], io: Io): Promise<number> => runLine(argv, io);

/** A serial console, `docker exec -t` and some CI systems report a terminal size of 0×0. */
export function withSize<T extends OutStream>(stream: T): T {
  if (stream.isTTY !== true) return stream;
  return Object.assign(stream, { columns: stream.columns || 80, rows: stream.rows || 24 });
}

function processIo(): Io {
  return {
    stdout: withSize(process.stdout),
    stderr: withSize(process.stderr),
    // Lazy, because opening stdin slows down every command.
    get stdin() {
      return process.stdin;
    },
    hasPipedInput: () => !fstatSync(0).isCharacterDevice(),
    env: process.env,
    onSignal(name, run) {
      process.on(name, run);
      return () => process.off(name, run);
    },
    exists: existsSync,
    readBytes: readSmallFile,
    clock: systemClock,
    dial,
    // Request IDs need not be secure, and loading `node:crypto` would slow down startup.
    newRequestId: () =>
      Array.from({ length: 16 }, () => Math.floor(Math.random() * 16).toString(16)).join(''),
    version: version(),
    prove: proveUser,
    contexts: contextFiles(process.env),
    async makeRequest(name) {
      const { x509Maker } = await import('../base/node/x509-maker.ts');
      return await x509Maker.request(name);
    },
    writeSecret: (path, text) => writeDurablySync(path, text, { isNew: true }),
    // Best effort: without stty, most full-screen programs still work because they position the cursor themselves.
    passNewlines() {
      const { spawnSync } = process.getBuiltinModule('node:child_process');
      spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] });
    },
    openImages: async (from, signal) => (await import('./run/open-images.ts')).openImages(from, signal),
    backups: async () => (await import('./run/restore/read-backup.ts')).backups,
    localEngine: async (signal) => (await import('./run/local-engine.ts')).localEngine(signal),
    offsetMinutes: (at) => new Date(at).getTimezoneOffset(),
  };
}

/** Loads `ws` lazily, since only streaming commands need it. */
const dial: Dial = async (url, options) => {
  const { wsDial } = await import('../base/node/ws-socket.ts');
  return await wsDial(url, options);
};

/**
 * Exits quietly when the pipe closes, as with `| head`. `skep agent` and `skep dev` keep running: Ctrl-C in
 * `skep dev | tee log` kills tee first, and skep must still stop the cluster. `skep storage-step` must outlive its SSH
 * connection.
 */
function handleClosedPipe(verb: string | undefined): void {
  const keepsRunning = verb === 'dev' || verb === 'agent' || verb === 'storage-step';
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (!keepsRunning) process.exit(error.code === 'EPIPE' ? 0 : 1);
    });
  }
}

if (import.meta.main) {
  handleClosedPipe(process.argv[2]);
  waitForDistantPeers();
  const code = await main(process.argv.slice(2), processIo());
  if (code !== 0) process.exitCode = code;
}
