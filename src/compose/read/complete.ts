/** Applies profiles, env files and Compose defaults after all files are merged. */
import type { Wanted } from './files.ts';
import { type Lookup, partOf } from './interpolate.ts';
import { type Loading, wantedAt } from './load.ts';
import {
  at,
  itemsAt,
  leaf,
  type Mapping,
  mapEntries,
  mappingAt,
  mappingOf,
  type Node,
  plain,
  textAt,
  textOfParts,
  withDefaults,
  withFields,
  without,
} from './tree.ts';

const valueAt = (node: Node, key: string): unknown => plain(at(node, key) ?? leaf(null, node.place));

export function isActive(service: Node, profiles: readonly string[]): boolean {
  const own = itemsAt(service, 'profiles').map((item) => textAt(item) ?? '');
  return own.length === 0 || profiles.includes('*') || own.some((profile) => profiles.includes(profile));
}

/** The named services, those that share their network, and optionally all that they depend on. */
export function selectedServices(root: Mapping, named: readonly string[], withDeps: boolean): Set<string> {
  const services = mappingAt(root, 'services')?.entries ?? new Map<string, Node>();
  const mainOf = (name: string) =>
    /^service:(.+)/.exec(textAt(services.get(name), 'network_mode') ?? '')?.[1];

  // Iterating a Set also visits entries added along the way, which covers transitive dependencies.
  const selected = new Set(named);
  for (const name of selected) {
    for (const other of services.keys())
      if (mainOf(other) === name || mainOf(name) === other) selected.add(other);
    const service = services.get(name);
    if (!withDeps || service?.kind !== 'mapping') continue;
    const dependencies = mappingAt(withDependencies(service, new Set()), 'depends_on');
    for (const other of dependencies?.entries.keys() ?? []) selected.add(other);
  }
  return selected;
}

export function complete(
  root: Mapping,
  name: string,
  inactive: ReadonlySet<string>,
  loadingFor: (service: string) => Loading,
): Mapping {
  const none = mappingOf({}, root.place);
  const services = mapEntries(mappingAt(root, 'services') ?? none, (service, key) =>
    service.kind === 'mapping' && !inactive.has(key)
      ? withDependencies(withServiceDefaults(withFiles(service, key, loadingFor(key))), inactive)
      : undefined,
  );
  const usesDefault = [...services.entries.values()].some((service) => at(service, 'networks', 'default'));
  const declared = mappingAt(root, 'networks');
  const networks = usesDefault ? withDefaults(declared ?? none, { default: none }) : declared;
  return mapEntries(
    withFields(mappingOf({ name }, root.place), {
      ...Object.fromEntries(without(root, 'name').entries),
      services,
      networks,
    }),
    (section, key) => {
      if (section.kind !== 'mapping' || !/^(networks|volumes|secrets|configs)$/.test(key)) return section;
      return mapEntries(section, (one, own) => {
        if (one.kind !== 'mapping' || textAt(one, 'name')) return one;
        return withFields(one, { name: valueAt(one, 'external') === true ? own : `${name}_${own}` });
      });
    },
  );
}

/** The service's own values override its env and label files, even for a name without a value. */
function withFiles(service: Mapping, name: string, { files, folder, lookup }: Loading): Mapping {
  const ownValues: Lookup = (variable) => {
    const text = textAt(service, 'environment', variable);
    return lookup(variable) ?? (text === undefined ? undefined : { text, from: 'default' });
  };
  const read = (key: string, into: string): Mapping | undefined => {
    const wanted = itemsAt(service, key).map((item, index): Wanted & { isRaw: boolean } => ({
      ...wantedAt(at(item, 'path') ?? item, ['services', name, key, index], folder),
      isOptional: valueAt(item, 'required') === false,
      isRaw: textAt(item, 'format') === 'raw',
    }));
    const entries = new Map<string, Node>();
    for (const [variable, { text, place }] of files.variables(wanted, ownValues)) {
      const part = key === 'env_file' ? partOf(variable, { text, from: 'env_file' }) : { text };
      entries.set(variable, textOfParts([part], place));
    }
    const own = mappingAt(service, into);
    if (entries.size === 0) return own;
    const { place } = own ?? at(service, key) ?? service;
    return { kind: 'mapping', place, entries: new Map([...entries, ...(own?.entries ?? [])]) };
  };
  const folded = { environment: read('env_file', 'environment'), labels: read('label_file', 'labels') };
  return withFields(without(service, 'env_file', 'label_file'), folded);
}

function withServiceDefaults(service: Mapping): Mapping {
  const build = mappingAt(service, 'build');
  const dockerfile = at(build, 'dockerfile_inline') ? undefined : 'Dockerfile';
  const hasNetwork =
    textAt(service, 'network_mode') ||
    at(service, 'provider') ||
    mappingAt(service, 'networks')?.entries.size;
  return withFields(service, {
    build: build && withDefaults(build, { context: '.', dockerfile }),
    networks: hasNetwork ? undefined : mappingOf({ default: leaf(null, service.place) }, service.place),
  });
}

/** Adds dependencies implied by other keys, and drops optional ones on inactive services. */
function withDependencies(service: Mapping, inactive: ReadonlySet<string>): Mapping {
  const declared = mappingAt(service, 'depends_on');
  const entries = new Map(declared?.entries);
  const add = (node: Node | undefined, pattern: RegExp, restart: true | undefined): void => {
    const name = pattern.exec(textAt(node) ?? '')?.[1];
    if (!node || name === undefined || entries.has(name)) return;
    entries.set(name, mappingOf({ condition: 'service_started', restart, required: true }, node.place));
  };
  for (const link of itemsAt(service, 'links')) add(link, /^([^:]+)/, true);
  for (const key of ['network_mode', 'ipc', 'pid', 'uts']) add(at(service, key), /^service:(.+)/, true);
  for (const from of itemsAt(service, 'volumes_from')) add(from, /^(?!container:)([^:]+)/, undefined);
  for (const [name, dependency] of entries) {
    if (inactive.has(name) && valueAt(dependency, 'required') === false) entries.delete(name);
  }
  if (entries.size === 0) return without(service, 'depends_on');
  return withFields(service, {
    depends_on: { kind: 'mapping', entries, place: (declared ?? service).place },
  });
}
