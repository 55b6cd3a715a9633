/** Hosts without Skep, each with 1 GB of memory and an ext4 disk for a loop file. */
import { basename, join } from 'node:path';
import { poolRig, rigScript } from '../hosts/rig.ts';
import * as qemu from '../vm/host.ts';

export const ledgerPackages = ['mariadb-server-core', 'python3-pymysql'];
export const scripts = [
  join(import.meta.dirname, '../../../packaging/pool.sh'),
  join(import.meta.dirname, 'ledgers.py'),
];

export interface Machine {
  /** A directory on ext4. */
  readonly disk: string;
  /** The arguments for bash that run a program on the host. */
  readonly exec: readonly string[];
  /** Boots a new host with the scripts in /root. */
  create(): Promise<void>;
  must(command: string): Promise<string>;
  cutPower(): Promise<unknown>;
  boot(): Promise<void>;
}

/** Uses the rig's client, which boots fastest because it has no Docker. */
export const rigMachine: Machine = {
  disk: '/var/lib/skep',
  exec: [rigScript, 'exec', 'client'],
  async create() {
    await poolRig.run(['up', '0']);
    for (const script of scripts) await poolRig.run(['put', 'client', script, `/root/${basename(script)}`]);
    await this.must(`sync -f ${this.disk}`);
    await this.boot();
  },
  must: (command) => poolRig.must('client', `set -e; ${command}`),
  cutPower: () => poolRig.run(['kill', 'client', '--drop-writes']),
  async boot() {
    await poolRig.run(['start', 'client']);
    await poolRig.run(['memory', 'client', '1G']);
  },
};

export const qemuMachine = (suite: string): Machine => ({
  disk: '/mnt',
  exec: [qemu.vmScript, 'exec'],
  async create() {
    Object.assign(process.env, { VM_SUITE: suite, VM_PROFILE: 'databases' });
    await qemu.vm('up');
    for (const script of scripts) await qemu.put(script);
    await this.must('mkfs.ext4 -q /dev/vdb 2G');
    await this.boot();
  },
  must: qemu.must,
  cutPower: () => qemu.vm('kill'),
  async boot() {
    await qemu.vm('start');
    await this.must('mount /dev/vdb /mnt');
  },
});
