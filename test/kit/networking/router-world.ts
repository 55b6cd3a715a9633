/** Fakes for a router's dependencies: the service list, neighbours, address allocation and name servers. */
import type { ListedCell, ListedService } from '../../../src/api/networking/service-list.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { KnownServices, ListChange } from '../../../src/router/core/list.ts';
import type { NetworkEndpoint } from '../../../src/router/parts.ts';
import type { EngineNetwork, LocalContainer, Newcomer } from '../../../src/router/ports.ts';
import type { RouterOptions } from '../../../src/router/router.ts';

/** An instance whose port 5432 is mapped to a host port. */
export const listedInstance = (
  index: number,
  cell: string,
  more: Partial<ListedService['instances'][number]> = {},
): ListedService['instances'][number] => ({
  index,
  instanceGuid: `db-${index}`,
  cell: cell as CellId,
  ready: true,
  ports: [{ containerPort: 5432, hostPort: 30_000 + index, protocol: 'tcp' }],
  ...more,
});

export const listedService = (
  instances: readonly ListedService['instances'][number][],
  { guid = 'db', ...more }: Partial<Omit<ListedService, 'guid'>> & { readonly guid?: string } = {},
): ListedService => ({
  guid: guid as ProcessGuid,
  application: 'shop',
  address: '198.19.1.5',
  names: [guid],
  instances: [...instances],
  ...more,
});

export const listedCells = (addresses: Readonly<Record<string, string>>): ReadonlyMap<CellId, ListedCell> =>
  new Map(
    Object.entries(addresses).map(([cell, address]) => [cell as CellId, { cell: cell as CellId, address }]),
  );

export const localContainer = (
  instanceGuid: string,
  address: string,
  more: Partial<LocalContainer> = {},
): LocalContainer => ({
  instanceGuid,
  application: 'shop',
  network: 'skep-shop',
  address,
  exposed: [],
  ports: [],
  ...more,
});

const networks: readonly EngineNetwork[] = [
  { name: 'skep-shop', application: 'shop', bridge: 'skep-1', subnet: '198.19.128.0/24' },
  { name: 'skep-bank', application: 'bank', bridge: 'skep-2', subnet: '198.19.129.0/24' },
  { name: 'skep-vote.front', application: 'vote/front/', bridge: 'skep-3', subnet: '198.19.130.0/24' },
  { name: 'skep-vote.both', application: 'vote/back+front/', bridge: 'skep-4', subnet: '198.19.131.0/24' },
  { name: 'skep-vote.back', application: 'vote/back/', bridge: 'skep-5', subnet: '198.19.132.0/24' },
];
const done = Promise.resolve();
const nothing = (): void => undefined;

export class RouterWorld {
  readonly #list = {
    current: undefined as KnownServices | undefined,
    changed: nothing as (change: ListChange) => void,
    take: nothing,
    lost: nothing,
    onChange(changed: (change: ListChange) => void) {
      this.changed = changed;
    },
    done,
  };
  readonly #neighbours = {
    silent: new Set<CellId>() as ReadonlySet<CellId>,
    unanswered: [] as readonly CellId[],
    changed: nothing,
    onChange(changed: () => void) {
      this.changed = changed;
    },
  };
  #nextAddress = 50;
  /** The number of services that the name servers know, or undefined before `serve` is called. */
  served: number | undefined;
  /** The name server port of each application's DNS view. */
  readonly namePorts = new Map<string, number>();
  namesSettle = (): Promise<void> => done;

  /** For `startRouter`. */
  readonly parts: Pick<RouterOptions, 'list' | 'neighbours' | 'places' | 'names'> = {
    list: this.#list,
    neighbours: this.#neighbours,
    places: {
      networks,
      choose: (newcomer) => Promise.resolve(this.#choose(newcomer)),
      ensure: () => Promise.resolve(),
      holds: nothing,
      onChange: nothing,
    },
    names: {
      serve: ({ services }) => {
        this.served = services.length;
        return done;
      },
      portOf: ({ application }) => this.namePorts.get(application),
      onPorts: nothing,
      settled: () => this.namesSettle(),
      resolvConf: ({ application }) => Promise.resolve(`/resolv/${application}`),
      troubles: [],
      onTroubles: nothing,
      done,
    },
  };

  /** Simulates a server sending the service list at this revision. */
  tells(revision: number, cells: ReadonlyMap<CellId, ListedCell>, services: readonly ListedService[]): void {
    const before = this.#list.current;
    const all = new Map(services.map((one) => [one.guid, one]));
    const changed = [...all.values()].filter((one) => before?.services.get(one.guid) !== one);
    const gone = [...(before?.services.keys() ?? [])].filter((guid) => !all.has(guid));
    this.#list.current = { epoch: 0, revision, range: '198.19.0.0/16', cells, services: all };
    this.#list.changed({
      services: new Set([...changed.map(({ guid }) => guid), ...gone]),
      cells: before?.cells !== cells,
      range: before === undefined,
    });
  }

  /** Makes these neighbours unresponsive to this host. */
  fallSilent(...cells: readonly string[]): void {
    this.#neighbours.unanswered = cells as readonly CellId[];
    this.#neighbours.silent = new Set(this.#neighbours.unanswered);
    this.#neighbours.changed();
  }

  #choose({ application, mac }: Newcomer): NetworkEndpoint {
    const network = networks.find((one) => one.application === application);
    if (network === undefined) throw new Error(`the test has no network for ${application}`);
    return { network, mac, address: network.subnet.replace(/0\/24$/, String(this.#nextAddress++)) };
  }
}
