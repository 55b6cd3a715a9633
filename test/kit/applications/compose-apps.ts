/** Translates in-memory Compose files into applications, using a fake disk. */
import type { Finding } from '../../../src/compose/read/finding.ts';
import type { ReadRequest } from '../../../src/compose/read/reading.ts';
import { routingOf } from '../../../src/compose/traefik/traefik.ts';
import type { Earlier } from '../../../src/compose/translate/directory-names.ts';
import type { Access, Disk, DiskItem } from '../../../src/compose/translate/disk.ts';
import { type Translation, translate, withoutStored } from '../../../src/compose/translate/translate.ts';
import type { ApplicationSpec } from '../../../src/model/application.ts';
import { readingOf, readTexts, type Texts } from './compose-files.ts';

export const fileItem = (text: string, access: Access = { mode: 0o444 }): DiskItem => ({
  kind: 'file',
  text,
  base64: Buffer.from(text).toString('base64'),
  access,
});

export const directoryItem = (digest = 'one'): DiskItem => ({
  kind: 'folder',
  digest,
  packed: { base64: Buffer.from(digest).toString('base64') },
  text: '',
});

export interface More extends Partial<ReadRequest> {
  readonly disk?: Readonly<Record<string, DiskItem>>;
  readonly earlier?: Earlier;
}

/** Translates Compose files for an application named `shop`. */
export function translated(texts: Texts, { disk = {}, earlier, ...more }: More = {}): Translation {
  const read = readTexts(texts, more);
  const { reading } = routingOf(readingOf(read), { files: [], applications: new Map() });
  const result = translate(reading, new Map(Object.entries(disk)) satisfies Disk, earlier);
  return { ...result, findings: [...withoutStored(read.findings, reading), ...result.findings] };
}

export function specOf({ spec, findings }: Translation): ApplicationSpec {
  if (spec === undefined) throw new Error(findings.map(lineOf).join('\n'));
  return spec;
}

export const lineOf = ({ line, severity, key, text }: Finding): string =>
  `${line} ${severity} ${key}: ${text}`;

/** Returns the parts of a spec that a plan compares, assuming that no secret changes. */
export function whatRuns(spec: ApplicationSpec): unknown {
  const { services, volumes, secrets, withoutRestartPolicy: _names, ...rest } = spec;
  const byName = (a: { name: string }, b: { name: string }) => a.name.localeCompare(b.name);
  return {
    ...rest,
    routes: rest.routes.toSorted((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b))),
    services: services.map(({ dialled: _dialled, ...service }) => service).toSorted(byName),
    volumes: volumes.map(({ fill: _fill, adopt: _adopt, ...volume }) => volume).toSorted(byName),
    secrets: secrets.map(({ kind, name, external }) => `${kind} ${name} ${external}`).sort(),
  };
}
