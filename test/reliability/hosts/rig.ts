/** The rig hosts of a run. Used throughout this directory. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkout } from '../../kit/install/install.ts';
import { spotsOf } from '../../kit/networking/spots.ts';
import { rigOf } from '../../kit/rig.ts';

/** Concurrent runs need different names. */
export const rigName = process.env['RIG'] ?? 'rel';
export const rigScript = join(checkout, 'test/rig/rig.sh');

/** h1 has the oldest supported system and engine, and h2 the newest. The environment can override both lists. */
export const platforms = {
  RIG_DEBIAN: process.env['RIG_DEBIAN'] ?? '12 13',
  RIG_ENGINE: process.env['RIG_ENGINE'] ?? 'default newest default newest default',
};

/** Uses the same network as the README's examples, so that their commands run unchanged. */
const withInit = (init: string, env: NodeJS.ProcessEnv = {}) =>
  rigOf({
    name: rigName,
    network: '10.0.0',
    env: { RIG_INIT: init, RIG_SHARE: checkout, ...platforms, ...env },
  });

/** All are the same rig. They differ only in the hosts that `up` makes. */
export const usualRig = withInit('');
export const bareRig = withInit('systemd');
/** h1 runs Debian 12, the others Debian 13, each with its own Docker package. */
export const mixedRig = withInit('systemd', { RIG_DEBIAN: '12 13', RIG_ENGINE: 'default' });
/** Benchmarks need identical hosts. */
export const oldestRig = withInit('systemd', { RIG_DEBIAN: '12', RIG_ENGINE: 'default' });
export const newestRig = withInit('systemd', { RIG_DEBIAN: '13', RIG_ENGINE: 'newest' });
/** h1 has Compose, which comes with the newest Docker. */
export const composeRig = withInit('systemd', { RIG_DEBIAN: '12', RIG_ENGINE: 'newest default' });
/** Hosts that can mount a storage pool. */
export const poolRig = withInit('systemd', { RIG_POOLS: '1', RIG_DISK: '32G' });

export const { folder: rigDirectory, addressOf, rootOf, shell, must, attempt: tryRig } = usualRig;
export const rig = (...words: readonly string[]): Promise<string> => usualRig.run(words);

/** Returns the path of a host's file as seen from this machine. */
export function fileOn(host: string, path: string): string {
  const root = rootOf(host);
  if (root === undefined) throw new Error(`${host} is off`);
  return join(root, path);
}

/** Clients on the hosts and in their containers. */
export const spots = spotsOf(usualRig);

/** The address of the test process itself. */
export const clientAddress = addressOf('client');
export const clientNetwork = usualRig.networkOf('client');

/** When the rig began to cut the power of a host, in ms since 1970. */
export function powerCutAt(host: string): number {
  const seconds = readFileSync(join(rigDirectory, 'hosts', host, 'cut-at'), 'utf8');
  // Some locales use a decimal comma.
  return Math.floor(Number(seconds.replace(',', '.')) * 1_000);
}
