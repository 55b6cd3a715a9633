/** Finds this host's static busybox, which is mounted into containers that have steps. */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import type { Commands, StepHost, StepTools } from '../steps/ports.ts';
import type { ToolsOptions } from '../steps/tools.ts';

/** Recheck periodically, so installing busybox does not require an agent restart. */
const lookEveryMs = 30_000;
const interpreterHeader = 3;

/** Whether the file is a 64-bit ELF executable without a dynamic loader. */
function isStatic(path: string): boolean {
  const head = Buffer.alloc(2_048);
  try {
    const file = openSync(path, 'r');
    try {
      readSync(file, head);
    } finally {
      closeSync(file);
    }
    if (head.toString('latin1', 0, 5) !== '\x7fELF\x02') return false;
    const [from, size, length] = [head.readUInt32LE(32), head.readUInt16LE(54), head.readUInt16LE(56)];
    return !Array.from({ length }, (_, at) => head.readUInt32LE(from + at * size)).includes(
      interpreterHeader,
    );
  } catch {
    return false;
  }
}

/** Finds the BusyBox binary, which Alpine calls busybox.static. */
export const findBusybox = (searchPath = process.env['PATH'] ?? ''): string | undefined =>
  [...searchPath.split(':'), '/bin']
    .flatMap((directory) => [join(directory, 'busybox'), join(directory, 'busybox.static')])
    .find((path) => existsSync(path) && isStatic(path));

export function stepHost(
  options: Omit<ToolsOptions, 'busybox' | 'commands'>,
  commands: () => Promise<Commands>,
): StepHost {
  let [busybox, lookedAt]: [string | undefined, number] = [undefined, -Infinity];
  let tools: Promise<StepTools> | undefined;
  const load = async (): Promise<StepTools> => {
    busybox = findBusybox();
    if (busybox === undefined)
      throw new SkepError(
        'InvalidConfig',
        'this host has no static busybox. To install it: apt-get install busybox-static',
      );
    return (await import('../steps/tools.ts')).setUpStepTools({
      ...options,
      busybox,
      commands: await commands(),
    });
  };
  return {
    isUsable() {
      const now = options.clock.monotonic();
      if (busybox === undefined && now - lookedAt >= lookEveryMs) [busybox, lookedAt] = [findBusybox(), now];
      return busybox !== undefined;
    },
    tools: () =>
      (tools ??= load().catch((error: unknown) => {
        tools = undefined;
        throw error;
      })),
  };
}
