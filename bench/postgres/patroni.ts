/** Debian's Patroni in synchronous mode on two hosts, with its own etcd on all three. */
import { globSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ledgerPassword } from '../../test/kit/mirror/ledger.ts';
import type { Rig } from '../../test/kit/rig.ts';
import { eventually } from '../../test/kit/wait.ts';

export const patroniPort = 5441;
export const postgresBin = globSync('/usr/lib/postgresql/*/bin').at(-1) ?? '';

/** The defaults, and the minimums in Patroni's documentation. */
export const patroniTimers = {
  patroni: { ttl: 30, loop_wait: 10, retry_timeout: 10 },
  patroni_shortest: { ttl: 20, loop_wait: 1, retry_timeout: 3 },
};

function settingsOf(rig: Rig, hosts: readonly string[], name: string): object {
  const at = (port: number) => ({
    listen: `${rig.addressOf(name)}:${port}`,
    connect_address: `${rig.addressOf(name)}:${port}`,
  });
  const account = { username: 'postgres', password: ledgerPassword };
  return {
    scope: 'bench',
    name,
    restapi: at(8008),
    etcd3: { hosts: hosts.map((host) => `${rig.addressOf(host)}:2379`) },
    watchdog: { mode: 'off' },
    bootstrap: {
      dcs: { synchronous_mode: true, postgresql: { use_pg_rewind: true } },
      initdb: [{ locale: 'C' }],
      pg_hba: ['host all all all md5', 'host replication all all md5'],
    },
    postgresql: {
      ...at(patroniPort),
      data_dir: '/srv/patroni/data',
      bin_dir: postgresBin,
      pgpass: '/srv/patroni/pgpass',
      authentication: { superuser: account, replication: { ...account, username: 'replicator' } },
      parameters: { unix_socket_directories: '/tmp' },
    },
  };
}

export async function startPatroni(rig: Rig, hosts: readonly string[]) {
  const url = (host: string, port: number): string => `http://${rig.addressOf(host)}:${port}`;
  const install = async (host: string, name: string, script: string): Promise<void> => {
    writeFileSync(`${rig.rootOf(host)}/etc/rig-boot.d/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    await rig.run(['spawn', host, name, `/etc/rig-boot.d/${name}`]);
  };

  for (const host of hosts) {
    const [peer, client] = [url(host, 2380), url(host, 2379)];
    await install(
      host,
      'dcs',
      `exec etcd --name ${host} --data-dir /srv/dcs --initial-cluster ${hosts.map((one) => `${one}=${url(one, 2380)}`).join()} \
        --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} --listen-client-urls ${client} --advertise-client-urls ${client}`,
    );
  }
  for (const host of hosts.slice(0, 2)) {
    writeFileSync(`${rig.rootOf(host)}/srv/patroni.yml`, JSON.stringify(settingsOf(rig, hosts, host)));
    const asPostgres = 'setpriv --reuid postgres --regid postgres --clear-groups --reset-env';
    await install(
      host,
      'patroni',
      `install -d -o postgres /srv/patroni; cd /; exec ${asPostgres} patroni /srv/patroni.yml`,
    );
  }

  const findPrimary = (): Promise<string> =>
    eventually('Patroni has a synchronous standby', async () => {
      await sleep(1_000);
      const cluster = await rig.must('client', `curl -fsS -m 5 ${url(hosts[0] ?? '', 8008)}/cluster`);
      const { members } = JSON.parse(cluster) as { members: { name: string; role: string }[] };
      const leader = members.find(({ role }) => role === 'leader');
      if (leader === undefined || !members.some(({ role }) => role === 'sync_standby'))
        throw new Error(cluster);
      return leader.name;
    });

  async function configure(timers: object): Promise<void> {
    await rig.must(
      'client',
      `curl -fsS -m 20 -X PATCH -d '${JSON.stringify(timers)}' ${url(await findPrimary(), 8008)}/config`,
    );
    // Each member applies the change in its next cycle.
    await sleep(12_000);
  }

  return { findPrimary, configure };
}
