/** Injects faults into a mirrored database, alone or in random overlapping rounds. */
import { setTimeout as sleep } from 'node:timers/promises';
import { intBetween, type Rng } from '../../../src/base/core/rng.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { MirroredShop } from './database.ts';
import { ledgerPassword } from './ledger.ts';

interface Roles {
  readonly primary: string;
  readonly mirror: string;
  readonly any: string;
}

const ballast = '/var/lib/docker/ballast';
export const containerOf = (label: string): string => `$(docker ps -q --filter label=${label})`;

/** The log's segments are allocated in advance, so a full disk is noticed only when it needs another. */
const growLog = `yes 'select txid_current(), pg_switch_wal();' | head -n 4 | timeout 3 psql "host=$(hostname) user=postgres password=${ledgerPassword}"`;

export class MirrorFaults {
  readonly #shop: MirroredShop;
  /** The shell commands that undo the faults on each host. */
  readonly #repairs = new Map<string, string[]>();
  /** How often the power was cut while a clone was running. */
  interruptedClones = 0;
  /** A fault does not count if an earlier one has already removed its target. */
  #hits = 0;

  readonly all = {
    'power cut on the primary': ({ primary }) => this.#cutPower(primary),
    'power cut on the mirror': ({ mirror }) => this.#cutPower(mirror),
    'power cut on both': ({ primary, mirror }) =>
      Promise.all([primary, mirror].map((host) => this.#cutPower(host))),
    'isolated primary': ({ primary }) => this.#isolate(primary),
    'isolated mirror': ({ mirror }) => this.#isolate(mirror),
    'broken link': ({ primary, mirror }) => this.#partition(primary, mirror),
    'one-way link': ({ primary, mirror }) => this.#partition(mirror, primary, '--oneway'),
    'dead agent': ({ any }) => this.#run(any, 'kill -KILL $(cat /run/agent.pid)'),
    'lost quorum': ({ any }) =>
      Promise.all(
        this.#othersThan(any).map((host) =>
          this.#run(host, 'kill -STOP $(pidof etcd)', 'kill -CONT $(pidof etcd)'),
        ),
      ),
    'full disk': ({ any }) =>
      this.#run(
        any,
        `fallocate -l $(df -B1 --output=avail /var/lib/docker | tail -n 1) ${ballast}; cat /dev/zero >>${ballast}; ${growLog}; test -s ${ballast}`,
        `rm ${ballast}`,
      ),
    'database crash': ({ primary }) => this.#run(primary, `docker kill ${containerOf('skep.mirrored')}`),
    'follower crash': ({ mirror }) => this.#run(mirror, `docker kill ${containerOf('skep.guid=mirror')}`),
    switchover: ({ mirror }) => this.#move(mirror),
    'power cut during a clone': (roles) => this.#cutClone(roles),
  } satisfies Record<string, (roles: Roles) => Promise<unknown>>;

  constructor(shop: MirroredShop) {
    this.#shop = shop;
  }

  /** Injects faults at random moments, without waiting for recovery in between. Returns their names. */
  async injectRandom(rng: Rng, count: number): Promise<string[]> {
    const pick = <T>(items: readonly T[]): T => items[intBetween(rng, 0, items.length - 1)] as T;
    const takeovers = ['power cut on the primary', 'isolated primary'] as const;
    const clone = 'power cut during a clone';
    const others = (Object.keys(this.all) as (keyof typeof this.all)[]).filter((name) => name !== clone);

    // A clone needs a healthy cluster, so that fault only ever opens a round.
    const openers = [...others, ...takeovers, ...takeovers, ...takeovers, clone, clone] as const;
    const names: string[] = [];

    let { primary, mirror } = await this.#shop.protected();
    for (let tries = 0; names.length < count && tries < 4 * count; tries++) {
      const name = pick(tries === 0 ? openers : others);
      const hits = this.#hits;
      if (!names.includes(name)) await this.all[name]({ primary, mirror, any: pick([primary, mirror]) });
      if (this.#hits === hits) continue;

      names.push(name);
      await sleep(intBetween(rng, 0, takeovers.some((one) => one === name) ? 18_000 : 6_000));

      // After a failover, the next faults hit the new primary and the host of its clone.
      const third = this.#othersThan(primary).find((host) => host !== mirror) ?? '';
      const volume = await this.#shop.volume([mirror], 500).catch(() => undefined);
      if (volume?.home === mirror) [primary, mirror] = [mirror, volume.mirror?.followers[0]?.cellId ?? third];
    }
    return names;
  }

  async repair(): Promise<void> {
    const { rig, cluster, ledger } = this.#shop;
    await rig.run(['heal']);

    for (const host of cluster.hosts) {
      if (!this.#isOn(host)) {
        await rig.run(['start', host]);
        continue;
      }
      await this.#undo(host);

      // As systemd would, this also restarts an agent that crashed.
      const isDead = (await rig.shell(host, 'grep -q agent /proc/$(cat /run/agent.pid)/cmdline')).code !== 0;
      if (isDead) await rig.run(['spawn', host, 'agent', '/etc/rig-boot.d/agent']);
    }

    await cluster.settled();
    await ledger.nextCommit();
    await this.#shop.protected();
  }

  #isOn(host: string): boolean {
    return this.#shop.rig.rootOf(host) !== undefined;
  }

  #othersThan(host: string): string[] {
    return this.#shop.cluster.hosts.filter((other) => other !== host);
  }

  /** An earlier fault of the round may have removed the target, so the command may fail. */
  async #run(host: string, command: string, repair?: string): Promise<void> {
    if (!this.#isOn(host)) return;
    if (repair !== undefined) this.#repairs.set(host, [...(this.#repairs.get(host) ?? []), repair]);
    const result = await this.#shop.rig.shell(host, command, 20_000).catch(() => undefined);
    if (result?.code === 0) this.#hits += 1;
  }

  async #undo(host: string): Promise<void> {
    for (const command of this.#repairs.get(host) ?? [])
      await this.#shop.rig.shell(host, `${command}; sync /var/lib/docker`);
    this.#repairs.delete(host);
  }

  async #cutPower(host: string): Promise<void> {
    if (!this.#isOn(host)) return;

    // The rig cannot boot from a full disk.
    await this.#undo(host);
    await this.#shop.rig.run(['kill', host, '--drop-writes']);
    this.#hits += 1;
  }

  /** Partitions the host from the other hosts. Clients can still reach it. */
  async #isolate(host: string): Promise<void> {
    for (const other of this.#othersThan(host)) await this.#partition(host, other);
  }

  async #partition(from: string, to: string, ...flags: string[]): Promise<void> {
    if (this.#isOn(from) && this.#isOn(to)) this.#hits += 1;
    await this.#shop.rig.run(['partition', from, to, ...flags]);
  }

  /** Requests a move of the volume, which the cluster may be unable to accept. */
  async #move(host: string): Promise<void> {
    if (!this.#isOn(host)) return;

    const input = { params: { domain: 'shop', name: 'data' }, body: { cell: host as CellId } };
    await this.#shop.cluster
      .api(host)
      .call('moveVolume', input, { signal: AbortSignal.timeout(3_000) })
      .then(
        () => (this.#hits += 1),
        () => undefined,
      );
  }

  /** A move to the third host begins with a clone, which a slow link keeps from finishing. */
  async #cutClone({ primary, mirror, any }: Roles): Promise<void> {
    const { rig } = this.#shop;
    const third = this.#othersThan(primary).find((host) => host !== mirror) ?? '';
    await rig.run(['rate', primary, '20mbit']);
    await this.#move(third);

    const { code } = await rig.shell(
      third,
      "timeout 40 sh -c 'until pgrep -x pg_basebackup; do sleep 0.3; done'",
    );
    if (code === 0) this.interruptedClones += 1;
    await this.#cutPower(any === primary ? primary : third);
    if (this.#isOn(primary)) await rig.run(['rate', primary, 'none']);
  }
}
