/** The real brain with LRPs that mount volumes. The test acts as the cells and the operator. */

import { expect, onTestFinished } from 'vitest';
import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import type { CellPresence } from '../../../src/model/cell.ts';
import { type Defined, definedBy } from '../../../src/model/definition.ts';
import { redefineLrp } from '../../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { Mount } from '../../../src/model/mount.ts';
import { newVolume, type Volume } from '../../../src/model/volume.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { encode, encodeAt, type RecordValue } from '../../../src/store/core/codec.ts';
import { inlineDefinition } from '../../../src/store/core/definitions.ts';
import {
  definitionKey,
  desiredKey,
  presenceKey,
  rolloutKey,
  volumeKey,
} from '../../../src/store/core/keys.ts';
import { mountersOf, volumeOf } from '../../../src/store/core/volumes.ts';
import { buildCell, builtAt, type ClusterRecords } from '../builders.ts';
import { brainBench, soonMs } from '../scheduler/brain-bench.ts';

export const mountOf = (volume: string, change: object = {}): Mount => ({
  kind: 'volume',
  volume,
  path: `/${volume}`,
  ...change,
});

export const volumeCell = (cellId: string, change: Parameters<typeof buildCell>[1] = {}): CellPresence =>
  buildCell(cellId, { knows: ['volumes'], ...change });

/** A volume that holds data on `home`, or one with a driver. */
export function buildVolume(text: string, home: string | undefined, change: Partial<Volume> = {}): Volume {
  const drawn = ['id', 'set'].map((word) => `${word}-${text.replace(/\W/g, '-')}`);
  const request = { ...volumeIdOf(text), home: home as CellId | undefined, driver: change.driver };
  const { isNew: _new, ...volume } = newVolume(request, builtAt, () => drawn.shift() as string);
  return { ...volume, ...change };
}

export const volumeTexts = (...volumes: Volume[]): Record<string, string> =>
  Object.fromEntries(volumes.map((volume) => [volumeKey(volume), encode('volume', volume)]));

export const nfs = { name: 'local', options: { type: 'nfs', o: 'addr=nas', device: ':/shop' } };

/** Each step is shorter than the brain's sweep interval, so only a change can have triggered it. */
export async function volumePlay(records: ClusterRecords, ...volumes: Volume[]) {
  const cells = ['a', 'b', 'c'].map((id) => volumeCell(id));
  const bench = await brainBench(onTestFinished, { cells, raw: volumeTexts(...volumes), ...records });
  const { state, clock } = bench;
  const all = (guid = 'web') =>
    [...(state.actual.get(guid as ProcessGuid)?.values() ?? [])].flatMap(
      ({ ordinary, suspect, evacuating }) =>
        [ordinary, suspect, evacuating].filter((record) => record !== undefined),
    );
  const step = async (): Promise<void> => {
    await clock.advance(soonMs);
    for (const { value: volume } of state.volumes.all.values()) {
      const writers = mountersOf(state, volume).filter(({ readOnly, instance }) => !readOnly && instance);
      const names = writers.map(({ guid, instance }) => `${guid}/${instance?.index}`);
      const isShared = volume.driver && writers.some(({ instance }) => instance?.index !== 0);
      if (!isShared)
        expect(names, 'an instance and its replacement write to one volume').toEqual([...new Set(names)]);
    }
  };
  const set = async (key: string, value: RecordValue | undefined): Promise<void> => {
    await bench.change(key, value && encodeAt(key, value));
    await step();
  };
  await bench.lead();
  await step();
  return {
    ...bench,
    step,
    set,
    volume: (text: string) => volumeOf(state, volumeIdOf(text)) as Volume,
    /** Such as `0 RUNNING a`, `0 SUSPECT a`, `0 STOPPING a` and `0 UNCLAIMED`. */
    places: (guid = 'web') =>
      all(guid)
        .map(({ value }) => placeText(value))
        .sort(),
    refusal: (guid = 'web') => all(guid).find(({ value }) => value.placementError)?.value.placementError,
    setVolume: (volume: Volume) => set(volumeKey(volume), volume),
    lose: (cellId: string) => set(presenceKey(cellId as CellId), undefined),
    back: (cellId: string, change = {}) => set(presenceKey(cellId as CellId), volumeCell(cellId, change)),
    /** Simulates the present cells completing their pending starts and stops. */
    async work(): Promise<void> {
      for (const { key, value } of [...state.actual.keys()].flatMap((guid) => all(guid))) {
        if (value.cellId === undefined || !state.cells.has(value.cellId)) continue;
        const running = {
          ...value,
          state: 'RUNNING',
          routable: true,
          since: clock.now(),
          updatedAt: clock.now(),
        } as const;
        if (value.retire !== undefined) await bench.change(key, undefined);
        else if (value.state === 'CLAIMED') await bench.change(key, encode('actual', running));
      }
      await step();
    },
    async update(fields: Partial<Defined>): Promise<void> {
      const guid = 'web' as ProcessGuid;
      const before = state.desired.get(guid)?.value;
      if (before === undefined) throw new Error('there is no LRP');
      const [from, to, at] = [before.generation, before.generation + 1, clock.now()];
      const next = redefineLrp(before, { ...definedBy(before), image: `web:${to}`, ...fields }, to, at);
      const change = { from, to, steadyMs: 0, watchMs: 0, stopFirst: false };
      const policy = { atOnce: 1, timeoutMs: 60_000, turns: [], change };
      const raw = Object.fromEntries([
        ...[before, next].map((lrp) => [
          definitionKey(guid, lrp.generation),
          encode('definition', inlineDefinition(lrp, 'ann')),
        ]),
        [desiredKey(guid), encode('desired', next)],
        [
          rolloutKey(guid),
          encode('rollout', { v: 1, guid, id: `u${to}`, kind: 'update', by: 'ann', at, ...policy }),
        ],
      ]);
      await bench.put({ raw, domains: [] });
      await step();
    },
  };
}

function placeText({ index, presence, state, retire, cellId }: ActualLrp): string {
  const how =
    presence === 'SUSPECT' ? presence : retire ? 'STOPPING' : presence === 'ORDINARY' ? state : presence;
  return `${index} ${how} ${cellId ?? ''}`.trim();
}
