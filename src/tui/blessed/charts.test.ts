import { describe, expect, test } from 'vitest';
import type { LineChart } from '../core/page.ts';
import { canvasOf, createFrame, frameText } from '../core/screen/frame.ts';
import { paletteOf } from '../core/screen/palettes.ts';
import { asciiGlyphs, themeOf, unicodeGlyphs } from '../core/screen/theme.ts';
import { openCharts } from './charts.ts';

const theme = themeOf('dark', paletteOf('dark', 256), unicodeGlyphs);
const charts = await openCharts();

const sawtooth = Array.from({ length: 60 }, (_, at) => (at * 7) % 50);
const chart: LineChart = {
  title: 'CPU',
  series: [
    { name: 'user', values: sawtooth, colour: 1 },
    { name: 'system', values: sawtooth.map((value) => value / 2), colour: 2 },
  ],
  from: '-2m',
  to: 'now',
  max: 100,
  format: (value) => `${Math.round(value)}%`,
};

test('draws the series, scale and time labels', () => {
  const frame = createFrame(60, 12);
  expect(charts.line(canvasOf(frame), chart, theme)).toBe(true);
  const text = frameText(frame);
  expect(text).toMatchInlineSnapshot(`
    "    ⡇
    80% ⡇
        ⡇
    60% ⡇
        ⡇     ⢀⢾     ⡠⡆     ⣴     ⢠⡆     ⣠     ⢀⡄     ⢀      ⡰⡇
    40% ⡇    ⡠⠃⢸   ⢀⠜ ⢱   ⡠⠊⠈⡆   ⡰⠁⢱   ⢀⠎⠘⡄   ⡠⠊⢣    ⡔⠹⡀   ⢀⠜ ⢸
    20% ⡇  ⢀⠎ ⣀⢴⡇ ⡠⠊⢀⡠⣼ ⢀⠔⠁⣀⢤⡇ ⢠⠊ ⡠⣼  ⡠⠃⢀⢤⡇ ⢀⠜ ⢀⣼  ⢠⠊ ⣀⡇  ⡰⠁⢀⡠⢾
        ⡇ ⡔⣁⠔⠉ ⠈⣇⢜⡠⠔⠁ ⢸⣦⣃⠤⠊  ⣷⣔⡡⠔⠊ ⢸⡆⣜⠤⠒⠁ ⣧⢀⢎⠔⠊⠁⢸⡄⢠⢣⠒⠉⠈⣇ ⡔⡡⠊⠁ ⠸⣇
     0% ⡇⡼⠉     ⠋⠁     ⠟     ⠸⠃     ⠟⠊    ⠸⠓⠁    ⠗⠋⠁   ⢹⠞⠉     ⠋
        ⠓⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒

         -2m                                                 now"
  `);
  for (const role of ['chart1', 'chart2', 'border'] as const) expect(frame.attrs).toContain(theme.attr(role));
});

test('omits duplicate scale labels', () => {
  const frame = createFrame(60, 12);
  const idle = { ...chart, max: undefined, series: [{ name: 'in', values: [0, 0], colour: 1 as const }] };
  charts.line(canvasOf(frame), idle, theme);
  expect(frameText(frame).match(/\d%/g)).toEqual(['1%', '0%']);
});

test('a larger value is drawn higher', () => {
  const rowOf = (value: number): number => {
    const frame = createFrame(40, 12);
    charts.line(
      canvasOf(frame),
      { ...chart, series: [{ name: 'x', values: [value, value], colour: 2 }] },
      theme,
    );
    return Math.floor(frame.attrs.indexOf(theme.attr('chart2')) / 40);
  };
  expect(rowOf(95)).toBeLessThan(rowOf(50));
  expect(rowOf(50)).toBeLessThan(rowOf(5));
  // 1% must be near the bottom. blessed-contrib's gauge drew it as 100%.
  expect(rowOf(1)).toBeGreaterThan(7);
});

describe('draws nothing when a chart is not possible', () => {
  test.each([
    ['too narrow', 10, 10, theme, chart],
    ['too short', 60, 3, theme, chart],
    ['no UTF-8', 60, 12, themeOf('ascii', paletteOf('dark', 8), asciiGlyphs), chart],
    ['one value', 60, 12, theme, { ...chart, series: [{ name: 'x', values: [1], colour: 1 as const }] }],
    ['no series', 60, 12, theme, { ...chart, series: [] }],
  ])('%s', (_, columns, rows, themed, line) => {
    const frame = createFrame(columns, rows);
    expect(charts.line(canvasOf(frame), line, themed)).toBe(false);
    expect(frameText(frame).trim()).toBe('');
  });
});

test('handles varied sizes and extreme values for 1,000 draws without leaking widgets', () => {
  const values = [Number.NaN, Number.POSITIVE_INFINITY, -5, 0, 1e12, 0.001];
  let drawn = 0;
  for (let at = 0; at < 1_000; at += 1) {
    // A new size is expensive, so change it only every tenth draw.
    const frame = createFrame(1 + ((Math.floor(at / 10) * 7) % 120), 1 + (Math.floor(at / 10) % 37));
    const line: LineChart = {
      ...chart,
      max: at % 3 === 0 ? 100 : undefined,
      series: [{ name: 'x', values: [...values, ...sawtooth.slice(0, at % 60)], colour: 3 }],
    };
    if (charts.line(canvasOf(frame), line, theme)) drawn += 1;
    expect(frame.characters).toHaveLength(frame.columns * frame.rows);
  }
  expect(drawn).toBeGreaterThan(400);
  expect(charts.kept).toBeLessThanOrEqual(8);
}, 30_000);

test.each([5, 12, 30])('draws a line at the top of the scale in a %i-row chart', (rows) => {
  const frame = createFrame(60, rows);
  charts.line(canvasOf(frame), { ...chart, series: [{ name: '', values: [100, 100], colour: 2 }] }, theme);
  expect(frame.attrs.slice(0, 60)).toContain(theme.attr('chart2'));
});
