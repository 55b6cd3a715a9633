/** Reads Compose files into a merged, interpolated project, as `docker compose config` does. */
import { complete, isActive, selectedServices } from './complete.ts';
import { checkConsistency } from './consistency.ts';
import { Files, givenFile } from './files.ts';
import { asUnselected, isRefused } from './finding.ts';
import { fillTree, type Lookup } from './interpolate.ts';
import { load } from './load.ts';
import { directoryOf } from './paths.ts';
import type { Project } from './project.ts';
import type { Reading, ReadRequest, ReadResult, Sources } from './reading.ts';
import { GivenUp, Report } from './report.ts';
import { at, itemsAt, type Mapping, mappingAt, mappingOf, type Node, plain, textAt } from './tree.ts';
import { givenVariables } from './variables.ts';

/** Returns findings sorted by file and line. `reading` is absent if any finding is an error. */
export function readProject(request: ReadRequest): ReadResult {
  const report = new Report();
  let reading: Reading | undefined;
  try {
    reading = loadProject(request, report);
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
  }

  const files = [...new Set(report.findings.map(({ file }) => file))];
  const findings = report.findings.toSorted(
    (a, b) => files.indexOf(a.file) - files.indexOf(b.file) || a.line - b.line,
  );
  return reading && !isRefused(findings) ? { reading, findings } : { findings };
}

/** Reads only the name, so unrelated variables may be unset. Returns undefined if the name cannot be determined. */
export function readProjectName(request: ReadRequest): string | undefined {
  const report = new Report();
  try {
    const { name } = openProject(request, report);
    return report.refusals > 0 ? undefined : name;
  } catch (error) {
    if (error instanceof GivenUp) return undefined;
    throw error;
  }
}

/** Resolves the project's directory, variables and name, without loading its services. */
function openProject(request: ReadRequest, report: Report) {
  const files = new Files(request.read, report);
  const folder = request.directory ?? directoryOf(request.files[0] ?? '');
  const variables = givenVariables(
    request,
    request.isChosen && request.directory === undefined ? ['.', folder] : [folder],
    files,
  );
  return { files, folder, variables, name: projectName(request, files, variables, report) };
}

/** Reads only which services the files define, so errors elsewhere are ignored. */
export function readServiceNames(request: ReadRequest): { active: string[]; inactive: string[] } | undefined {
  try {
    const { merged, loading } = mergeFiles(request, new Report());
    const names = splitByProfile(request, merged, loading.lookup);
    return names.active.length + names.inactive.length === 0 ? undefined : names;
  } catch (error) {
    if (error instanceof GivenUp) return undefined;
    throw error;
  }
}

/** Looks up a variable in the shell and the project's env files. */
export const readVariable = (request: ReadRequest, name: string): string | undefined =>
  openProject(request, new Report()).variables(name)?.text;

function mergeFiles(request: ReadRequest, report: Report) {
  const { files, folder, variables, name } = openProject(request, report);
  const lookup: Lookup = (variable) =>
    variable === 'COMPOSE_PROJECT_NAME' ? { text: name, from: 'default' } : variables(variable);

  const loading = { files, folder, lookup, report, base: '.', includers: [] };
  return { name, loading, merged: load(request.files.map(givenFile), loading) };
}

function splitByProfile(request: ReadRequest, merged: Mapping, lookup: Lookup) {
  // As in Compose, selecting a service on the command line also enables its profiles.
  const requested = request.profiles?.length
    ? request.profiles
    : (lookup('COMPOSE_PROFILES')?.text.split(',') ?? []).map((profile) => profile.trim());
  const implied = (request.services ?? []).flatMap((key) => itemsAt(merged, 'services', key, 'profiles'));
  const profiles = [...requested, ...implied.map((profile) => textAt(profile) ?? '')];
  const services = [...(mappingAt(merged, 'services')?.entries ?? [])];
  const inactive = services.filter(([, service]) => !isActive(service, profiles)).map(([key]) => key);

  return { active: services.flatMap(([key]) => (inactive.includes(key) ? [] : key)), inactive };
}

function loadProject(request: ReadRequest, report: Report): Reading | undefined {
  const { name, loading, merged } = mergeFiles(request, report);
  // Invalid values are dropped from the tree, so further checks would report false errors.
  if (report.refusals > 0) return undefined;

  const { active, inactive } = splitByProfile(request, merged, loading.lookup);
  const selected = request.services?.length && selectedServices(merged, request.services, !request.noDeps);
  const unselected = selected ? active.filter((key) => !selected.has(key)) : [];

  // The env files of unselected services may be missing or invalid.
  const tolerated = new Report();
  const lenient = { ...loading, files: new Files(request.read, tolerated) };
  const root = complete(merged, name, new Set(inactive), (key) =>
    unselected.includes(key) ? lenient : loading,
  );
  report.findings.push(
    ...tolerated.findings.filter(({ severity }) => severity === 'refused').map(asUnselected),
  );

  const inactiveServices = Object.fromEntries(
    inactive.map((key) => [key, plain(mappingAt(merged, 'services', key) ?? mappingOf({}, root.place))]),
  ) as Project['services'];
  const { folder } = loading;
  const reading = {
    project: plain(root) as Project,
    sources: sourcesOf(root),
    folder,
    inactive,
    inactiveServices,
    unselected,
  };
  checkConsistency(reading, report);
  return reading;
}

/** Resolved before everything else, because the files can refer to it as `${COMPOSE_PROJECT_NAME}`. */
function projectName(request: ReadRequest, files: Files, lookup: Lookup, report: Report): string {
  const node = request.files
    .flatMap((file) => files.yaml(givenFile(file)) ?? [])
    .map((document) => at(document, 'name'))
    .findLast((name) => name?.kind === 'text');
  const nameInFile = node && textAt(fillTree(node, ['name'], { lookup, report: new Report() }));
  const rawName = request.name || lookup('COMPOSE_PROJECT_NAME')?.text || nameInFile || request.folderName;

  const name = rawName
    .toLowerCase()
    .replace(/[^a-z\d_-]/g, '')
    .replace(/^[_-]+/, '');
  if (name === '') {
    const place = node?.place ?? { file: request.files[0] ?? '', line: 0 };
    report.refuse(
      place,
      ['name'],
      'The application name must contain a letter or digit. Set one in the file, such as "name: shop".',
    );
  }
  return name;
}

/** Maps a key path to its source location, falling back to the nearest ancestor that exists. */
function sourcesOf(root: Node): Sources {
  return {
    place: (path) => {
      let node = root;
      for (const step of path) {
        const next = at(node, step);
        if (!next) break;
        node = next;
      }
      return node.place;
    },
    parts: (path) => {
      const node = at(root, ...path);
      return node?.kind === 'text' || node?.kind === 'simple' ? (node.parts ?? []) : [];
    },
  };
}
