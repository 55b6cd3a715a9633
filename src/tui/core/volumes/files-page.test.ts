import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { volumeViews } from '../../../../test/kit/tui/tui-applications.ts';
import type { Effect, Page } from '../page.ts';
import { volumePage } from './volume-pages.ts';

test("a volume's backup can be browsed, and a file downloaded", () => {
  const volume = volumeViews.find(({ backup }) => backup?.last) ?? expect.unreachable();
  const point = { id: volume.backup?.last?.id, kind: 'backup', at: 1, cellId: 'a' };
  const show = (page: Page, value: unknown) => {
    const driver = drivePage(page);
    driver.send({ kind: 'data', want: page.wants[0]?.id ?? '', data: { kind: 'answer', value } });
    return driver;
  };
  const listing = (name: string, type: string) => ({
    point,
    rows: [{ name, type, bytes: 3, modifiedAt: 1 }],
  });
  const opened = (effects: readonly Effect[]) =>
    effects.find((one) => one.do === 'open')?.page ?? expect.unreachable();

  const enter = { kind: 'action', action: 'enter' } as const;

  const points = show(volumePage(volume), volume);
  points.send({ kind: 'action', action: 'bottom' });
  const root = opened(points.send(enter));
  const year = opened(show(root, listing('2026', 'directory')).send(enter));
  expect(year.wants).toMatchObject([{ input: { body: { point: point.id, path: '/2026' } } }]);

  const files = show(year, listing('a b.pdf', 'file'));
  expect(files.screen()).toMatch(/a b\.pdf +3B/);
  expect(files.send(enter)).toEqual([
    { do: 'prompt', text: `volume get ${volume.text}@${point.id} '/2026/a b.pdf' .` },
  ]);
});
