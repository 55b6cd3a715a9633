/** Runs cases with `skep up`, on a cluster of two hosts with the default settings. */
import { networkHosts } from '../kit/networking/network-hosts.ts';
import { type Facts, install } from './cases.ts';
import { watch } from './watch.ts';

const folder = '/root/cases';

export interface UnderSkep {
  readonly facts: Facts;
  /** The output of `skep up` before it applied the file: findings and plan. */
  readonly said: string;
}

/** @param bundle the built program, by default the one for this test run */
export async function underSkep(cases: readonly string[], bundle?: string): Promise<Map<string, UnderSkep>> {
  const cluster = await networkHosts({ servers: 1, count: 2, bundle });
  const { rig, hosts } = cluster;
  try {
    await install(rig, hosts, cases, folder);
    const said = new Map<string, string>();
    for (const name of cases) {
      const { code, stdout, stderr } = await cluster.skep([
        'up',
        '-f',
        `${folder}/${name}/compose.yml`,
        '--yes',
        '-d',
      ]);
      if (code !== 0) throw new Error(`skep up of ${name} ended with ${code}:\n${stderr}${stdout}`);
      said.set(name, stderr + stdout);
    }
    const stop = (name: string, service: string) =>
      cluster.insist(['scale', `${name}_${service}`, '0', '-d']);
    const facts = await watch({ rig, hosts, stop }, cases);
    return new Map(cases.map((name) => [name, { facts: facts.get(name) ?? {}, said: said.get(name) ?? '' }]));
  } finally {
    await cluster.remove();
  }
}
