/**
 * Runs the kernel adapter in a separate process, because it must be in the test's network namespace. Calls and
 * responses are JSON lines.
 */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../../src/base/core/errors.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { linuxKernel } from '../../../src/router/kernel/linux-kernel.ts';
import type { KernelCall } from './kernel-there.ts';

const script = fileURLToPath(new URL('../../../packaging/network.sh', import.meta.url));
const [folder = ''] = process.argv.slice(2);
const kernel = linuxKernel({ folder, script, unit: undefined, clock: systemClock, log: silentLog });
const { signal } = new AbortController();
const say = (message: unknown): void => void process.stdout.write(`${JSON.stringify(message)}\n`);

async function answer({ method, args }: KernelCall): Promise<unknown> {
  if (method === 'watch') {
    const tell = (event: 'rules' | 'links') => (): void => say({ event });
    return await kernel.watch({ rules: tell('rules'), links: tell('links') }, { signal });
  }
  if (method === 'setUpBridges') return await kernel.setUpBridges(new Set(args[0] as string[]), { signal });
  if (method === 'connections') return Object.fromEntries(await kernel.connections({ signal }));
  const call = kernel[method] as (...all: unknown[]) => Promise<unknown>;
  return await call(...args, { signal });
}

for await (const line of createInterface(process.stdin)) {
  const call = JSON.parse(line) as KernelCall;
  void answer(call).then(
    (result) => say({ id: call.id, result }),
    (error: unknown) => say({ id: call.id, error: messageOf(error) }),
  );
}
process.exit();
