/**
 * Fuzzes the terminal UI with random keys, commands, pastes, resizes, and late or failed data. It must never throw.
 * Every frame must match the terminal size, contain no control characters or split wide characters, and keep the cursor
 * in bounds. Failures report the seed and last steps.
 */

import { describe, expect, test } from 'vitest';
import { intBetween, type Rng, seededRng } from '../../src/base/core/rng.ts';
import type { Millis } from '../../src/model/ids.ts';
import { createInput } from '../../src/tui/blessed/input.ts';
import { actionIds, actions } from '../../src/tui/core/actions/actions.ts';
import { keymapOf } from '../../src/tui/core/actions/keymap.ts';
import { pageKinds } from '../../src/tui/core/actions/subject.ts';
import { wantsOf } from '../../src/tui/core/app/app.ts';
import { commands } from '../../src/tui/core/app/command-table.ts';
import { offersOf } from '../../src/tui/core/app/offers.ts';
import type { PaneScreen } from '../../src/tui/core/consoles/workspace.ts';
import type { Frame } from '../../src/tui/core/screen/frame.ts';
import { createInputParser } from '../../src/tui/core/screen/input-parser.ts';
import { paletteOf, themeNames } from '../../src/tui/core/screen/palettes.ts';
import { widthOf } from '../../src/tui/core/screen/text.ts';
import { asciiGlyphs, type Theme, themeOf, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { keyOf } from '../kit/tui/page-driver.ts';
import { driveTui, type TuiApp } from '../kit/tui/tui-app.ts';
import { applicationAnswers, applicationData } from '../kit/tui/tui-applications.ts';
import { clusterStatus, now, viewData } from '../kit/tui/tui-data.ts';
import { detailData, planThatDoesNot, planThatFits } from '../kit/tui/tui-details-data.ts';
import { metricData } from '../kit/tui/tui-metrics.ts';
import { virtualClock } from '../kit/virtual-clock.ts';

const stepsEach = 2_500;
const rowsMax = 300;

const pick = <T>(rng: Rng, all: readonly T[]): T => {
  const one = all[intBetween(rng, 0, all.length - 1)];
  if (one === undefined) throw new Error('nothing to pick from');
  return one;
};

const boundKeys = [...new Set(actionIds.flatMap((id) => actions[id].keys))];
const otherKeys = [
  'tab',
  'shift-tab',
  'backspace',
  'delete',
  'enter',
  'space',
  'f5',
  'alt-x',
  'ctrl-a',
  'ctrl-u',
];
const letters = Array.from('abcxyz0189!"$%&/()=?+-*.,:;<>|~#é語🐝');
const names = [
  'web',
  'web/0',
  'payments-worker',
  'payments-worker/18',
  'host-05',
  'task:nightly-001',
  'nowhere',
  '',
];
const words = [
  ...commands.flatMap((command) => command.names),
  'version',
  'backup ls',
  'server',
  // No key opens this page, so give it extra weight.
  ...Array<string>(4).fill('route-data'),
];
const flags = ['', '', '', ' -p', ' --force', ' "x', ' web/1 web/2'];
const pastes = [
  'web',
  'a\nb\nc',
  '\u001b[31mred\u001b]0;title\u0007',
  '\u202eabc\u0000\u009b2J',
  'メール🐝👩‍👩‍👧'.repeat(50),
  'x'.repeat(5_000),
];
const sizes = [
  [20, 5],
  [21, 6],
  [40, 10],
  [80, 24],
  [120, 40],
  [200, 60],
  [300, 100],
  [300, 5],
  [20, 100],
] as const;
const themes: readonly Theme[] = [
  ...themeNames.map((name) => themeOf(name, paletteOf(name, 256), unicodeGlyphs)),
  themeOf('mono', paletteOf('mono', 0), asciiGlyphs),
];

/** A pane in which the program has written hostile text. */
class Screen implements PaneScreen {
  readonly state = 'open';
  readonly cell = 'host-05';
  readonly title = 'sh \u001b[31m';
  readonly message = '';
  readonly rang = false;
  readonly size = { columns: 80, rows: 24 };
  readonly firstLine = 0;
  readonly topLine = 500;
  readonly draw: PaneScreen['draw'] = (canvas, { theme, focused }) => {
    for (let y = 0; y < canvas.rows; y += 1)
      canvas.text(0, y, `$ line ${y} メール \u001b[2J`, theme.attr('text'));
    if (focused) canvas.cursor(canvas.columns - 1, canvas.rows - 1);
  };
  readonly find: PaneScreen['find'] = (search, from) => (search === 'x' ? undefined : from);
}

class World {
  readonly rng: Rng;
  readonly app: TuiApp;
  readonly #steps: string[] = [];
  readonly #screen = new Screen();
  #now: number = now;
  #answered = 0;
  theme: Theme = themes[0] as Theme;

  constructor(seed: number) {
    this.rng = seededRng(seed);
    this.app = driveTui({
      size: { columns: 80, rows: 24 },
      now,
      rows: (kind) => viewData[kind].slice(0, rowsMax),
      home: (pages) => pages.list({ kind: 'lrps' }),
      screens: () => this.#screen,
      settings: { mouse: seed % 2 === 1 },
    });
    this.app.send({ kind: 'status', status: clusterStatus, skewMs: 0 });
  }

  get last(): string {
    return this.#steps.slice(-40).join(' ');
  }

  #key(name: string): void {
    this.app.send({ kind: 'key', key: keyOf(name) });
  }

  #type(text: string): void {
    for (const character of text) this.#key(character === ' ' ? 'space' : character);
  }

  step(): void {
    const { rng } = this;
    const chance = rng.next();
    if (chance < 0.5) this.#do(pick(rng, boundKeys), (key) => this.#key(key));
    else if (chance < 0.6) this.#do(pick(rng, otherKeys), (key) => this.#key(key));
    else if (chance < 0.7) this.#do(pick(rng, letters), (key) => this.#key(key));
    else if (chance < 0.78)
      this.#do(`:${pick(rng, words)} ${pick(rng, names)}${pick(rng, flags)}`, (line) => {
        this.#type(line);
        this.#key('enter');
      });
    else if (chance < 0.81)
      this.#do(pick(rng, pastes), (text) => this.app.send({ kind: 'paste', text }), 'paste');
    else if (chance < 0.86)
      this.#do(pick(rng, sizes), ([columns, rows]) =>
        this.app.send({ kind: 'resize', size: { columns, rows } }),
      );
    else if (chance < 0.9) this.#tick();
    else if (chance < 0.92) this.#break();
    else if (chance < 0.95) this.#leave();
    else if (chance < 0.965) this.#rarePage();
    else if (chance < 0.98) this.#mouse();
    else this.#feed();
    this.#answer();
  }

  #do<T>(what: T, run: (what: T) => void, name = ''): void {
    this.#steps.push(`${name}${JSON.stringify(what).slice(0, 60)}`);
    run(what);
  }

  /** Sends random clicks, drags, releases and wheel events. */
  #mouse(): void {
    const { rng } = this;
    const { columns, rows } = this.app.model.size;
    const reports = Array.from({ length: intBetween(rng, 1, 4) }, () => {
      const at = `${intBetween(rng, 1, columns)};${intBetween(rng, 1, rows)}`;
      return pick(rng, [
        `\x1b[<0;${at}M\x1b[<0;${at}M`,
        `\x1b[<32;${at}M`,
        `\x1b[<0;${at}m`,
        `\x1b[<64;${at}M`,
      ]);
    });
    this.#do(reports.join(''), (bytes) => this.app.bytes(bytes));
  }

  /** Backs out of the current view, because most random keys navigate deeper. */
  #leave(): void {
    this.#steps.push('leave');
    for (const name of ['escape', 'escape', 'escape', ...(this.app.model.inPanes ? ['ctrl-]', 'q'] : [])])
      this.#key(name);
  }

  /** Opens a page that random keys rarely reach. */
  #rarePage(): void {
    this.#leave();
    const [line, ...then] = pick(this.rng, [
      [':cell host-05', 'R'],
      [':messages'],
      [':brain'],
      [':pulses'],
      [':secrets'],
      [':alerts'],
      [':forwards'],
      [':tasks', 'down', 'enter'],
      [':schedules'],
      [':routes', 'ctrl-s'],
      [':images', 'ctrl-s'],
      [':metrics web', 'tab', 'left'],
      [':volumes'],
      [':volumes shop/db'],
      [':apps shop'],
      [':apps big', 'x'],
      [':apps shop', 'H'],
    ] as const);
    this.#type(line);
    for (const name of ['enter', ...then]) {
      this.#key(name);
      this.#feed();
    }
  }

  #tick(): void {
    this.#now += intBetween(this.rng, 1, 5_000);
    this.theme = pick(this.rng, themes);
    this.#steps.push('tick');
    this.app.send({ kind: 'tick', now: this.#now as Millis });
  }

  #break(): void {
    this.#steps.push('break');
    const error = { code: 'Unavailable', message: 'no \u001b[31mserver' } as const;
    for (const { page, want } of wantsOf(this.app.model))
      this.app.send({ kind: 'data', page, want: want.id, data: { kind: 'broken', error } });
    const state = pick(this.rng, ['connecting', 'connected', 'lost'] as const);
    const since = this.#now as Millis;
    this.app.send({ kind: 'connection', connection: { server: 'host-02', state, since, reason: 'gone' } });
  }

  #feed(): void {
    this.#steps.push('feed');
    this.app.feed();
    for (const { page, want } of wantsOf(this.app.model))
      for (const data of [...detailData(want).slice(-20), ...applicationData(want), ...metricData(want)])
        this.app.send({ kind: 'data', page, want: want.id, data });
  }

  /** Responds to pending effects as the shell would, sometimes late or with an error. */
  #answer(): void {
    if (this.rng.next() < 0.3) return;
    const { effects } = this.app;
    const due = effects.slice(this.#answered);
    this.#answered = effects.length;
    for (const each of due) {
      if (!('effect' in each) || !('id' in each.effect)) continue;
      const { page, effect } = each;
      const { id } = effect;
      if (id === undefined) continue;
      const isRefused = this.rng.next() < 0.2;
      const error = { code: 'Unavailable', message: 'it is \u0007away', hint: 'try again' } as const;
      if (isRefused) this.app.send({ kind: 'failed', page, id, error });
      else if (effect.do === 'edit') this.app.send({ kind: 'answer', page, id, value: 'instances: 7\n' });
      else if (effect.do === 'save') this.app.send({ kind: 'answer', page, id, value: '/dumps/x.txt' });
      else if (effect.do === 'call' && effect.route === 'plan')
        this.app.send({ kind: 'answer', page, id, value: pick(this.rng, [planThatFits, planThatDoesNot]) });
      else if (effect.do === 'call' && effect.route in applicationAnswers)
        this.app.send({ kind: 'answer', page, id, value: applicationAnswers[effect.route] });
      else this.app.send({ kind: 'failed', page, id, error });
    }
  }
}

/** Returns a frame's defect, or '' if it is valid. */
function wrong(frame: Frame, { columns, rows }: { columns: number; rows: number }): string {
  if (frame.columns !== columns || frame.rows !== rows) return `it is ${frame.columns} by ${frame.rows}`;
  const { characters, attrs, cursor } = frame;
  if (characters.length !== columns * rows || attrs.length !== columns * rows)
    return 'not enough available cells';
  if (/\p{Cc}|\p{Bidi_Control}|[\u2028\u2029]/u.test(characters.join('')))
    return 'it has a control character';
  for (let at = 0; at < characters.length; at += 1) {
    const character = characters[at] ?? '';
    const isSecond = character === '';
    const isWide = (characters[at + 1] ?? ' ') === '' && (at + 1) % columns !== 0;
    if (isSecond && (at % columns === 0 || (characters[at - 1] ?? '') === ''))
      return `half a character at ${at}`;
    if (!isSecond && (character.length > 1 || character > '~') && widthOf(character) !== (isWide ? 2 : 1))
      return `${JSON.stringify(character)} has another width at ${at}`;
    if (isWide && character <= '~') return `${JSON.stringify(character)} takes two cells at ${at}`;
  }
  const isInside =
    cursor === undefined || (cursor.x >= 0 && cursor.x < columns && cursor.y >= 0 && cursor.y < rows);
  return isInside ? '' : `its cursor is at ${cursor?.x},${cursor?.y}`;
}

/** Key sequences with every modifier, and unsolicited terminal reports. */
const sequences: readonly string[] = [
  ...Array.from({ length: 128 }, (_, code) => String.fromCharCode(code)),
  ...Array.from('ABCDEFHPQRS', (letter) => [
    `\x1b[${letter}`,
    `\x1bO${letter}`,
    ...[2, 3, 4, 5, 6, 7, 8].flatMap((by) => [`\x1b[1;${by}${letter}`, `\x1bO${by}${letter}`]),
  ]).flat(),
  ...Array.from({ length: 34 }, (_, number) =>
    ['~', '$', '^', '@', ';5~'].map((end) => `\x1b[${number}${end}`),
  ).flat(),
  ...Array.from('abcdABCDE', (letter) => [`\x1b[${letter}`, `\x1bO${letter}`, `\x1b[[${letter}`]).flat(),
  '\x1b[I',
  '\x1b[O',
  '\x1b[?1;2c',
  '\x1b[12;40R',
  '\x1b[<0;10;10M',
  '\x1b[97;5u',
  '\x1b]11;rgb:1/1/1\x07',
  '\x1b]lscale web\x1b\\',
  '\x1bP>|tmux 3.3a\x1b\\',
  '\x1b[200~:scale web\r\x1b[201~',
  'é',
  '語',
  '🐝',
];

describe('raw terminal input', () => {
  const begin = (): TuiApp =>
    driveTui({
      size: { columns: 80, rows: 24 },
      now,
      rows: (kind) => viewData[kind].slice(0, 20),
      home: (pages) => pages.list({ kind: 'lrps' }),
    });
  const seen = ({ model }: TuiApp): unknown => [
    model.stack.map(({ page }) => page.crumb),
    model.dialogs.map(({ page }) => page.title),
    model.prompt?.editor.text,
    model.workspace,
  ];

  test.each([1, 2, 3])('seed %i: has the same effect however a slow connection splits it', async (seed) => {
    const rng = seededRng(seed);
    for (let round = 0; round < 40; round += 1) {
      const bytes = Buffer.from(Array.from({ length: 12 }, () => pick(rng, sequences)).join(''));
      const results = [];
      for (const isSplit of [false, true]) {
        const app = begin();
        const clock = virtualClock();
        const input = createInput({ clock, emit: (event) => app.send(event) });
        for (let at = 0; at < bytes.length; ) {
          const end = isSplit ? at + intBetween(rng, 1, 5) : bytes.length;
          input.feed(bytes.subarray(at, end));
          at = end;
          if (at < bytes.length) await clock.advance(intBetween(rng, 0, 60));
        }
        await clock.advance(5_000);
        results.push(seen(app));
      }
      expect(results[1], JSON.stringify(bytes.toString())).toEqual(results[0]);
    }
  });

  test.each(sequences)('%j has no effect on a list unless it is bound', (bytes) => {
    const app = begin();
    const { keymap } = keymapOf();
    const parser = createInputParser();
    const events = [...parser.push(bytes), ...parser.flush()];
    const isBound = events.some(
      (event) =>
        event.kind === 'key' &&
        offersOf(app.model, { ...keymap, pages: app.pages }).actionOf(event.key.name) !== undefined,
    );
    const before = seen(app);
    app.bytes(bytes);
    if (!isBound) expect([seen(app), app.effects]).toEqual([before, []]);
  });
});

describe('random keys, pastes, resizes and data', () => {
  const kinds = new Set<string>();
  test.each([1, 2, 3, 4])(
    'seed %i: no exception, no broken frame',
    (seed) => {
      const world = new World(seed);
      for (let at = 0; at < stepsEach; at += 1) {
        try {
          world.step();
          const { model } = world.app;
          for (const { page } of [...model.stack.slice(-1), ...model.dialogs]) kinds.add(page.kind);
          if (model.inPanes) kinds.add('panes');
          const problem = wrong(world.app.draw(world.theme), model.size);
          if (problem !== '') throw new Error(problem);
        } catch (error) {
          throw new Error(`seed ${seed}, step ${at}: ${world.last}`, { cause: error });
        }
      }
    },
    240_000,
  );

  test('visit every kind of page', () => {
    expect([...kinds].sort()).toEqual([...pageKinds, 'panes'].sort());
  });
});
