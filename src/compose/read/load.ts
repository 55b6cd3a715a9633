/** Loads several files into one tree, applying interpolation, long forms, `include`, `extends` and merging. */

import { didYouMean } from '../../base/core/words.ts';
import { composeFile } from './file-shape.ts';
import type { Files, Wanted } from './files.ts';
import type { Path } from './finding.ts';
import { fillTree, type Scope } from './interpolate.ts';
import { merge, settled } from './merge.ts';
import { directoryOf, isRemote, joinPath } from './paths.ts';
import {
  at,
  itemsAt,
  type Mapping,
  mapEntries,
  mappingAt,
  mappingOf,
  type Node,
  textAt,
  weightOf,
  withDefaults,
  withFields,
  without,
} from './tree.ts';

const maxChain = 50;

export interface Loading extends Scope {
  readonly files: Files;
  /** The project's directory. */
  readonly folder: string;
  /** Base for the file's relative paths, relative to the project directory. */
  readonly base: string;
  /** The files that include this one. */
  readonly includers: readonly string[];
}

/** Resolves a path in the project to the file it references. */
export function wantedAt(node: Node, path: Path, folder: string): Wanted {
  const written = textAt(node) ?? '';
  return { file: isRemote(written) ? written : joinPath(folder, written), place: node.place, path };
}

export function load(wanted: readonly Wanted[], loading: Loading): Mapping {
  let project: Mapping | undefined;
  for (const one of wanted) {
    for (const document of shaped(one, loading)) {
      const whole = withExtends(withIncludes(document, one.file, loading), one.file, loading);
      project = settled(project ? merge(project, whole) : whole);
    }
  }
  return project ?? mappingOf({}, { file: wanted[0]?.file ?? '', line: 0 });
}

function shaped(wanted: Wanted, { files, lookup, report, base }: Loading): Mapping[] {
  return (files.yaml(wanted) ?? []).flatMap((document) => {
    const filled = fillTree(document, [], { lookup, report });
    return composeFile(filled, { lookup, report, base, path: [] }) ?? [];
  });
}

/** The including file overrides what it includes, just as a later file does. */
function withIncludes(document: Mapping, file: string, loading: Loading): Mapping {
  let all: Mapping | undefined;
  for (const [index, entry] of itemsAt(document, 'include').entries()) {
    const other = included(entry, ['include', index], {
      ...loading,
      includers: [...loading.includers, file],
    });
    if (!other) continue;
    for (const [name, { place }] of mappingAt(other, 'services')?.entries ?? []) {
      const first = at(all, 'services', name)?.place;
      if (!first || first.file === place.file) continue;
      const text = `${first.file} also defines this service. The definitions are merged, and this one takes precedence.`;
      loading.report.say('warning', place, ['services', name], text);
    }
    all = all ? merge(all, other) : other;
  }
  const own = without(document, 'include');
  return all ? { ...merge(all, own), place: own.place } : own;
}

function included(entry: Node, path: Path, loading: Loading): Mapping | undefined {
  const { folder, report, includers } = loading;
  const wanted = itemsAt(entry, 'path').map((node) => wantedAt(node, path, folder));
  const again = wanted.find(({ file }) => includers.includes(file));
  if (again || includers.length > maxChain) {
    const chain = [...includers, again?.file ?? '...'].join(' -> ');
    return report.giveUp(entry.place, `Include cycle detected: ${chain}.`);
  }
  const base = joinPath(
    '.',
    textAt(entry, 'project_directory') ?? directoryOf(textAt(entry, 'path', 0) ?? ''),
  );
  const named = itemsAt(entry, 'env_file').map((node) => wantedAt(node, path, folder));
  const beside = { file: joinPath(folder, `${base}/.env`), place: entry.place, path, isOptional: true };
  const lookup = loading.files.lookup(named.length > 0 ? named : [beside], loading.lookup);
  const other = load(wanted, { ...loading, base, lookup });
  report.spend(weightOf(other), entry.place);
  for (const [key, { place }] of mappingAt(other, 'x-skep')?.entries ?? []) {
    const text = `This setting is ignored in an included file. Set it in the x-skep of ${includers[0]}${key === 'failover' ? ', or of each volume' : ''}.`;
    report.say('warning', place, ['x-skep', key], text);
  }

  const services = mappingAt(other, 'services');
  const withContext = (service: Node): Node => {
    const build = mappingAt(service, 'build');
    return build && service.kind === 'mapping'
      ? withFields(service, { build: withDefaults(build, { context: base }) })
      : service;
  };
  const resources = mapEntries(other, (value, key) =>
    key === 'name' || key.startsWith('x-') ? undefined : value,
  );
  return withFields(resources, { services: services && mapEntries(services, withContext) });
}

interface Source {
  readonly file: string;
  readonly services: Mapping | undefined;
}

function withExtends(document: Mapping, file: string, loading: Loading): Mapping {
  const { report, folder } = loading;
  const services = mappingAt(document, 'services');
  const sources = new Map<string, Source>();
  const sourceOf = (node: Node, path: Path): Source => {
    const wanted = wantedAt(node, path, folder);
    const known = sources.get(wanted.file);
    if (known) return known;
    const documents = shaped(wanted, { ...loading, base: directoryOf(textAt(node) ?? '') });
    const source = {
      file: wanted.file,
      services: documents.length > 0 ? mappingAt(documents.reduce(merge), 'services') : undefined,
    };
    sources.set(wanted.file, source);
    return source;
  };
  const resolve = (service: Node, name: string, source: Source, chain: readonly string[]): Node => {
    const link = at(service, 'extends');
    const parentName = textAt(link, 'service');
    if (service.kind !== 'mapping' || !link || parentName === undefined) return service;
    const path = ['services', name, 'extends'];
    const own = without(service, 'extends');
    const here = `${name} (${source.file})`;
    if (chain.includes(here) || chain.length > maxChain) {
      report.giveUp(link.place, `Circular reference in extends: ${[...chain, here].join(' -> ')}.`);
    }
    const other = at(link, 'file');
    const from = other ? sourceOf(other, path) : source;
    const parent = mappingAt(from.services, parentName);
    if (!parent) {
      const meant = didYouMean(parentName, from.services?.entries.keys() ?? []);
      report.refuse(
        link.place,
        path,
        `${from.file} has no service "${parentName}"${meant ? `: ${meant}` : '.'}`,
      );
      return own;
    }
    const base = resolve(parent, parentName, from, [...chain, here]);
    report.spend(weightOf(base), link.place);
    return base.kind === 'mapping' ? { ...merge(settled(base), own), place: own.place, tag: own.tag } : own;
  };
  const resolved =
    services && mapEntries(services, (service, name) => resolve(service, name, { file, services }, []));
  return withFields(document, { services: resolved });
}
