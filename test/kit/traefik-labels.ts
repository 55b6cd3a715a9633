/** Builds Compose files with Traefik labels, and translates them into routes. */
import { expect } from 'vitest';
import type { Stored } from '../../src/compose/traefik/definitions.ts';
import { sortFiles } from '../../src/compose/traefik/own-files.ts';
import { routingOf } from '../../src/compose/traefik/traefik.ts';
import { routeName } from '../../src/model/route.ts';
import { readingOf, readTexts } from './applications/compose-files.ts';

export const hash = '$apr1$abcdefgh$0123456789012345678901';
export const users = [{ name: 'ann', hash }];

/** `r.` is a router, `m.` a middleware, `s.` a service. The first label is on line 6. */
export function service(name: string, labels: readonly string[], more = 'expose: [81, 80]'): string {
  const words: Record<string, string> = { r: 'routers', m: 'middlewares', s: 'services' };
  const lines = labels.map(
    (label) => `traefik.${label.replace(/^([rms])\./, (_, one: string) => `http.${words[one]}.`)}`,
  );
  return `  ${name}:\n    image: ${name}\n    ${more}\n    labels:\n${lines.map((line) => `      - ${JSON.stringify(line.replaceAll('$', '$$$$'))}\n`).join('')}`;
}

export function routing(
  services: string,
  files: Record<string, string> = {},
  applications: Record<string, Stored> = {},
) {
  const texts: Record<string, string> = { 'compose.yml': `services:\n${services}`, ...files };
  const sorted = sortFiles(Object.keys(texts), (path) => texts[path]);
  const reading = readingOf(readTexts(texts, { files: sorted.compose }));
  const result = routingOf(reading, {
    files: sorted.settings,
    applications: new Map(Object.entries(applications)),
  });
  const findings = [...sorted.findings, ...result.findings].filter(({ severity }) => severity !== 'note');
  const said = findings.map(({ line, severity, text }) => `${line} ${severity} ${text}`).join('\n');
  expect(said).not.toContain('0123456789');
  return { ...result, said, names: result.routes.map(routeName) };
}

export const web = (...labels: string[]) => routing(service('web', labels));
export const rule = 'r.a.rule=Host(`a.test`)';
export const through = (...settings: string[]) =>
  web(rule, 'r.a.middlewares=x', ...settings.map((one) => `m.x.${one}`));
