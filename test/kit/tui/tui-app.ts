/** The whole terminal UI without a terminal: keys in, screens out, views answered from fixed rows. */

import { partsOfName } from '../../../src/api/names.ts';
import type { ViewKind, ViewMessage, ViewQuery, ViewRow } from '../../../src/api/views/view-shapes.ts';
import { parseTime } from '../../../src/cli/core/period.ts';
import { verbs } from '../../../src/cli/run/all-verbs.ts';
import { parse, stringify } from '../../../src/cli/session/yaml.ts';
import type { Millis } from '../../../src/model/ids.ts';
import { type KeyChanges, keymapOf } from '../../../src/tui/core/actions/keymap.ts';
import { allPages } from '../../../src/tui/core/app/all-pages.ts';
import { startApp, updateApp, wantsOf } from '../../../src/tui/core/app/app.ts';
import { drawApp } from '../../../src/tui/core/app/app-draw.ts';
import type { AppMessage, AppModel, AppParts, ShellEffect } from '../../../src/tui/core/app/app-model.ts';
import { appParts } from '../../../src/tui/core/app/app-parts.ts';
import type { ShellLanguage } from '../../../src/tui/core/app/shell-language.ts';
import type { PaneScreens } from '../../../src/tui/core/consoles/workspace.ts';
import type { Data, FindEffect, Page, Want } from '../../../src/tui/core/page.ts';
import type { PageFactories } from '../../../src/tui/core/pages.ts';
import { type Resource, resourceNamed } from '../../../src/tui/core/resource.ts';
import type { Frame } from '../../../src/tui/core/screen/frame.ts';
import { frameText } from '../../../src/tui/core/screen/frame.ts';
import { createInputParser, type InputEvent } from '../../../src/tui/core/screen/input-parser.ts';
import { paletteOf } from '../../../src/tui/core/screen/palettes.ts';
import { type Theme, themeOf, unicodeGlyphs } from '../../../src/tui/core/screen/theme.ts';
import { keyOf } from './page-driver.ts';
import { answerView } from './view-server.ts';

// The UI shows local times, so pin the time zone.
process.env['TZ'] = 'UTC';

export interface TuiApp {
  readonly model: AppModel;
  readonly pages: PageFactories;
  /** The requested side effects, oldest first. */
  readonly effects: readonly ShellEffect[];
  /** Presses keys in turn. After each, delivers the server's responses and any delayed messages. */
  press(...names: string[]): void;
  /** Types characters one by one. */
  type(text: string): void;
  /** Sends raw terminal input as one chunk. A trailing ESC is the Escape key. */
  bytes(text: string): void;
  send(message: AppMessage | InputEvent): void;
  /** Answers the current data requests with the latest rows. */
  feed(): void;
  draw(theme?: Theme): Frame;
  /** Returns to an earlier state. */
  reset(model: AppModel): void;
}

export interface TuiAppOptions {
  readonly size: AppModel['size'];
  readonly now: Millis;
  readonly rows: (kind: ViewKind) => readonly ViewRow[];
  readonly home: (pages: PageFactories) => Page;
  /** Overrides view responses, for example to simulate a slow server. */
  readonly answer?: (query: ViewQuery) => ViewMessage | undefined;
  /** The data for feeds other than views, delivered once each. */
  readonly data?: (want: Want) => readonly Data[];
  /** The test answers the effect `find` itself. */
  readonly leavesNames?: true;
  readonly keys?: KeyChanges;
  readonly start?: Pick<AppModel, 'roles' | 'isUnnamed'>;
  readonly settings?: Partial<AppModel['settings']>;
  /** What the console panes show; without it they are not connected yet. */
  readonly screens?: PaneScreens;
}

/** The real commands, each with one flag. */
export const testShell: ShellLanguage = { verbs, parseTime, flagsOf: () => ['--timeout'] };

export const darkTheme = themeOf('dark', paletteOf('dark', 256), unicodeGlyphs);

/** Resolves a name to a cell if one matches, otherwise to the first requested kind or an LRP. */
const guessed = ({ names, question }: FindEffect, cells: readonly ViewRow[]): Resource[] =>
  names.map((typed) => {
    const usual = cells.some(({ key }) => key === typed) ? 'host' : (question.kinds?.[0] ?? 'lrp');
    const { kind = usual, lrp: name, index } = partsOfName(typed);
    return resourceNamed({ kind, name, index });
  });

export function driveTui(options: TuiAppOptions): TuiApp {
  const { size, now, rows, home, answer, data, settings, screens = () => undefined } = options;
  const { keymap } = keymapOf(options.keys);
  const pages = allPages({ yaml: { parse, stringify } });
  const parts: AppParts = { ...appParts(pages, keymap, testShell), screens };
  let model = startApp(
    {
      now,
      size,
      settings: { readOnly: false, theme: 'dark', times: 'age', wide: false, ...settings },
      context: 'prod',
      ...options.start,
      contexts: ['prod', 'staging'],
      connection: { server: 'host-01', state: 'connected', since: now, reason: '' },
      commandHistory: [],
    },
    home(pages),
  );
  const effects: ShellEffect[] = [];
  const waits: AppMessage[] = [];
  const fed = new Set<string>();
  const send = (message: AppMessage | InputEvent): void => {
    const step = updateApp(model, message.kind === 'mouse' ? { at: model.now, ...message } : message, parts);
    model = step.model;
    for (const each of step.effects) {
      if ('effect' in each && each.effect.do === 'wait')
        waits.push({ kind: 'answer', page: each.page, id: each.effect.id, value: undefined });
      else if ('effect' in each && each.effect.do === 'find' && options.leavesNames !== true)
        send({
          kind: 'answer',
          page: each.page,
          id: each.effect.id,
          value: guessed(each.effect, rows('cells')),
        });
      else effects.push(each);
    }
  };
  /** Numbers queries sequentially, as a real connection does. */
  const asked = new Map<string, { readonly query: string; readonly seq: number }>();
  const seqOf = (want: string, query: string): number => {
    const last = asked.get(want);
    if (last?.query !== query) asked.set(want, { query, seq: (last?.seq ?? 0) + 1 });
    return asked.get(want)?.seq ?? 1;
  };
  const feedOnce = (): void => {
    // A feed that is dropped and later requested again gets its data again.
    const wanted = new Set(wantsOf(model).map(({ page, want }) => `${page} ${JSON.stringify(want)}`));
    for (const key of fed) if (!wanted.has(key)) fed.delete(key);
    for (const { page, want } of wantsOf(model)) {
      if (want.kind !== 'view') {
        const key = `${page} ${JSON.stringify(want)}`;
        for (const each of fed.has(key) ? [] : (data?.(want) ?? []))
          send({ kind: 'data', page, want: want.id, data: each });
        fed.add(key);
        continue;
      }
      const { id, query } = want;
      const seq = seqOf(`${page} ${id}`, JSON.stringify(query));
      const message = answer === undefined ? answerView(rows(query.kind), query) : answer(query);
      if (message !== undefined)
        send({ kind: 'data', page, want: id, data: { kind: 'view', message: { ...message, seq } } });
    }
  };
  const feed = (): void => {
    // Repeat until the requests stop changing, because a moved window triggers a new query.
    for (let round = 0; round < 4; round += 1) {
      const before = JSON.stringify(wantsOf(model).map(({ want }) => want));
      feedOnce();
      if (JSON.stringify(wantsOf(model).map(({ want }) => want)) === before) return;
    }
  };
  const press = (...names: string[]): void => {
    for (const name of names) {
      send({ kind: 'key', key: keyOf(name) });
      feed();
      for (const message of waits.splice(0)) send(message);
      feed();
    }
  };
  feed();
  return {
    get model() {
      return model;
    },
    pages,
    effects,
    press,
    type: (text) => press(...Array.from(text, (character) => (character === ' ' ? 'space' : character))),
    bytes(text) {
      const parser = createInputParser();
      for (const event of [...parser.push(text), ...parser.flush()]) send(event);
      feed();
    },
    send,
    feed,
    reset: (earlier) => void (model = earlier),
    draw: (theme = darkTheme) => drawApp(model, { keysOf: keymap.keysOf, pages, screens, theme }),
  };
}

/** Clicks the first occurrence of a text on the screen. */
export function clickOn(app: TuiApp, text: string): void {
  const lines = frameText(app.draw()).split('\n');
  const y = lines.findIndex((line) => line.includes(text));
  if (y < 0) throw new Error(`"${text}" is not on the screen:\n${lines.join('\n')}`);

  for (const kind of ['press', 'release'] as const)
    app.send({ kind: 'mouse', mouse: { kind, x: lines[y]?.indexOf(text) ?? 0, y } });
  app.feed();
}
