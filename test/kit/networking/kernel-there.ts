/** Gives code outside a network namespace access to that namespace's kernel adapter. */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { Kernel } from '../../../src/router/kernel-port.ts';
import type { Namespace } from './namespaces.ts';

export interface KernelCall {
  readonly id: number;
  readonly method: keyof Kernel;
  readonly args: readonly unknown[];
}

interface Answer {
  readonly id?: number;
  readonly result?: unknown;
  readonly error?: string;
  readonly event?: 'rules' | 'links';
}

const program = fileURLToPath(new URL('./kernel-program.ts', import.meta.url));

/** @param folder where the rules are saved for the next start */
export function kernelThere(space: Namespace, folder: string): Kernel {
  // /sys shows the interfaces of the namespace in which it was mounted.
  const withOwnSys = ['--mount', 'sh', '-c', 'mount -t sysfs -o ro sysfs /sys && exec "$@"', 'sh'];
  const child = space.spawn('unshare', [...withOwnSys, process.execPath, program, folder]);
  const calls = new Map<number, PromiseWithResolvers<unknown>>();
  let changed: Parameters<Kernel['watch']>[0] | undefined;
  createInterface(child.stdout as NodeJS.ReadableStream).on('line', (line) => {
    const { id, result, error, event } = JSON.parse(line) as Answer;
    if (event !== undefined) return changed?.[event]();
    const call = calls.get(id ?? -1);
    if (error === undefined) call?.resolve(result);
    else call?.reject(new SkepError('Unavailable', error));
  });
  const ask =
    (method: keyof Kernel) =>
    async (...all: unknown[]): Promise<never> => {
      const id = calls.size;
      const call = Promise.withResolvers<unknown>();
      calls.set(id, call);
      const args = all.filter((one) => !isOptions(one)).map((one) => (one instanceof Set ? [...one] : one));
      child.stdin?.write(`${JSON.stringify({ id, method, args } satisfies KernelCall)}\n`);
      return (await call.promise) as never;
    };
  return {
    obstacle: ask('obstacle'),
    foreignRoutes: ask('foreignRoutes'),
    prepare: ask('prepare'),
    restoreFences: ask('restoreFences'),
    load: ask('load'),
    hasDockerLostRules: async () => false,
    restartDockerIfSafe: async () => false,
    hasRules: ask('hasRules'),
    save: ask('save'),
    refusal: ask('refusal'),
    claims: ask('claims'),
    greet: ask('greet'),
    setUpBridges: ask('setUpBridges'),
    forget: ask('forget'),
    connectionsTo: ask('connectionsTo'),
    connections: async (how) => new Map(Object.entries(await ask('connections')(how))),
    arrivedTries: ask('arrivedTries'),
    listeners: ask('listeners'),
    watch: async (callbacks, { signal }) => {
      changed = callbacks;
      void ask('watch')();
      await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    },
  };
}

const isOptions = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && 'signal' in value;
