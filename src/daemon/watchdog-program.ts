/**
 * The program that does a duty of the watchdog. Load it only with `await import()`: the build then makes it a file of
 * its own, which Node can start. Its argument is the address of the engine.
 */
import { json } from 'node:stream/consumers';
import { dockerRuntime } from '../agent/docker/docker-runtime.ts';
import { type Duty, doDuty } from '../agent/volumes/watchdog.ts';
import { messageOf } from '../base/core/errors.ts';
import { silentLog as log } from '../base/log.ts';
import { systemClock as clock } from '../base/node/system-clock.ts';

export const watchdogProgram = import.meta.filename;

if (import.meta.main) {
  try {
    const runtime = dockerRuntime({ dockerHost: process.argv[2], clock, log });
    await doDuty({ runtime, clock }, (await json(process.stdin)) as Duty, new AbortController().signal);
  } catch (error) {
    process.stderr.write(`${messageOf(error)}\n`);
    process.exitCode = 1;
  }
}
