/** Wires the firewall keeper to packaging/firewall.sh and the server API. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '../base/core/read-json.ts';
import { writeDurably } from '../base/durable.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { createClient } from '../client/client.ts';
import { splitPort, withPort } from '../model/address.ts';
import { defaultMeshPort } from '../model/mesh.ts';
import { memorySchema } from '../router/firewall/core/memory.ts';
import { FirewallKeeper } from '../router/firewall/keeper.ts';
import { runTool } from '../router/kernel/program.ts';
import type { AgentContext } from './context.ts';
import { ownEndpoint } from './mesh/enter.ts';
import { scriptPath } from './script-path.ts';
import { readServers } from './serving-file.ts';

/** The timeout is long because ufw takes a third of a second per rule. */
const changeDeadlineMs = 10 * 60_000;

/** Runs outside the agent's unit, which cannot write to /etc. New routes wait for it, so it gets a high CPU weight. */
const outsideService = [
  'systemd-run',
  '--quiet',
  '--collect',
  '--pipe',
  '--property=CPUWeight=1000',
  '/bin/sh',
];

/** Returns undefined if firewall management is disabled. */
export function startFirewall(context: AgentContext, signal: AbortSignal): FirewallKeeper | undefined {
  const { config, clock, certificates: tls, mesh } = context;
  if (!config.firewall) return undefined;
  const file = join(config.dataDir, 'firewall.json');
  const kept = existsSync(file) ? readJson(memorySchema, readFileSync(file, 'utf8')) : undefined;
  const own = config.server ? [withPort(config.address, config.ports.api)] : [];
  const shell = isUnderSystemd() ? outsideService : ['sh'];
  let turn = 0;
  return new FirewallKeeper({
    ...context,
    name: config.name,
    ports: { ...config.ports, mesh: config.mesh?.port ?? defaultMeshPort },
    mesh: mesh && { range: mesh.range, endpoint: splitPort(ownEndpoint(config) ?? '')?.host },
    memory: kept ?? { routePorts: [] },
    remember: (memory) => writeDurably(file, `${JSON.stringify(memory)}\n`),
    async peers() {
      const all = [...new Set([...own, ...readServers(config.dataDir), ...config.join])];
      const servers = [all[turn % all.length] ?? ''];
      try {
        const client = createClient({ servers, tls, dial: wsDial, clock });
        return await client.call('listPeers', {}, { signal });
      } catch (error) {
        turn += 1;
        throw error;
      }
    },
    async change(words) {
      const [program = '', ...args] = [...shell, scriptPath('firewall.sh'), ...words];
      await runTool(program, args, { signal, deadlineMs: changeDeadlineMs, title: 'firewall.sh' });
    },
    signal,
  });
}
