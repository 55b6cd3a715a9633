/** Tests real stacks. A model wrote the expected results from the Docker and Traefik documentation. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  expectedOf,
  noSharedCompose,
  readFromDisk,
  readingOf,
  readShared,
  sharedCompose,
} from '../../../test/kit/applications/compose-files.ts';
import { because } from '../../../test/kit/skips.ts';
import { loadDisk } from '../../cli/applications/disk.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { barePath, type RouteSpec } from '../../model/route.ts';
import type { Finding } from '../read/finding.ts';
import type { Project } from '../read/project.ts';
import { translate } from '../translate/translate.ts';
import { routingOf } from './traefik.ts';

type Fields = Record<string, unknown>;
type Lines = { lines: number[] };
type Names = { own: string[]; external: string[]; unsure?: string[] };
interface Expected {
  file: string;
  error?: Lines;
  refused?: Lines[];
  named?: Lines[];
  left_out?: string[];
  routes?: (Fields & { unsure?: string[] })[];
  services?: Record<string, Fields>;
  constraints?: Record<string, string[]>;
  networks?: Names;
  secrets?: Names;
  configs?: Names;
}

/** Passes variables through the shell, as `docker stack deploy` requires. A `$` in a value is literal there. */
function shell(): Record<string, string> {
  const lines = readFileSync(join(sharedCompose, 'stacks/env'), 'utf8').trim().split('\n');
  return Object.fromEntries(lines.map((line) => line.split(/=(.*)/s)));
}

/**
 * Patches home directory mounts and encrypted networks, which the translation rejects. The expected results cover only
 * labels.
 */
const mended = (path: string): string | undefined =>
  readFromDisk(path)
    ?.replaceAll('"~/', '"/home/')
    .replace(/^ +encrypted:.*/m, '');

/** Converts a route to the format of the expected results. */
function described(route: RouteSpec, project: Project): Fields[] {
  const { protocol, host, path, https, redirect, requestHeaders = [], responseHeaders = [] } = route;
  const headers = [...requestHeaders, ...responseHeaders].map(({ name }) => name);
  const own =
    protocol === 'tcp'
      ? { protocol, server_name: host ?? '*', listen: route.listen, tls: route.endsTls === true }
      : {
          host,
          path: barePath(path) || '/',
          exact: path.endsWith('$') || undefined,
          tls: https === 'redirect' || undefined,
          redirect: redirect?.to ?? (https === 'redirect' ? 'https' : undefined),
          strip: route.stripPath && barePath(path),
          auth: route.users?.map(({ name }) => name),
          headers: headers.length > 0 ? headers : undefined,
        };
  return route.targets.map(({ guid, port }) => {
    const service = Object.keys(project.services).find((name) => lrpNameOf(project.name, name) === guid);
    return { ...own, service, port, allow: route.allowFrom, sticky: route.sticky };
  });
}

const idOf = (route: Fields): string =>
  JSON.stringify([route['host'] ?? route['server_name'], route['path'], route['service']]);

function expectRoutes(actual: readonly Fields[], { routes = [], refused = [], file }: Expected): void {
  // The file has no port for this entry point. The port of the container, 22, belongs to the hosts' own SSH.
  const possible = routes.filter((route) => !(file.startsWith('gitea/') && route['entrypoint'] === 'ssh'));
  const wanted = possible.map(({ entrypoint: _name, ...route }): Fields & { unsure?: string[] } => ({
    ...route,
    path: (route['path'] as string | undefined)?.replace(/(?<=.)\/$/, ''),
  }));
  if (refused.length === 0) expect(actual.map(idOf).sort()).toEqual(wanted.map(idOf).sort());
  for (const route of actual) {
    const { unsure = [], ...fields } = wanted.find((one) => idOf(one) === idOf(route)) ?? {};
    const sure = (all: Fields) =>
      Object.fromEntries(Object.entries(all).filter(([key]) => !unsure.includes(key)));
    expect(sure(route)).toEqual(sure(fields));
  }
}

function namesOf(section: Project['volumes'] = {}, { unsure = [] }: Names): Names {
  const all = Object.entries(section).filter(
    ([key, { name }]) => !unsure.includes(key) && !unsure.includes(name),
  );
  return {
    own: all.flatMap(([key, { external }]) => (external || key === 'default' ? [] : key)).sort(),
    external: all.flatMap(([, { external, name }]) => (external ? name : [])).sort(),
  };
}

const says = (findings: readonly Finding[], severity: string, { lines }: Lines): boolean =>
  findings.some((one) => one.severity === severity && lines.includes(one.line));

describe.skipIf(because(noSharedCompose))('the stacks of ../shared/compose', () => {
  test.each(expectedOf<Expected>('stacks'))('$file', async (expected) => {
    const result = readShared('stacks', expected.file, {
      shell: shell(),
      envFiles: [],
      name: dirname(expected.file),
      read: mended,
    });
    if (expected.error) return expect(says(result.findings, 'refused', expected.error)).toBe(true);
    const { project } = readingOf(result);
    const { reading, routes, findings } = routingOf(readingOf(result), {
      files: [],
      applications: new Map(),
    });
    const actual = routes.flatMap((route) => described(route, project));
    if (expected.routes) expectRoutes(actual, expected);
    // The expected results predate forward auth support.
    const hasLogin = expected.file.startsWith('forward-auth/');
    if (hasLogin) expect(routes).toMatchObject([{ forwardAuth: { port: 4181 } }]);
    for (const one of hasLogin ? [] : (expected.refused ?? []))
      expect(says(findings, 'refused', one), `${one.lines}`).toBe(true);
    for (const one of expected.named ?? []) expect(says(findings, 'warning', one), `${one.lines}`).toBe(true);
    expect(Object.keys(project.services).filter((name) => !reading.project.services[name])).toEqual(
      expected.left_out,
    );
    for (const section of ['networks', 'secrets', 'configs'] as const) {
      const names = expected[section];
      if (!names) continue;
      const own = names.own.filter((key) => key !== 'default').sort();
      const all = Object.entries(reading.project[section] ?? {});
      const isUsed = (key: string) =>
        section !== 'networks' ||
        Object.values(project.services).some(({ networks = {} }) => key in networks);
      expect(namesOf(Object.fromEntries(all.filter(([key]) => isUsed(key))), names), section).toEqual({
        own,
        external: names.external.toSorted(),
      });
    }
    const { spec, findings: more } = translate(
      reading,
      await loadDisk(reading, new AbortController().signal),
    );
    const refusals = [...findings, ...more].filter(({ severity }) => severity === 'refused');
    if (expected.refused?.length === 0) expect(refusals).toEqual([]);
    expect(more.filter(({ severity }) => severity === 'refused')).toEqual([]);
    expect(spec?.routes).toEqual(expect.arrayContaining([...routes]));
    for (const { name, lrp } of spec?.services ?? []) {
      const { everyCell, completes, instances, placement } = lrp;
      const isTask = completes !== undefined && project.services[name]?.deploy?.mode?.endsWith('-job');
      const kind = isTask ? 'task' : everyCell ? 'every-cell' : 'replicated';
      const fields = { kind, count: instances, every_cell: everyCell, max_per_cell: placement?.maxPerCell };
      expect(fields, name).toMatchObject(expected.services?.[name] ?? {});
      const tight = (texts: readonly string[] = []) => texts.map((text) => text.replaceAll(' ', ''));
      if (expected.constraints)
        expect(tight(placement?.constraints)).toEqual(tight(expected.constraints[name]));
    }
    expect(spec?.services.map(({ name }) => name)).toEqual(Object.keys(expected.services ?? {}));
  });
});
