/**
 * Writes `COMMIT.jsonl`: every record kind and host file of that release, filled from its own schemas and encoded by its
 * own code. Run it once after a release: `sh scripts/node.sh test/kit/store/released/freeze.ts COMMIT`.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { type Entry, fixturePath, type Header } from './fixture.ts';
import { fileSchemas, otherFiles } from './host-files.ts';
import { type Find, releaseSource } from './release-source.ts';
import { samplesOf } from './samples.ts';

type Fields = Record<string, unknown>;

/** The schema and key of each record that bypasses the codec. */
const plainRecords = {
  pushedImage: [['pushedSchema'], ['pushedImageKey']],
  registry: [['model/registry:registrySchema'], ['registryPrefix']],
  keyring: [['keyringSchema'], ['keyringKey']],
  authorities: [
    ['caSetSchema', 'authoritiesSchema'],
    ['caSetKey', 'authoritiesKey'],
  ],
  token: [['model/auth:tokenSchema'], ['keys:tokenPrefix']],
  certificate: [['model/auth:certificateSchema'], ['keys:certificatePrefix']],
  user: [['model/auth:userSchema'], ['keys:userPrefix']],
  trustConfirmation: [['trustConfirmationSchema'], ['trustConfirmationPrefix']],
} as const;

/** The arguments of the `KINDKey` functions, for kinds and releases without `keyOf`. */
function keyArguments(kind: string, record: Fields, routeName?: (route: Fields) => string): unknown[] {
  const { guid, cellId, name, number, server, serial } = record;
  if (kind === 'secret' || kind === 'volume') return [record];
  if (kind === 'actual') return [guid, record['index'], String(record['presence']).toLowerCase()];
  if (kind === 'discard') return [cellId, record['id']];
  if (kind === 'event') return [record['at'], 'unique'];
  if (kind === 'route') return [routeName?.(record)];
  if (kind === 'revision') return [name ?? 'web', number];
  return [(kind === 'revoked' ? serial : undefined) ?? guid ?? cellId ?? name ?? server, number];
}

function valuesOf(kind: string, schema: z.ZodType): Fields[] {
  const { values, missing } = samplesOf(schema);
  if (values.length === 0) throw new Error(`found no valid ${kind}: add a value to candidates.ts`);

  const unused = missing.filter((field) => !field.endsWith('sidecars.waitsFor'));
  if (unused.length > 0) throw new Error(`no ${kind} has ${unused.join(', ')}: add a value to candidates.ts`);
  return values as Fields[];
}

/** `waitsFor` must name an earlier sidecar, which sampling does not find. */
function withOrderedSidecars([service, ...others]: readonly Fields[]): Fields[] {
  if (!others.some((other) => 'sidecars' in other)) return [];
  const first = { name: 'db', image: 'postgres:17', after: 'started' };
  return [{ ...service, sidecars: [first, { ...first, name: 'proxy', waitsFor: ['db'] }] }];
}

async function required<T>(find: Find, place: string): Promise<T> {
  const found = await find<T>(place);
  if (found === undefined) throw new Error(`the release does not declare ${place}`);
  return found;
}

type KindRows = Record<string, { readonly schema: z.ZodType; readonly path?: string }>;

async function kindsOf(find: Find): Promise<KindRows> {
  const rows = await find<KindRows>('kinds:recordKinds', 'kinds:kinds');
  if (rows !== undefined) return rows;
  const schemas = await required<Record<string, z.ZodType>>(find, 'core/codec:schemas');
  return Object.fromEntries(Object.entries(schemas).map(([kind, schema]) => [kind, { schema }]));
}

async function records(find: Find, kind: string, { schema, path }: KindRows[string]): Promise<Entry[]> {
  const encode = await required<(...args: unknown[]) => string>(find, 'core/codec:encode');
  const decode = await required<(kind: string, text: string) => { value?: Fields }>(
    find,
    'core/codec:decode',
  );
  const keyOf = await required<string | ((...args: unknown[]) => string)>(
    find,
    `core/keys:${path === undefined ? `${kind}Key` : 'keyOf'}`,
  );
  const routeName = await find<(route: Fields) => string>('routeName');

  const values = valuesOf(kind, schema);
  return [...values, ...(kind === 'desired' ? withOrderedSidecars(values) : [])].map((input) => {
    // The API requires a route's host or port, although the stored schema does not.
    const record = schema.parse(kind === 'route' ? { host: 'shop.example.com', ...input } : input) as Fields;
    const text = encode.length === 1 ? encode(record) : encode(kind, record);
    const stored = JSON.parse(text) as Fields;
    const read = decode(kind, text).value;
    if (read === undefined) throw new Error(`the release cannot read its own ${kind}: ${text}`);

    const args = path === undefined ? keyArguments(kind, record, routeName) : [kind, record];
    const key = typeof keyOf === 'string' ? keyOf : keyOf(...args);
    const isSame = isDeepStrictEqual(JSON.parse(JSON.stringify(read)), { ...stored, v: 1 });
    return { kind, key, stored, read: isSame ? undefined : read };
  });
}

/** A key or prefix that is a constant, or else the key of `web`. */
async function keyIn(find: Find, places: readonly string[], ...more: unknown[]): Promise<string | undefined> {
  const key = await find<string | ((...args: unknown[]) => string)>(...places);
  return typeof key === 'function' ? key('web', ...more) : key;
}

async function plain(find: Find, kind: string, places: readonly string[], key?: string): Promise<Entry[]> {
  const schema = await find<z.ZodType>(...places);
  if (schema === undefined) return [];
  // People write agent.yaml, so it is stored without its defaults.
  return valuesOf(kind, schema).map((input) => ({
    kind,
    key,
    stored: kind === 'agent.yaml' ? input : schema.parse(input),
  }));
}

async function freeze(checkout: string): Promise<(Header | Entry)[]> {
  const find = releaseSource(checkout);
  const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as Header;
  const kinds = await kindsOf(find);

  const lines: (Header | Entry)[] = [{ version, kinds: Object.keys(kinds) }];
  for (const [kind, row] of Object.entries(kinds)) lines.push(...(await records(find, kind, row)));
  // Revisions bypassed the codec in the release that introduced them.
  if (!('revision' in kinds))
    lines.push(...(await plain(find, 'revision', ['revisionSchema'], await keyIn(find, ['revisionKey'], 2))));
  for (const [kind, [schemas, keys]] of Object.entries(plainRecords))
    lines.push(...(await plain(find, kind, schemas, await keyIn(find, keys))));
  for (const [kind, places] of Object.entries(fileSchemas)) lines.push(...(await plain(find, kind, places)));
  return [...lines, ...(await otherFiles(find))];
}

const [commit] = process.argv.slice(2);
if (commit === undefined) throw new Error('usage: freeze.ts COMMIT');

const repository = join(import.meta.dirname, '../../../..');
const checkout = realpathSync(mkdtempSync(join(tmpdir(), 'skep-freeze-')));
try {
  const archive = execFileSync('git', ['archive', commit, 'src', 'package.json'], {
    cwd: repository,
    maxBuffer: 2 ** 28,
  });
  execFileSync('tar', ['-xC', checkout], { input: archive });
  symlinkSync(join(repository, 'node_modules'), join(checkout, 'node_modules'));

  const lines = await freeze(checkout);
  writeFileSync(fixturePath(commit), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
} finally {
  rmSync(checkout, { recursive: true });
}
