/** Builds a Compose file from engine data. Shared by the Swarm and container importers. */

import { stringify } from 'yaml';
import { applicationOf } from '../../api/applications/compose-projects.ts';
import { isRecord } from '../../base/core/collections.ts';
import { cut } from '../translate/location.ts';
import {
  type EngineMount,
  type EngineVolume,
  type Healthcheck,
  keyIn,
  type Labels,
  type Network,
  type Ulimit,
} from './engine.ts';

export type Data = Record<string, unknown>;

export interface ImportedFile {
  readonly application: string;
  readonly text: string;
  /** Notes on settings that were omitted or changed. */
  readonly notes: readonly string[];
  /** Files referenced by the Compose file, relative to its directory. */
  readonly others: readonly { readonly path: string; readonly base64: string }[];
  readonly externalNetworks: readonly string[];
}

/** Marks an empty value that must be written out. */
export const none = Symbol('none');

export class Draft {
  /** The stack's name in Docker. */
  readonly stack: string;
  readonly name: string;
  readonly sections: Record<'services' | 'networks' | 'volumes' | 'secrets' | 'configs', Map<string, Data>> =
    {
      services: new Map(),
      networks: new Map(),
      volumes: new Map(),
      secrets: new Map(),
      configs: new Map(),
    };
  readonly notes = new Set<string>();
  readonly others = new Map<string, string>();

  constructor(stack: string) {
    this.stack = stack;
    this.name = applicationOf(stack);
  }

  /** Adds a note for each omitted field that has a non-default value. */
  unwritten(who: string, fields: object | undefined, usual: Readonly<Data> = {}): void {
    for (const [field, value] of Object.entries(fields ?? {})) {
      const fine = Object.hasOwn(usual, field) ? usual[field] : [];
      if (fine === true || isNothing(value) || (fine as unknown[]).includes(value)) continue;
      this.notes.add(`${who}: ${field} was omitted because Skep has no equivalent.`);
    }
  }

  /** Declares a top-level resource under a unique key, and returns the key. */
  declare(section: 'networks' | 'volumes' | 'secrets' | 'configs', name: string, fields: Data): string {
    const all = this.sections[section];
    const baseKey =
      keyIn(this.stack, name)
        .replace(/\{\{.*?\}\}/g, '')
        .replace(/[^\w.-]|^[._-]+|[._-]+$/g, '') || 'data';
    for (let key = baseKey; ; key += '_') {
      const entry = {
        name: !fields['external'] && name === `${this.name}_${key}` ? undefined : name,
        ...fields,
      };
      if (all.has(key) && all.get(key)?.['name'] !== entry.name) continue;
      all.set(key, entry);
      return key;
    }
  }

  /** @param isShared whether services from other stacks use the network */
  network(
    { Name, Driver, Internal, Attachable, Options }: Network,
    isOwn: boolean,
    isShared: boolean,
  ): string {
    const isEncrypted = Options != null && 'encrypted' in Options;
    if (!isOwn && (Internal === true || isEncrypted))
      this.notes.add(
        `Network ${Name} is ${isEncrypted ? 'encrypted' : 'internal'} in Docker, but will not be in Skep.`,
      );
    if (Driver !== undefined && Driver !== 'overlay' && Driver !== 'bridge')
      this.notes.add(`Network ${Name} uses the ${Driver} driver. Skep uses its own network instead.`);
    const own = {
      internal: Internal || undefined,
      attachable: Attachable || isShared || undefined,
      driver_opts: isEncrypted ? { encrypted: 'true' } : undefined,
    };
    return this.declare('networks', Name, isOwn ? own : { external: true });
  }

  /** @param volumes the volumes known to this host's engine */
  mount(who: string, mount: EngineMount, volumes: readonly EngineVolume[]): Data {
    const {
      Type: type,
      Source,
      Target: target,
      ReadOnly,
      VolumeOptions,
      BindOptions,
      TmpfsOptions,
      ...rest
    } = mount;
    this.unwritten(`${who}, mount ${target}`, rest, { Consistency: true });
    const known = volumes.find(({ Name }) => Name === Source);
    const { Name = known?.Driver, Options = known?.Options } = VolumeOptions?.DriverConfig ?? {};
    const declared = { driver: Name === 'local' ? undefined : Name || undefined, driver_opts: Options };
    return {
      type,
      source: type === 'volume' && Source ? this.declare('volumes', Source, declared) : Source || undefined,
      target,
      read_only: ReadOnly || undefined,
      volume: { nocopy: VolumeOptions?.NoCopy || undefined, subpath: VolumeOptions?.Subpath || undefined },
      bind: { propagation: BindOptions?.Propagation || undefined },
      tmpfs: { size: TmpfsOptions?.SizeBytes || undefined, mode: octal(TmpfsOptions?.Mode || undefined) },
    };
  }

  finish(origin: string): ImportedFile {
    const sections = Object.entries(this.sections).flatMap(([section, all]) =>
      all.size === 0
        ? []
        : [[section, Object.fromEntries([...all].map(([key, one]) => [key, written(one) ?? {}]))]],
    );
    const notes = [...this.notes];
    const head = [`Generated by skep import from ${origin}. This file may contain passwords.`, ...notes];
    const style = { defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN', lineWidth: 0 } as const;
    const body = stringify(
      { name: this.name, ...Object.fromEntries(sections) },
      { ...style, doubleQuotedAsJSON: true },
    );
    return {
      application: this.name,
      text: `${head.map((line) => `# ${line.replace(/[\p{Cc}\u2028\u2029]/gu, ' ')}\n`).join('')}${body}`,
      notes,
      others: [...this.others].map(([path, base64]) => ({ path, base64 })),
      externalNetworks: [...this.sections.networks.values()].flatMap((one) =>
        one['external'] ? `${one['name']}` : [],
      ),
    };
  }
}

const isNothing = (value: unknown): boolean =>
  !value || (typeof value === 'object' && Object.values(value).every(isNothing));

/** Drops absent and empty values, and escapes `$` for Compose. */
function written(value: unknown): unknown {
  if (value === none) return [];
  if (typeof value === 'string') return value.replaceAll('$', () => '$$');
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(written);
  if (!isRecord(value)) return value ?? undefined;
  const entries = Object.entries(value).map(([key, item]) => [key, item === emptyMap ? {} : written(item)]);
  const kept = entries.filter(([, item]) => item !== undefined);
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

const emptyMap = {};

/** Builds an entry for a service's `networks`. */
export const networkUse = (aliases: readonly string[], more?: Data): Data =>
  aliases.length === 0 && more === undefined ? emptyMap : { aliases, ...more };

export const octal = (mode: number | undefined): string | undefined =>
  mode === undefined ? undefined : `0${mode.toString(8)}`;

export const duration = (ns: number | undefined): string | undefined =>
  !ns ? undefined : ns % 1e9 === 0 ? `${ns / 1e9}s` : `${Math.ceil(ns / 1e6)}ms`;

export const cpus = (nano: number | undefined): string | undefined => (nano ? `${nano / 1e9}` : undefined);

/** Skips names without a value, as the engine does. Compose would fill them from the shell. */
export const environmentOf = (lines: readonly string[]): Data =>
  Object.fromEntries(lines.filter((line) => line.includes('=')).map((line) => cut(line, '=')));

/** Filters out the labels that Docker's own tools add. */
export const ownLabels = (labels: Labels | null | undefined, ofImage?: Labels | null): Data =>
  Object.fromEntries(
    Object.entries(labels ?? {}).filter(
      ([key, value]) =>
        !/^(com\.docker\.(stack|compose|swarm)\.|skep\.stopped$)/.test(key) && ofImage?.[key] !== value,
    ),
  );

export const healthcheckOf = (check: Healthcheck = {}): Data => ({
  test: check.Test,
  interval: duration(check.Interval),
  timeout: duration(check.Timeout),
  start_period: duration(check.StartPeriod),
  start_interval: duration(check.StartInterval),
  retries: check.Retries || undefined,
});

export const ulimitsOf = (all: readonly Ulimit[] | null | undefined): Data =>
  Object.fromEntries((all ?? []).map(({ Name, Soft, Hard }) => [Name, { soft: Soft, hard: Hard }]));

/** Detects Docker names that map to the same application name, and would overwrite each other's file. */
export function refuseTwins(stacks: readonly string[]): string | undefined {
  const twins = [...Map.groupBy(stacks, applicationOf).values()].find((all) => all.length > 1);
  return (
    twins && `${twins.join(' and ')} would both be imported as application ${applicationOf(twins[0] ?? '')}`
  );
}
