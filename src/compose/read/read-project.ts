/** Compose files to a project, as `docker compose config` reads them. */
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

export function readProject(request: ReadRequest): ReadResult {
  const report = new Report();
  let reading: Reading | undefined;
  try {
    reading = read(request, report);
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
  }
  const files = [...new Set(report.findings.map(({ file }) => file))];
  const findings = report.findings.toSorted(
    (a, b) => files.indexOf(a.file) - files.indexOf(b.file) || a.line - b.line,
  );
  return reading && !isRefused(findings) ? { reading, findings } : { findings };
}

/** It needs no variable but those of the name. Undefined: a file cannot be read, so the name is not certain. */
export function readProjectName(request: ReadRequest): string | undefined {
  const report = new Report();
  try {
    const { name } = begin(request, report);
    return report.refusals > 0 ? undefined : name;
  } catch (error) {
    if (error instanceof GivenUp) return undefined;
    throw error;
  }
}

function begin(request: ReadRequest, report: Report) {
  const files = new Files(request.read, report);
  const folder = directoryOf(request.files[0] ?? '');
  const given = givenVariables(request, request.isChosen ? ['.', folder] : [folder], files);
  return { files, folder, given, name: projectName(request, files, given, report) };
}

function read(request: ReadRequest, report: Report): Reading | undefined {
  const { files, folder, given, name } = begin(request, report);
  const lookup: Lookup = (variable) =>
    variable === 'COMPOSE_PROJECT_NAME' ? { text: name, from: 'default' } : given(variable);
  const loading = { files, folder, lookup, report, base: '.', includers: [] };
  const merged = load(request.files.map(givenFile), loading);
  // What was refused is missing from the tree, so further checks would report mistakes that are none.
  if (report.refusals > 0) return undefined;
  const asked = request.profiles?.length
    ? request.profiles
    : (lookup('COMPOSE_PROFILES')?.text.split(',') ?? []).map((profile) => profile.trim());
  const ofNamed = (request.services ?? []).flatMap((key) => itemsAt(merged, 'services', key, 'profiles'));
  const profiles = [...asked, ...ofNamed.map((profile) => textAt(profile) ?? '')];
  const services = [...(mappingAt(merged, 'services')?.entries ?? [])];
  const inactive = services.filter(([, service]) => !isActive(service, profiles)).map(([key]) => key);
  const root = complete(merged, name, new Set(inactive), loading);
  const reading = { project: plain(root) as Project, sources: sourcesOf(root), folder, inactive };
  checkConsistency(reading, report);
  return reading;
}

/** The name comes first, because the files may use it as `${COMPOSE_PROJECT_NAME}`. */
function projectName(request: ReadRequest, files: Files, lookup: Lookup, report: Report): string {
  const node = request.files
    .flatMap((file) => files.yaml(givenFile(file)) ?? [])
    .map((document) => at(document, 'name'))
    .findLast((name) => name?.kind === 'text');
  const written = node && textAt(fillTree(node, ['name'], { lookup, report: new Report() }));
  const wanted = request.name || lookup('COMPOSE_PROJECT_NAME')?.text || written || request.folderName;
  const name = wanted
    .toLowerCase()
    .replace(/[^a-z\d_-]/g, '')
    .replace(/^[_-]+/, '');
  if (name === '') {
    const place = node?.place ?? { file: request.files[0] ?? '', line: 0 };
    report.refuse(
      place,
      ['name'],
      'The application needs a name with a letter or digit. Add "name: shop" to the file.',
    );
  }
  return name;
}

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
