/** Tests image pinning: which cells are queried, how long it takes and how responses are interpreted. */
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState } from '../../../test/kit/builders.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { HeldImage, RegistryImage } from '../../api/images/image-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Defined } from '../../model/definition.ts';
import type { CellId } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';
import { CellImageLookup, cellsWithout, imageWarnings, pinImage, pinNotes, pinRequested } from './images.ts';

const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;
const x64 = { os: 'linux', arch: 'x64' };
const pulled: HeldImage = { id: 'i1', isFromRegistry: true, platform: x64, volumes: [], entrypoint: [] };
const loaded: HeldImage = { ...pulled, isFromRegistry: false };
const found = (letter: string): RegistryImage => ({ digest: digest(letter), platforms: [x64] });

interface FakeCell {
  /** The image that the host returns for any name. */
  readonly held?: HeldImage | 'silence';
  /** The registry's image, an error message, or 'silence' for no response. */
  readonly registry?: RegistryImage | string;
  readonly registryMs?: number;
  readonly heldMs?: number;
}

const image = 'hub.example.org/web:1';
const never = new AbortController().signal;

function desk(cells: Record<string, FakeCell>, { isOld = false } = {}) {
  const clock = virtualClock();
  const asked: string[] = [];
  const answerOf = (cell: FakeCell, request: StreamRequest): unknown => {
    if (cell.held === 'silence') return undefined;
    if (request.kind === 'imageCopy' && request.action === 'list')
      return {
        store: 's',
        copies: cell.held ? request.images.map((name) => ({ image: name, layers: [] })) : [],
      };
    if (request.kind !== 'image') return undefined;
    if (!request.inRegistry) return { held: cell.held };
    return cell.registry === 'silence' ? undefined : (cell.registry ?? 'manifest unknown');
  };
  const dispatcher = {
    isConnected: () => true,
    async openStream(cellId: CellId, request: StreamRequest) {
      const cell = cells[cellId] ?? {};
      const isAboutRegistry = request.kind === 'image' && request.inRegistry;
      asked.push(isAboutRegistry ? `${cellId} registry` : cellId);
      const answer = answerOf(cell, request);
      if (isAboutRegistry) await clock.sleep(cell.registryMs ?? 10, never);
      else if (cell.heldMs !== undefined) await clock.sleep(cell.heldMs, never);
      if (typeof answer === 'string') throw new SkepError('ResourceNotFound', answer);
      const { left, right } = socketPair();
      if (answer !== undefined)
        void right.send(packFrame('stdout', new TextEncoder().encode(JSON.stringify(answer))));
      return left;
    },
  };
  const knows = isOld ? {} : { knows: [] };
  const state = (more: Partial<Parameters<typeof buildState>[0]> = {}) =>
    buildState({ cells: Object.keys(cells).map((id) => buildCell(id, knows)), ...more });
  const replica = { untilCurrent: async () => undefined };
  const context = {
    clock,
    dispatcher,
    replica,
    bbs: { read: async () => ({ records: [] }) },
    images: new CellImageLookup({ clock, dispatcher, bbs: memoryBbs({ clock }) } as never),
  };
  /** Pins an image, and returns its digest and how long that took. */
  async function pin(before?: Partial<Defined>, name = image) {
    const since = clock.monotonic();
    let end: { readonly pinned: string | undefined; readonly ms: number } | undefined;
    const known = before && buildDesired(before);
    void pinImage(context as unknown as ApiContext, state(), known, { image: name }, never).then((pinned) => {
      end = { pinned, ms: clock.monotonic() - since };
    });
    await clock.advanceUntil(() => end !== undefined, 60_000);
    return end;
  }
  return { clock, asked, pin, state, context: context as unknown as ApiContext };
}

test('queries the registry every time, even for a known name', async () => {
  const cells = { a: { held: pulled, registry: found('a') }, b: { registry: found('a') } };
  const { asked, pin } = desk(cells);
  expect(await pin()).toEqual({ pinned: digest('a'), ms: 10 });
  cells.a.registry = found('b');
  expect(await pin()).toEqual({ pinned: digest('b'), ms: 10 });
  expect(asked).toEqual(['a', 'b', 'a registry', 'a', 'b', 'a registry']);
});

test.each([
  ['an image that is only on a host', { a: {}, b: { held: loaded } }, image],
  ['a name with a digest', { a: {} }, `web@${digest('a')}`],
  ['an id', { a: {} }, 'f'.repeat(64)],
  ['a cluster without cells', {}, image],
])('does not query a registry for %s', async (_, cells, name) => {
  const { asked, pin } = desk(cells);
  expect(await pin(undefined, name)).toEqual({ pinned: undefined, ms: 0 });
  expect(asked.filter((one) => one.endsWith('registry'))).toEqual([]);
});

test('falls back to other cells when one cannot query the registry', async () => {
  const refused = 'no basic auth credentials';
  const cells = { a: { registry: refused }, b: { registry: refused }, c: { registry: found('a') }, d: {} };
  expect(await desk(cells).pin()).toEqual({ pinned: digest('a'), ms: 20 });
  const slow = { a: { registry: 'silence' }, b: { registry: found('a') } } as const;
  expect(await desk(slow).pin()).toEqual({ pinned: digest('a'), ms: 1_010 });
});

test('leaves the name unpinned without delay when the registry has no such image', async () => {
  expect(await desk({ a: {}, b: {} }).pin()).toEqual({ pinned: undefined, ms: 20 });
});

test('waits 3 s for an unresponsive registry once, then only briefly until it recovers', async () => {
  const cells: Record<string, FakeCell> = { a: { registry: 'silence' } };
  const { clock, pin } = desk(cells);
  expect(await pin()).toEqual({ pinned: undefined, ms: 3_000 });
  expect(await pin()).toEqual({ pinned: undefined, ms: 300 });
  cells['a'] = { registry: found('a'), registryMs: 500 };
  // The last query is still in flight and detects the recovery.
  await clock.advance(10_000);
  expect(await pin()).toEqual({ pinned: digest('a'), ms: 500 });
});

test('an unresponsive cell adds 1 s, or 3 s in total if the registry is also unresponsive', async () => {
  expect(await desk({ a: { held: 'silence' }, b: { registry: found('a') } }).pin()).toEqual({
    pinned: digest('a'),
    ms: 1_010,
  });
  expect(await desk({ a: { held: 'silence' }, b: { registry: 'silence' } }).pin()).toMatchObject({
    ms: 3_000,
  });
});

test('waits for the first response when all cells are busy, and still gives the registry time', async () => {
  const cells = {
    a: { held: 'silence' },
    b: { heldMs: 3_500, registry: found('a'), registryMs: 900 },
  } as const;
  expect(await desk(cells).pin()).toEqual({ pinned: digest('a'), ms: 4_400 });
});

test('warns that the tag is not pinned when no cell responds', async () => {
  const cells: Record<string, FakeCell> = { a: { held: 'silence' } };
  const { pin, context, clock, state } = desk(cells);
  expect(await pin()).toEqual({ pinned: undefined, ms: 4_000 });
  const told = [expect.stringMatching(/no host responded .* not pinned.* skep update NAME --image hub/)];
  expect(pinNotes(context, image, undefined)).toEqual(told);
  const lrp = buildDesired({ image });
  const outlook = imageWarnings(context, state(), lrp, lrp, never);
  await clock.advance(1_000);
  expect(await outlook).toEqual(told);
  cells['a'] = { held: loaded };
  await pin();
  expect(pinNotes(context, image, undefined)).toEqual([]);
});

test('an LRP keeps its digest when the name is unchanged and the registry lookup fails', async () => {
  const { pin } = desk({ a: {} });
  expect(await pin({ image, imageDigest: digest('a') })).toMatchObject({ pinned: digest('a') });
  expect(await pin({ image: 'other', imageDigest: digest('a') })).toMatchObject({ pinned: undefined });
});

test.each([
  [{}, [expect.stringMatching(/^no reachable host has image web:1, .* skep image push web:1$/)]],
  [{ held: loaded }, []],
  [{ held: 'silence' as const }, ['could not check whether any host has image web:1: a did not respond']],
])('the outlook of a pushed image, when the only cell has %j', async (cell, warnings) => {
  const { state, context, clock } = desk({ a: cell });
  const value = JSON.stringify({ v: 1, image: 'web:1', id: digest('a'), platform: 'linux/x64', cells: [] });
  const bbs = { read: async () => ({ records: [{ value }] }) };
  const lrp = { ...buildDesired({ image: 'web:1' }), imageDigest: digest('a') };
  const look = imageWarnings({ ...context, bbs } as never, state(), lrp, lrp, never);
  await clock.advance(60_000);
  expect(await look).toEqual(warnings);
});

test('a plan warns about cells with different images', async () => {
  const database = { ...pulled, volumes: ['/var/lib/db'] };
  const { state, context } = desk({ a: { held: database }, b: { held: { ...database, id: 'i2' } } });
  const before = buildDesired({ image });
  const actual = [buildActual({ state: 'RUNNING', cellId: 'a' })];
  const look = imageWarnings(context, state({ desired: [before], actual }), before, before, never);
  expect(await look).toEqual([`hosts have different images named ${image}: a | b`]);
});

test.each([
  [undefined, { pull: 'always' }, undefined],
  ['always', { image }, undefined],
  ['always', { pull: null }, digest('b')],
  [undefined, { pull: 'never' }, digest('a')],
  ['never', { image: `${image}0` }, undefined],
] as const)('with the pull policy %s, the update %j pins %s', async (pull, change, pinned) => {
  const { clock, context, state } = desk({ a: { registry: found('b') } });
  const before = {
    ...buildDesired({ image, pull }),
    imageDigest: pull === 'always' ? undefined : digest('a'),
  };
  const answer = pinRequested(context, state(), before, { change } as never, never);
  await clock.advance(5_000);
  expect(await answer).toBe(pinned);
});

test.each([
  [found('a'), []],
  ['manifest unknown', ['a']],
])(
  'with pull policy always, an image is missing only if the registry lacks it',
  async (registry, lacking) => {
    const { clock, context, state } = desk({ a: { registry } });
    const before = buildDesired({ pull: 'always' });
    const answer = cellsWithout(context, state(), before, { change: { image } } as never, undefined, never);
    await clock.advance(5_000);
    expect(await answer).toEqual(lacking);
  },
);

test('a plan does not report an unpinned image as missing while a host is not responding', async () => {
  const { state, context, clock, pin } = desk({ a: {}, b: { held: 'silence' } });
  await pin();
  const lrp = buildDesired({ image });
  const look = imageWarnings(context, state(), lrp, lrp, never);
  await clock.advance(60_000);

  expect(await look).toEqual([expect.stringMatching(/^could not check .*: b did not respond/)]);
});
