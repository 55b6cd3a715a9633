/** The records that configure edge hosts. */
import type { ProcessGuid } from '../../model/ids.ts';
import type { PublicAddresses } from '../../model/public-address.ts';
import type { EdgeSettings, Route } from '../../model/route.ts';
import type { HttpsSettings, RouteCertificate } from '../../model/route-certificate.ts';
import type { RecordValue } from './codec.ts';
import type { Key } from './keys.ts';
import type { Versioned } from './versioned.ts';

const kinds = ['route', 'publicAddresses', 'routeCertificate', 'httpsSettings', 'edgeSettings'] as const;
type EdgeKey = Extract<Key, { kind: (typeof kinds)[number] }>;
export const isEdgeKey = (key: Key): key is EdgeKey => (kinds as readonly string[]).includes(key.kind);

export interface EdgeState {
  readonly addresses: Versioned<PublicAddresses> | undefined;
  /** Routes, keyed by `routeName`. */
  readonly routes: ReadonlyMap<string, Versioned<Route>>;
  /** Route names by target LRP. Routes outlive the LRP's removal. */
  readonly routesTo: ReadonlyMap<ProcessGuid, ReadonlySet<string>>;
  readonly certificates: ReadonlyMap<string, Versioned<RouteCertificate>>;
  readonly https: Versioned<HttpsSettings> | undefined;
  readonly settings: Versioned<EdgeSettings> | undefined;
}

export class EdgeRecords implements EdgeState {
  addresses: Versioned<PublicAddresses> | undefined;
  readonly routes = new Map<string, Versioned<Route>>();
  readonly routesTo = new Map<ProcessGuid, Set<string>>();
  readonly certificates = new Map<string, Versioned<RouteCertificate>>();
  https: Versioned<HttpsSettings> | undefined;
  settings: Versioned<EdgeSettings> | undefined;

  /** @param record must match the key's kind. Undefined deletes it. */
  set(key: EdgeKey, record: Versioned<RecordValue> | undefined): void {
    switch (key.kind) {
      case 'publicAddresses':
        this.addresses = record as Versioned<PublicAddresses> | undefined;
        return;
      case 'route':
        return this.#setRoute(key.name, record as Versioned<Route> | undefined);
      case 'routeCertificate':
        if (record === undefined) this.certificates.delete(key.name);
        else this.certificates.set(key.name, record as Versioned<RouteCertificate>);
        return;
      case 'httpsSettings':
        this.https = record as Versioned<HttpsSettings> | undefined;
        return;
      case 'edgeSettings':
        this.settings = record as Versioned<EdgeSettings> | undefined;
    }
  }

  #setRoute(name: string, record: Versioned<Route> | undefined): void {
    for (const { guid } of this.routes.get(name)?.value.targets ?? []) {
      const names = this.routesTo.get(guid);
      names?.delete(name);
      if (names?.size === 0) this.routesTo.delete(guid);
    }
    for (const { guid } of record?.value.targets ?? [])
      this.routesTo.set(guid, (this.routesTo.get(guid) ?? new Set<string>()).add(name));
    if (record === undefined) this.routes.delete(name);
    else this.routes.set(name, record);
  }
}
