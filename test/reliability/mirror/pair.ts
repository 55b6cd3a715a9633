/** Two small QEMU hosts with PostgreSQL on DRBD. This class plays their agents and the store, by rules.ts. */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../src/base/core/errors.ts';
import { otherVm, type SmallVms, type VmName, vmNames } from '../../kit/small-vms.ts';
import { Ledger } from './ledger.ts';
import {
  type Device,
  grant,
  type HostStep,
  homeStep,
  leaveAlone,
  type MirrorRecord,
  mirrorStep,
  readDevice,
} from './rules.ts';

export interface Volume {
  readonly minor: number;
  readonly ledger: Ledger;
  record: MirrorRecord;
  /** As each agent saw it last. */
  readonly devices: Map<VmName, Device | undefined>;
}

const script = (name: string): string => readFileSync(join(import.meta.dirname, name), 'utf8');

function resourceFile(vms: SmallVms, minor: number): string {
  const ends = vmNames.map((name) => `floating ${vms.address('inner', name)}:${7500 + minor};`);
  return `resource v${minor} {
    device minor ${minor}; disk /dev/loop${minor * 2}; meta-disk /dev/loop${minor * 2 + 1}; ${ends.join(' ')}
    net { protocol C; ping-int 1; ping-timeout 30; connect-int 2; timeout 50; ko-count 3;
          cram-hmac-alg sha256; shared-secret "only-for-this-test"; verify-alg md5; }
    disk { fencing resource-and-stonith; on-io-error detach; al-extents 257; c-min-rate 10M; c-fill-target 1M; }
    handlers { fence-peer "sh /run/steps.sh fence"; }
  }`;
}

export class Pair {
  readonly vms: SmallVms;
  readonly volumes: readonly Volume[];
  /** What the agents and the store did, for a row that fails. */
  readonly events: string[] = [];
  isStoreUp = true;
  /** Breaks the rule that an old home kills its writers before it thaws the disk. */
  thawsFirst = false;
  readonly #starts = { a: 0, b: 0 };
  readonly #agents = new Map<VmName, AbortController>();
  readonly #unplugged = new Set<VmName>();
  readonly #pollMs: number;

  /** @param homes the first home of each volume */
  constructor(vms: SmallVms, homes: readonly VmName[], pollMs: number) {
    this.vms = vms;
    this.#pollMs = pollMs;
    this.volumes = homes.map((home, minor) => ({
      minor,
      ledger: new Ledger(vms, minor),
      record: { home, term: 1 },
      devices: new Map(),
    }));
  }

  async start(): Promise<void> {
    await this.vms.create();
    this.#answerHandlers();
    await Promise.all(vmNames.map((host) => this.#boot(host)));
    await Promise.all(this.volumes.map((volume) => this.#create(volume)));
    for (const host of vmNames) void this.#runAgent(host);
    await this.untilHealthy();
  }

  async powerOn(host: VmName): Promise<void> {
    await this.#boot(host);
    void this.#runAgent(host);
  }

  async powerOff(host: VmName): Promise<void> {
    this.#note(`${host} loses power`);
    this.#agents.get(host)?.abort();
    this.#agents.delete(host);
    await this.vms.powerOff(host);
    for (const { ledger, devices } of this.volumes) {
      ledger.stopWritingTo(host);
      devices.delete(host);
    }
  }

  async setPlugged(host: VmName, isPlugged: boolean): Promise<void> {
    this.#note(`${host} is ${isPlugged ? 'plugged in' : 'unplugged'}`);
    if (isPlugged) this.#unplugged.delete(host);
    else this.#unplugged.add(host);
    await this.vms.setPlugged(host, isPlugged);
  }

  /** Throws with the last events when that does not come within ten minutes. */
  async until(what: string, holds: () => boolean): Promise<void> {
    for (const end = Date.now() + 600_000; !holds(); await sleep(50))
      if (Date.now() > end) throw new Error(`ten minutes without ${what}:\n${await this.describe()}`);
  }

  async untilCommits({ ledger }: Volume): Promise<void> {
    const wanted = ledger.acknowledged.length + 3;
    await this.until('commits', () => ledger.acknowledged.length >= wanted);
  }

  /** Until each volume is paired, and commits. */
  async untilHealthy(): Promise<void> {
    for (const volume of this.volumes) {
      await this.until('a pair', () => this.#isPaired(volume));
      await this.untilCommits(volume);
    }
  }

  /** The last events, and where the writes of each host wait. */
  async describe(): Promise<string> {
    const states = this.volumes.map(({ record, devices }) => JSON.stringify([record, ...devices]));
    const look = async (host: VmName): Promise<string> =>
      `${host}: ${await this.vms.shell(host, 'sh /run/blocked.sh').catch(() => this.vms.consoleOf(host).slice(-20_000))}`;
    return [...this.events.slice(-30), ...states, ...(await Promise.all(vmNames.map(look)))].join('\n');
  }

  #isPaired({ record, devices }: Volume): boolean {
    const isConnected = vmNames.every((host) => devices.get(host)?.connection === 'Connected');
    return isConnected && record.pairedStart === this.#starts[otherVm(record.home)];
  }

  async #create({ minor, record }: Volume): Promise<void> {
    await Promise.all(vmNames.map((host) => this.vms.shell(host, `sh /run/steps.sh create ${minor}`)));
    const connected = `until grep -q '${minor}: cs:Connected' /proc/drbd; do sleep 1; done`;
    await this.vms.shell(record.home, `${connected}; sh /run/steps.sh format ${minor}`);
  }

  async #boot(host: VmName): Promise<void> {
    await this.vms.powerOn(host);
    this.#starts[host] += 1;
    const resources = this.volumes.map(({ minor }) => resourceFile(this.vms, minor));
    const files = {
      'drbd.conf': ['global { usage-count no; cmd-timeout-short 120; }', ...resources].join('\n'),
      store: this.vms.address('inner', 'test'),
      'steps.sh': script('steps.sh'),
      'pressure.sh': script('pressure.sh'),
      'blocked.sh': script('blocked.sh'),
    };
    const writes = Object.entries(files).map(([name, text]) => `cat >/run/${name} <<'FILE'\n${text}\nFILE`);
    await this.vms.shell(host, writes.join('\n'));
    this.#note(`${host} has booted`);
  }

  /** The handler asks with "MINOR HOST". Only the home may go on alone. */
  #answerHandlers(): void {
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      socket.on('error', () => undefined);
      socket.once('data', (line) => {
        const [minor, host] = line.toString().trim().split(' ');
        const volume = this.volumes[Number(minor)];
        if (!this.isStoreUp || volume === undefined) return void socket.end();
        const isHome = volume.record.home === host;
        if (isHome) volume.record = leaveAlone(volume.record);
        this.#note(`the handler of ${host} asks for v${minor}: ${isHome ? 'yes' : 'no'}`);
        socket.end(isHome ? 'yes\n' : 'no\n');
      });
    });
    server.listen(7400, this.vms.address('inner', 'test')).unref();
  }

  async #runAgent(host: VmName): Promise<void> {
    const agent = new AbortController();
    this.#agents.set(host, agent);
    while (!agent.signal.aborted) {
      let hasActed = false;
      for (const volume of this.volumes) {
        try {
          if (await this.#takeStep(host, volume)) hasActed = true;
        } catch (error) {
          if (!agent.signal.aborted) this.#note(messageOf(error));
        }
      }
      if (!hasActed) await sleep(this.#pollMs);
    }
  }

  /** Returns whether there was something to do. */
  async #takeStep(host: VmName, volume: Volume): Promise<boolean> {
    const { record, minor } = volume;
    const mirrorStart = this.#starts[otherVm(record.home)];
    const hasRecord = this.#reachesStore(host);
    const device = readDevice(await this.vms.shell(host, 'cat /proc/drbd /proc/mounts'), minor);
    volume.devices.set(host, device);
    if (device?.isMounted === true) volume.ledger.writeTo(host);
    if (!hasRecord) return false;

    const isHomeServing =
      this.#reachesStore(record.home) && volume.devices.get(record.home)?.isPrimary === true;
    const facts = { device, record, mirrorStart, isHomeServing };
    const step = record.home === host ? homeStep(facts) : mirrorStep(facts);
    if (step === undefined) return false;
    this.#note(`${host} v${minor} ${step}: ${Object.values(device ?? {}).join(' ')}`);
    if (step !== 'paired' && step !== 'alone' && step !== 'take') await this.#runStep(host, step, minor);
    else if (this.#reachesStore(host)) volume.record = grant(volume.record, step, host, facts);
    return true;
  }

  async #runStep(host: VmName, step: HostStep, minor: number): Promise<void> {
    const name = step === 'give_up' && this.thawsFirst ? 'thaw_first' : step;
    await this.vms.shell(host, `sh /run/steps.sh ${name} ${minor}`);
  }

  #reachesStore(host: VmName): boolean {
    return this.isStoreUp && this.#agents.has(host) && !this.#unplugged.has(host);
  }

  #note(event: string): void {
    this.events.push(`${new Date().toISOString().slice(11, 21)} ${event}`);
    if (process.env['MIRROR_EVENTS'] !== undefined)
      process.stderr.write(`pair ${this.vms.number}: ${this.events.at(-1)}\n`);
  }
}
