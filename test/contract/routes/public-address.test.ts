/** Two edge hosts with real keepalived and firewall rules. The test acts as the servers. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { checkKeepalived } from '../../../src/daemon/program-doctor.ts';
import type { AddressReport } from '../../../src/model/public-address.ts';
import { type AddressHost, addressView, dutyOf } from '../../../src/server/routes/core/public-addresses.ts';
import { Namespace, noNamespaces } from '../../kit/networking/namespaces.ts';
import { copyPackage, doctorLimits } from '../../kit/networking/package-copy.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const installed = copyPackage('keepalived', 'libssl');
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

  /** Adds a host. Hosts that join later have a higher priority. */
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
      expect(await this.visitor.sh(`timeout 2 bash --norc -c '${connect}; ${ask}'`)).toBe(holder);
    });
  }
}

const connect = `exec 3<>/dev/tcp/${record.address}/80`;
const ask = 'printf "GET / HTTP/1.0\\r\\n\\r\\n" >&3; tail -n 1 <&3';

function killKeepalived(folder: string): void {
  const file = join(folder, 'main.pid');
  if (existsSync(file)) process.kill(-Number.parseInt(readFileSync(file, 'utf8'), 10), 'SIGKILL');
}

async function openLan(): Promise<Lan> {
  const lan = new Lan(await Namespace.open());
  onTestFinished(() => lan.visitor.close());
  await lan.visitor.sh(
    'ip link add lan address 02:00:00:00:00:01 up type bridge; ip address add 10.83.0.2/24 dev lan',
  );
  return lan;
}

test.skipIf(because(noNamespaces()))(
  'an address stays on one healthy host, and a drain drops no connections',
  async () => {
    const lan = await openLan();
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
      expect.stringMatching(/one: HAProxy is not responding/),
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

test.skipIf(because(noNamespaces()))(
  'keepalived restarts after a package update without a failover or a failed request',
  async () => {
    const lan = await openLan();
    const one = await lan.join('one', '10.83.0.11');
    await lan.until('one', []);
    const two = await lan.join('two', '10.83.0.12');
    await lan.until('one', ['two']);

    const open = lan.visitor.spawn('bash', ['--norc', '-c', `${connect}; echo; read; ${ask}`]);
    await once(open.stdout as Readable, 'readable');
    const loop = `while read -t 0.02; [ $? -gt 128 ]; do (${connect}; ${ask}) 2>&1 || echo failed; done | sort -u`;
    const load = lan.visitor.spawn('bash', ['--norc', '-c', loop]);

    const doctor = async ({ folder }: Host) => (await checkKeepalived(folder, doctorLimits))[0];
    const applyUpdate = async (host: Host): Promise<void> => {
      const readPid = (): string => readFileSync(join(host.folder, 'main.pid'), 'utf8');
      const pid = readPid();
      host.agent.kill('SIGHUP');
      await eventually(`${host.host} runs the new keepalived`, async () => {
        expect(readPid()).not.toBe(pid);
        expect(await host.space.sh('nft list ruleset')).not.toContain('chain restart');
        expect(await doctor(host)).toMatchObject({ verdict: 'ok', value: expect.stringMatching(/^2\./) });
      });
      expect(await host.space.sh('ip address show lo')).not.toContain(record.address);
    };

    installed.replaceProgram();
    expect((await doctor(one))?.verdict).toBe('warn');
    await applyUpdate(one);
    installed.replaceLibrary();
    await Promise.all([one, two].map(applyUpdate));

    for (const client of [open, load]) client.stdin?.end('\n');
    const answers = await Promise.all([open, load].map(({ stdout }) => text(stdout as Readable)));
    expect(answers).toEqual(['\none\n', 'one\n']);
    await lan.until('one', ['two']);
  },
);
