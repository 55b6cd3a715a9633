/**
 * Selects the backup records that a drill receives. This is an allowlist, so a new record type is excluded until it is
 * reviewed as safe for the live cluster.
 */

import { pickFields } from '../../../model/definition.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Rehearsal } from '../../../model/rehearsal.ts';
import type { Route } from '../../../model/route.ts';
import { defaultHttpsSettings } from '../../../model/route-certificate.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { decode, encode } from '../../../store/core/codec.ts';
import {
  fileContentPrefix,
  httpsSettingsKey,
  keyringKey,
  parseKey,
  pushedImagePrefix,
  registryPrefix,
  revisionPrefix,
  sealedKey,
} from '../../../store/core/keys.ts';
import type { Kind, RecordOf } from '../../../store/core/kinds.ts';
import type { Put } from '../../../store/core/records.ts';
import { copyOf } from '../../applications/core/copy-of.ts';

/** The backup records needed to filter the others. */
interface DrillSource {
  readonly volumes: readonly Volume[];
  readonly rehearsals: readonly Rehearsal[];
  readonly routes: readonly Route[];
}

/** Prefixes of keys outside the replica. Cells need the registry credentials to pull images. */
const admittedPrefixes = [
  sealedKey('secret', ''),
  sealedKey('login', ''),
  fileContentPrefix,
  registryPrefix,
  pushedImagePrefix,
  revisionPrefix,
];

const lrpFields = [
  'v',
  'imageDigest',
  'everyCell',
  'generation',
  'epoch',
  'modificationIndex',
  'createdAt',
  'updatedAt',
  'removedAt',
] as const;
const volumeFields = ['v', 'domain', 'name', 'id', 'epoch', 'data', 'createdAt'] as const;
const volumeStateFields = ['isNew', 'startsEmpty', 'hold', 'ended', 'bytes', 'writers'] as const;

type Change<K extends Kind> = (record: RecordOf<K>) => RecordOf<K> | undefined;
const stays = <T>(record: T): T => record;

export class DrillRecords {
  readonly #withDriver: ReadonlySet<string>;
  /** The domains of rehearsals. */
  readonly #copies: ReadonlySet<string>;
  readonly #siteNames: string[];

  readonly #changes: { readonly [K in Kind]?: Change<K> } = {
    desired: (lrp) => (lrp.rehearsal === undefined ? this.lrp(lrp) : undefined),
    // Keep finished instances so they do not rerun on the restored data. The brain recreates the others.
    actual: (one) =>
      (one.state === 'COMPLETED' || one.isFinal === true) && !this.#copies.has(one.domain) ? one : undefined,
    volume: (one) =>
      one.driver === undefined && !this.#copies.has(one.domain)
        ? { ...pickFields(one, [...volumeFields, ...volumeStateFields]), sets: [] }
        : undefined,
    // Needed for the service start order. The restore has already ended any deployment.
    application: stays,
    secret: stays,
    route: stays,
    settings: stays,
  };

  constructor({ volumes, rehearsals, routes }: DrillSource) {
    const shared = volumes.filter(({ driver }) => driver !== undefined);
    this.#withDriver = new Set(shared.map(volumeText));
    this.#copies = new Set(rehearsals.map(({ name }) => name));
    this.#siteNames = [...new Set(routes.flatMap(({ host }) => host ?? []))];
  }

  /** Returns the record to store in the drill, or undefined to exclude it. */
  admit({ key, value }: Put): Put | undefined {
    const kind = parseKey(key)?.kind;
    if (kind === undefined)
      return key === keyringKey || admittedPrefixes.some((one) => key.startsWith(one))
        ? { key, value }
        : undefined;
    const next = this.#changed(kind, value);
    return next === undefined ? undefined : { key, value: next };
  }

  #changed<K extends Kind>(kind: K, value: string): string | undefined {
    const change: Change<K> | undefined = this.#changes[kind];
    const record = change && decode(kind, value);
    const next = record?.ok === true ? change?.(record.value) : undefined;
    return next && encode(kind, next);
  }

  /** Drill-only records. The internal CA signs for every route, so no public CA is contacted. */
  get own(): Put[] {
    const value = encode('httpsSettings', { ...defaultHttpsSettings, internalFor: this.#siteNames });
    return [{ key: httpsSettingsKey, value }];
  }

  /**
   * Builds a rehearsal copy under the real name. It keeps its access to other applications, since those are copies too.
   * @param lacks called for each feature that is left out
   */
  lrp(real: DesiredLrp, lacks: (what: string) => void = () => undefined): DesiredLrp {
    const { guid, domain, networks, service: { mayReach, ...service } = {} } = real;
    const copy = copyOf(
      { ...real, service, networks: undefined, everyCell: undefined },
      {
        guid,
        domain,
        // Wake a sleeping service to verify that it starts.
        instances: real.autoscaled === undefined ? real.instances : Math.max(1, real.instances),
        aliases: [],
        isElsewhere: true,
        hasDriver: (name) => this.#withDriver.has(volumeText({ domain, name })),
        lacks,
      },
    );
    return {
      ...copy,
      ...pickFields(real, lrpFields),
      ...(copy.service && { networks, service: { ...copy.service, mayReach } }),
      rehearsal: { id: 'drill', of: guid },
    };
  }
}
