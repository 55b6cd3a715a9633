/**
 * Two small QEMU hosts with Debian's kernel, from the image of test/rig/small-vm.sh. The caller must be in a network
 * namespace of its own. The outer network is for the test and its clients. The inner one is the cluster's, and breaks.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { eventually, run } from './e2e-cluster.ts';

export const vmNames = ['a', 'b'] as const;
export type VmName = (typeof vmNames)[number];

/** Of /data. So a pair tries both. */
const fileSystems = { a: 'xfs', b: 'ext4' } as const;
export const otherVm = (name: VmName): VmName => (name === 'a' ? 'b' : 'a');

export const smallVmPackages = [
  'qemu-system-x86',
  'busybox-static',
  'postgresql',
  'xfsprogs',
  'e2fsprogs',
  'iproute2',
  'xz-utils',
];

const buildScript = fileURLToPath(new URL('../rig/small-vm.sh', import.meta.url));
const image = process.env['SMALL_VM_HOME'] ?? '/var/tmp/skep-small-vm';
const networks = ['outer', 'inner'] as const;
type Network = (typeof networks)[number];

/** The guest counts this machine's cycles. When it measures their rate on a busy machine, its clock can be 30 times too fast. */
function cycleRateKhz(): number {
  const [, bogoMips] = /^bogomips\s*: (\S+)/m.exec(readFileSync('/proc/cpuinfo', 'utf8')) ?? [];
  return Math.round(Number(bogoMips) * 500);
}

async function must(program: string, ...words: string[]): Promise<void> {
  const { code, stderr } = await run(program, words, { deadlineMs: 1_200_000 });
  if (code !== 0) throw new Error(`${program} ${words.join(' ')} ended with ${code}: ${stderr}`);
}

/** It needs apt, so call it before you enter the network namespace. */
export const buildSmallVmImage = (): Promise<void> => must('bash', buildScript, image);

export class SmallVms {
  readonly number: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'small-vms-'));
  readonly #running = new Map<VmName, { readonly qemu: ChildProcess; readonly power: AbortController }>();

  /** @param number tells the pairs of one network namespace apart, from 0 to 9 */
  constructor(number = 0) {
    this.number = number;
  }

  /** Makes the networks, and an empty /data and /dev/vdc for each host. The hosts are still off. */
  async create(): Promise<void> {
    for (const network of networks) {
      const bridge = this.#device(network, '');
      await must('ip', 'link', 'add', bridge, 'address', this.#mac(network, 'test'), 'up', 'type', 'bridge');
      await must('ip', 'address', 'add', `${this.address(network, 'test')}/24`, 'dev', bridge);
      for (const name of vmNames) {
        await must('ip', 'tuntap', 'add', this.#device(network, name), 'mode', 'tap');
        await must('ip', 'link', 'set', this.#device(network, name), 'master', bridge, 'up');
      }
    }
    for (const name of vmNames) {
      for (const disk of [this.#file(name, 'disk'), this.#file(name, 'spare')]) {
        writeFileSync(disk, '');
        truncateSync(disk, 4 * 2 ** 30);
      }
      await must(`mkfs.${fileSystems[name]}`, '-q', this.#file(name, 'disk'));
    }
  }

  address(network: Network, who: VmName | 'test'): string {
    return `10.79.${this.number * 2 + networks.indexOf(network)}.${{ a: 1, b: 2, test: 9 }[who]}`;
  }

  /** Returns when the host takes commands. */
  async powerOn(name: VmName): Promise<void> {
    const qemu = spawn('qemu-system-x86_64', this.#qemuArguments(name), { stdio: ['ignore', 'ignore', 2] });
    this.#running.set(name, { qemu, power: new AbortController() });
    await eventually(`the start of ${name}`, 600_000, () => this.shell(name, 'true', 10_000));
  }

  /** The host loses its page cache, but no write that has reached its disk. */
  async powerOff(name: VmName): Promise<void> {
    const running = this.#running.get(name);
    if (running === undefined) return;
    this.#running.delete(name);
    running.power.abort();
    if (running.qemu.kill('SIGKILL')) await once(running.qemu, 'exit');
  }

  /** Pulls the cable of the inner network, or puts it back. */
  setPlugged(name: VmName, isPlugged: boolean): Promise<void> {
    const words = isPlugged ? ['master', this.#device('inner', '')] : ['nomaster'];
    return must('ip', 'link', 'set', this.#device('inner', name), ...words);
  }

  /** Separated hosts do not reach each other. Both still reach the test. */
  async setSeparated(isSeparated: boolean): Promise<void> {
    const setting = ['type', 'bridge_slave', 'isolated', isSeparated ? 'on' : 'off'];
    for (const name of vmNames) await must('ip', 'link', 'set', this.#device('inner', name), ...setting);
  }

  /** Runs shell commands as root, and returns both of their streams. Throws when the last one fails, or the power. */
  async shell(name: VmName, commands: string, deadlineMs = 300_000): Promise<string> {
    const power = this.#running.get(name)?.power.signal;
    if (power === undefined) throw new Error(`${name} is off`);
    const ended = new AbortController();
    const end = (): void => ended.abort();
    const deadline = setTimeout(end, deadlineMs);
    power.addEventListener('abort', end, { signal: ended.signal });
    try {
      const socket = connect({ host: this.address('outer', name), port: 23, signal: ended.signal });
      socket.write(`exec 2>&1; (${commands}\n) </dev/null; echo "status $?"; exit\n`);
      const answer = await text(socket);
      if (answer.endsWith('status 0\n')) return answer.slice(0, -'status 0\n'.length);
      throw new Error(`${name}# ${commands.slice(0, 200)}\n${answer}`);
    } finally {
      clearTimeout(deadline);
      end();
    }
  }

  /** What the kernel has printed, over all starts. */
  consoleOf(name: VmName): string {
    return readFileSync(this.#file(name, 'console'), 'utf8');
  }

  #qemuArguments(name: VmName): string[] {
    const kernel = 'console=ttyS0 loglevel=5 mitigations=off cryptomgr.notests';
    const clock = `no_timer_check tsc=reliable tsc_early_khz=${cycleRateKhz()}`;
    const addresses = networks.map((network) => `${network}=${this.address(network, name)}`).join(' ');
    const cards = networks.flatMap((network) => [
      ['-netdev', `tap,id=${network},ifname=${this.#device(network, name)},script=no,downscript=no`],
      ['-device', `virtio-net-pci,netdev=${network},mac=${this.#mac(network, name)},romfile=`],
    ]);
    return [
      ['-accel', 'tcg', '-cpu', 'Westmere,+rdrand', '-m', '384', '-nodefaults', '-display', 'none'],
      ['-chardev', `file,id=console,path=${this.#file(name, 'console')},append=on`],
      ['-serial', 'chardev:console'],
      ['-kernel', join(image, `${name}.kernel`), '-initrd', join(image, `${name}.initrd`)],
      ['-append', `${kernel} ${clock} name=${name} data_type=${fileSystems[name]} ${addresses}`],
      ['-drive', `file=${join(image, 'root.img')},format=raw,if=virtio,readonly=on`],
      ['-drive', `file=${this.#file(name, 'disk')},format=raw,if=virtio,cache=unsafe`],
      ['-drive', `file=${this.#file(name, 'spare')},format=raw,if=virtio,cache=unsafe`],
      ...cards,
    ].flat();
  }

  #mac(network: Network, who: VmName | 'test'): string {
    const [subnet = '', host = ''] = this.address(network, who).split('.').slice(2);
    return `52:54:00:79:${subnet.padStart(2, '0')}:0${host}`;
  }

  #device(network: Network, name: VmName | ''): string {
    return `${network}${this.number}${name}`;
  }

  #file(name: VmName, kind: 'disk' | 'spare' | 'console'): string {
    return join(this.#directory, `${name}.${kind}`);
  }
}
