/** Reads Compose files into a merged, interpolated project, as `docker compose config` does. */
import { complete, isActive } from './complete.ts';
import { checkConsistency } from './consistency.ts';
import { Files, givenFile } from './files.ts';
import { isRefused } from './finding.ts';
import { fillTree, type Lookup } from './interpolate.ts';
import { load } from './load.ts';
import { directoryOf } from './paths.ts';
import type { Project } from './project.ts';
import type { Reading, ReadRequest, ReadResult, Sources } from './reading.ts';
import { GivenUp, Report } from './report.ts';
import { at, itemsAt, mappingAt, type Node, plain, textAt } from './tree.ts';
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
  const folder = directoryOf(request.files[0] ?? '');
  const variables = givenVariables(request, request.isChosen ? ['.', folder] : [folder], files);
  return { files, folder, variables, name: projectName(request, files, variables, report) };
}

function loadProject(request: ReadRequest, report: Report): Reading | undefined {
  const { files, folder, variables, name } = openProject(request, report);
  const lookup: Lookup = (variable) =>
    variable === 'COMPOSE_PROJECT_NAME' ? { text: name, from: 'default' } : variables(variable);

  const loading = { files, folder, lookup, report, base: '.', includers: [] };
  const merged = load(request.files.map(givenFile), loading);
  // Invalid values are dropped from the tree, so further checks would report false errors.
  if (report.refusals > 0) return undefined;

  // As in Compose, selecting a service on the command line also enables its profiles.
  const requested = request.profiles?.length
    ? request.profiles
    : (lookup('COMPOSE_PROFILES')?.text.split(',') ?? []).map((profile) => profile.trim());
  const implied = (request.services ?? []).flatMap((key) => itemsAt(merged, 'services', key, 'profiles'));
  const profiles = [...requested, ...implied.map((profile) => textAt(profile) ?? '')];
  const services = [...(mappingAt(merged, 'services')?.entries ?? [])];
  const inactive = services.filter(([, service]) => !isActive(service, profiles)).map(([key]) => key);

  const root = complete(merged, name, new Set(inactive), loading);
  const reading = { project: plain(root) as Project, sources: sourcesOf(root), folder, inactive };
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
