/** Finds the ports that HAProxy could not bind. With one such port it would neither start nor reload. */
import { isPortInUse } from '../../../base/port-in-use.ts';
import { outgoingConnection } from '../../../model/host-problem.ts';
import type { Kernel } from '../../kernel-port.ts';

/** Maps each taken TCP port to whatever is using it. */
export async function takenPorts(
  ports: readonly number[],
  kernel: Pick<Kernel, 'listeners'>,
  signal: AbortSignal,
): Promise<Map<number, string>> {
  const taken = new Map<number, string>();
  const listeners = ports.length === 0 ? [] : await kernel.listeners({ signal });
  for (const port of ports) {
    const listener = listeners.find((one) => one.port === port && one.protocol === 'tcp');
    if (listener !== undefined) taken.set(port, listener.program || 'another process');
    else if ((await isPortInUse(port, '0.0.0.0')) || (await isPortInUse(port, '::')))
      taken.set(port, outgoingConnection);
  }
  return taken;
}
