/** Declares external networks in the cluster's settings, so that they exist even while no service is on them. */

import type { Cli } from '../session/cli.ts';

export async function declareNetworks(
  { client, signal, note }: Cli,
  names: readonly string[],
): Promise<void> {
  const { networks = [] } = names.length === 0 ? {} : await client.call('getSettings', {}, { signal });
  const fresh = [...new Set(names)].filter((name) => !networks.includes(name));
  if (fresh.length === 0) return;

  await client.call('updateSettings', { body: { networks: [...networks, ...fresh] } }, { signal });
  note(`Declared these external networks in Skep: ${fresh.join(', ')}.`);
}
