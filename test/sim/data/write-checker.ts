/**
 * Simulates the programs of `shop`. Each database writes rows to its mounts, and its next container must find them. The
 * checker reads only containers, disks and the periods that failovers report as lost.
 */

import { type DataSet } from '../../../src/model/volume.ts';
import type { FakeContainer } from '../../kit/cells/fake-container.ts';
import type { Cluster } from '../cluster.ts';
import type { SimHost } from '../host.ts';

const lookEveryMs = 250;
const writeEveryMs = 2_000;
export const maxLossMs = 180_000;

/** A row is a file, whose name is its service and its time. */
type Directory = Map<string, string>;

const serviceOf = (row: string): string => row.split('@')[0] ?? '';
const timeOf = (row: string): number => Number(row.split('@')[1]);

const isFenced = ({ engine, failover }: SimHost, { spec }: FakeContainer): boolean =>
  engine
    .running()
    .some(
      (one) =>
        one.spec.identity.instanceGuid === spec.identity.instanceGuid &&
        failover.fenced.includes(one.ipAddress),
    );

export class WriteChecker {
  /** The image of each migration that has started. */
  readonly migrations: string[] = [];
  /** How many times a new container has found an earlier one's rows. */
  reads = 0;
  readonly #cluster: Cluster;
  readonly #oldCopies: () => readonly DataSet[];
  readonly #hostDirectories = new Map<string, Directory>();
  readonly #wroteAt = new WeakMap<FakeContainer, number>();
  /** The container that serves clients, by service. */
  readonly #newest = new Map<string, FakeContainer>();
  /** The rows that their service must find. */
  readonly #readable = new Set<string>();
  /** The rows that some disk must have. */
  readonly #stored = new Set<string>();
  /** The services that may start once without their rows. */
  readonly #mayLeave = new Set<string>();
  /** The migrations that must not start again. */
  readonly #done = new Set<string>();

  constructor(cluster: Cluster, oldCopies: () => readonly DataSet[]) {
    this.#oldCopies = oldCopies;
    this.#cluster = cluster;
    const tick = (): void => {
      for (const host of cluster.hosts) this.#runContainers(host);
      cluster.world.clock.after(lookEveryMs, tick);
    };
    tick();
  }

  /** Records that the operator agreed to switch the service to different data. */
  agreeToLeave(service: string): void {
    this.#mayLeave.add(service);
  }

  /** Records that the operator agreed to delete a data set, including its writes up to `until`. */
  agreeToDelete(setId: string, until: number): void {
    for (const { disk } of this.#cluster.hosts)
      for (const row of disk?.folders.sets.get(setId)?.files.keys() ?? [])
        if (timeOf(row) <= until && !this.#readable.has(row)) this.#stored.delete(row);
  }

  agreeToRepeat(): void {
    this.#done.clear();
  }

  checkDisks(): void {
    const sets = this.#cluster.hosts.flatMap(({ disk }) => [...(disk?.folders.sets.values() ?? [])]);
    const ofImages = this.#cluster.hosts.flatMap(({ imageVolumes }) => [
      ...(imageVolumes?.files.values() ?? []),
    ]);
    const directories = [...sets.map(({ files }) => files), ...ofImages, ...this.#hostDirectories.values()];
    const lost = [...this.#stored].filter((row) => !directories.some((one) => one.has(row)));
    if (lost[0] !== undefined)
      this.#cluster.fail(`${lost.length} rows of ${serviceOf(lost[0])} are on no disk`);
  }

  #runContainers(host: SimHost): void {
    const { world, fail } = this.#cluster;
    const now = world.clock.now();
    const open = new Set<Directory>();
    for (const container of host.engine.running()) {
      const { image, identity, args } = container.spec;
      const service = /^shop_(\w+)$/.exec(identity.guid)?.[1];
      const wroteAt = this.#wroteAt.get(container);
      const isDue = wroteAt === undefined || now - wroteAt >= writeEveryMs;
      if (isDue) this.#wroteAt.set(container, now);
      if (service === 'migrate' && wroteAt === undefined) this.#migrate(image);
      const isDatabase = /^(db|cache):/.test(image) && args.length === 0;
      const directory = isDatabase ? this.#directoryOf(host, container) : undefined;
      if (directory === undefined) continue;
      if (open.has(directory)) fail(`${identity.guid} is a second database on the same files`);
      open.add(directory);
      if (service === undefined) continue;
      if (wroteAt === undefined) {
        if (this.#isServedElsewhere(service, host) && this.#isReportedLost(`@${now - 20_000}`))
          fail(`${service} fails over before it is fenced`);
        this.#read(service, image, directory);
        this.#newest.set(service, container);
      }
      if (
        isDue &&
        this.#newest.get(service) === container &&
        container.isPaused !== true &&
        !isFenced(host, container)
      )
        this.#write(`${service}@${now}`, directory);
    }
  }

  #directoryOf(
    { name, disk, imageVolumes }: SimHost,
    { spec, imageVolumes: [own] = [] }: FakeContainer,
  ): Directory | undefined {
    if (own !== undefined) return imageVolumes?.files.get(own.name);
    const [mount] = spec.mounts ?? [];
    if (mount?.kind !== 'folder' || mount.isReadOnly) return undefined;
    const [set] = spec.identity.volumes ?? [];
    if (set !== undefined) return disk?.folders.sets.get(set.setId)?.files;
    const key = `${name}:${mount.source}`;
    if (!this.#hostDirectories.has(key)) this.#hostDirectories.set(key, new Map());
    return this.#hostDirectories.get(key);
  }

  #read(service: string, image: string, directory: Directory): void {
    const { fail } = this.#cluster;
    const version = /\d+/.exec(image)?.[0] ?? '';
    const format = directory.get('format') ?? version;
    if (Number(version) < Number(format))
      fail(`${service} starts db:${version} on the files of db:${format}`);
    directory.set('format', version);
    const own = [...this.#readable].filter((row) => serviceOf(row) === service);
    const missing = own.filter((row) => !directory.has(row));
    if (own.length > missing.length) this.reads += 1;
    if (!missing.every((row) => this.#isReportedLost(row)) && !this.#mayLeave.delete(service))
      fail(`${service} starts without ${missing.length} of its ${own.length} rows, and nobody has agreed`);
    for (const row of missing) this.#readable.delete(row);
  }

  #isReportedLost(row: string): boolean {
    const periods = this.#oldCopies().flatMap(({ lostWrites }) => lostWrites ?? []);
    // Periods are reported by a server's clock.
    const times = this.#cluster.servers.map(({ clockSkewMs }) => timeOf(row) + clockSkewMs);
    return periods.some(({ from, until }) =>
      times.some((time) => from <= time && time <= Math.min(until, from + maxLossMs)),
    );
  }

  #isServedElsewhere(service: string, here: SimHost): boolean {
    const old = this.#newest.get(service);
    return this.#cluster.hosts.some(
      (host) => host !== here && old && host.engine.running().includes(old) && !isFenced(host, old),
    );
  }

  #write(row: string, directory: Directory): void {
    directory.set(row, '');
    this.#readable.add(row);
    this.#stored.add(row);
  }

  #migrate(image: string): void {
    if (this.#done.has(image)) this.#cluster.fail(`${image} runs again, and nobody has agreed`);
    this.#done.add(image);
    this.migrations.push(image);
  }
}
