/** Two edge hosts with real keepalived and real rules. The test plays the servers. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { AddressReport } from '../../../src/model/public-address.ts';
import { type AddressHost, addressView, dutyOf } from '../../../src/server/routes/core/public-addresses.ts';
import { Namespace, noNamespaces } from '../../kit/services/namespaces.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const record = { address: '10.83.0.100', routerId: 100, at: 0, by: 'ann' };

interface Host extends AddressHost {
  isDrained: boolean;
  reports: AddressReport[];
  readonly space: Namespace;
  readonly agent: ChildProcess;
  readonly folder: string;
}

class Lan {
  readonly hosts: Host[] = [];
  readonly visitor: Namespace;
  records = [record];

  constructor(visitor: Namespace) {
    this.visitor = visitor;
  }

  /** A later host has the higher priority. */
  async join(name: string, own: string): Promise<Host> {
    const space = await Namespace.open();
    const folder = mkdtempSync(join(tmpdir(), 'skep-address-'));
    onTestFinished(() => {
      this.hosts.length = 0;
      space.close();
      killKeepalived(folder);
      rmSync(folder, { recursive: true, force: true });
    });
    await this.visitor.connect(name, space, 'eth0');
    await this.visitor.sh(`ip link set dev ${name} master lan up`);
    await space.sh(`ip address add ${own}/24 dev eth0; ip link set eth0 up`);
    const program = join(import.meta.dirname, 'public-address-program.ts');
    const agent = space.spawn(process.execPath, [program, name, own, folder]);
    const host: Host = { host: name, isEdge: true, isDrained: false, reports: [], space, agent, folder };
    createInterface(agent.stdout as Readable).on('line', (line) => {
      host.reports = JSON.parse(line) as AddressReport[];
      this.tell();
    });
    this.hosts.unshift(host);
    this.tell();
    return host;
  }

  tell(): void {
    for (const { host, agent } of this.hosts) {
      const duties = this.records.flatMap((one) => dutyOf(one, this.hosts, host) ?? []);
      agent.stdin?.write(`${JSON.stringify(duties)}\n`);
    }
  }

  async until(holder: string, standby: string[]): Promise<void> {
    await eventually(`${holder} holds the address`, async () => {
      expect(addressView(record, this.hosts)).toMatchObject({ holders: [{ host: holder }], standby });
      expect(await this.visitor.sh(`timeout 2 bash -c '${connect}; ${ask}'`)).toBe(holder);
    });
  }
}

const connect = `exec 3<>/dev/tcp/${record.address}/80`;
const ask = 'printf "GET / HTTP/1.0\\r\\n\\r\\n" >&3; tail -n 1 <&3';

function killKeepalived(folder: string): void {
  const file = join(folder, 'main.pid');
  if (existsSync(file)) process.kill(-Number.parseInt(readFileSync(file, 'utf8'), 10), 'SIGKILL');
}

test.skipIf(because(noNamespaces()))(
  'an address stays on one healthy host, and a drain ends no connection',
  { timeout: 300_000 },
  async () => {
    const lan = new Lan(await Namespace.open());
    onTestFinished(() => lan.visitor.close());
    await lan.visitor.sh(
      'ip link add lan address 02:00:00:00:00:01 up type bridge; ip address add 10.83.0.2/24 dev lan',
    );
    const one = await lan.join('one', '10.83.0.11');
    await lan.until('one', []);
    const two = await lan.join('two', '10.83.0.12');
    await lan.until('one', ['two']);

    const open = lan.visitor.spawn('bash', ['--norc', '-c', `${connect}; echo; read; ${ask}`]);
    await once(open.stdout as Readable, 'readable');
    one.isDrained = true;
    lan.tell();
    await lan.until('two', []);
    open.stdin?.end('\n');
    expect(await text(open.stdout as Readable)).toBe('\none\n');
    one.isDrained = false;
    lan.tell();
    await lan.until('two', ['one']);

    await lan.visitor.sh('ip link set two down');
    await lan.until('one', []);
    await lan.visitor.sh('ip link set two up');
    await lan.until('one', ['two']);

    one.agent.kill('SIGUSR2');
    await lan.until('two', []);
    expect(addressView(record, lan.hosts).problems).toEqual([
      expect.stringMatching(/one: HAProxy does not answer/),
    ]);

    killKeepalived(two.folder);
    lan.records = [];
    lan.tell();
    for (const { space, folder } of lan.hosts) {
      await eventually('nothing is left', async () => {
        expect(await space.sh('ip address; nft list ruleset')).not.toContain(record.address);
        expect(existsSync(folder)).toBe(false);
      });
    }
  },
);
