/** Reads the agent's log, the processes and the status on each kind of host that scenarios use. */
import { existsSync } from 'node:fs';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { type E2eCluster, run } from '../../kit/e2e-cluster.ts';
import type { Rig } from '../../kit/rig.ts';
import * as vm from '../vm/host.ts';
import { agentCommand, type Snapshot } from './judge.ts';

export interface Host {
  readonly name: string;
  readonly address: string;
  /** Returns the output of a shell script. Undefined if the host is off. */
  readonly run: ((script: string) => Promise<string>) | undefined;
}

export async function listRigHosts(rig: Rig): Promise<Host[]> {
  const names = existsSync(rig.folder) ? (await rig.run(['hosts'])).trim().split('\n') : [];
  return names.map((name) => ({
    name,
    address: rig.addressOf(name),
    run: rig.rootOf(name) === undefined ? undefined : (script) => rig.must(name, script),
  }));
}

export const vmHost: Host = { name: 'vm', address: vm.address, run: vm.must };

export function loopbackHost({ folder, agents }: E2eCluster): Host {
  const env = { ...process.env, SKEP_SERVER: agents[0]?.api, AGENT_LOGS: `${folder}/*/agent.log` };
  return {
    name: 'localhost',
    address: '127.0.0.1',
    run: async (script) => (await run('sh', ['-c', script], { env, deadlineMs: 60_000 })).stdout,
  };
}

const probe = `date +%s%3N; ps -ewwo etimes=,args=
  journalctl -qu skep -n 5000 -o cat 2>/dev/null || true
  tail -qn 5000 /var/log/agent*.log /var/log/skep/agent.log $AGENT_LOGS 2>/dev/null || true`;

export async function takeSnapshot(host: Host): Promise<Snapshot> {
  const [at, ...lines] = (await host.run?.(probe))?.split('\n') ?? [];
  const processes = lines.flatMap((line) => {
    const [, seconds, command] = /^ *(\d+) (.+)/.exec(line) ?? [];
    return command === undefined ? [] : { ageMs: Number(seconds) * 1_000, command };
  });

  const [skep] = processes.flatMap(({ command }) => agentCommand.exec(command)?.[1] ?? []);
  const isServer = skep !== undefined && processes.some(({ command }) => /^\S*etcd /.test(command));
  const problems = isServer ? await readProblems(host, skep) : [];
  return { name: host.name, address: host.address, at: Number(at), log: lines, processes, problems };
}

async function readProblems(host: Host, skep: string): Promise<Snapshot['problems']> {
  const output = await host.run?.(`${skep} status -o json || true`);
  return output?.startsWith('{') ? (JSON.parse(output) as Status).problemList : undefined;
}
