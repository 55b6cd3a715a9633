/**
 * Entry point of the watchdog process, which takes the engine address as its argument. Load it only with `await
 * import()`, so the build emits a separate file that Node can run.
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
