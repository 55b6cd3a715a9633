/**
 * The terminal UI's event loop. It passes input and cluster data to the model, opens the feeds that pages subscribe
 * to, runs their effects and draws frames. All decisions are made by the pure code in core/.
 */

import type { Clock, Timer } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Client } from '../client/client.ts';
import { type ClusterConnection, startConnection } from './connection.ts';
import type { Consoles } from './consoles.ts';
import { startApp, updateApp, wantsOf } from './core/app/app.ts';
import { drawApp } from './core/app/app-draw.ts';
import type { AppMessage, AppModel, AppParts, ShellEffect } from './core/app/app-model.ts';
import { paneSizes } from './core/consoles/workspace.ts';
import { timeText } from './core/logs/logs-draw.ts';
import type { Charts, Page, Settings } from './core/page.ts';
import type { Theme } from './core/screen/theme.ts';
import { type EffectsOptions, runPageEffect } from './effects.ts';
import { createFeeds, type Feeds, type FeedsOptions } from './feeds.ts';
import { createForwards } from './forwards.ts';
import { createFrames, type Frames } from './frames.ts';
import type { Terminal, TerminalEvent } from './terminal.ts';

/** Limits drawing to 30 frames per second, or 15 over SSH. */
const localFrameMs = 33;
const remoteFrameMs = 66;
const tickMs = 1_000;

/** A cluster and the means to connect to it. */
export interface ClusterTarget extends Pick<AppModel, 'roles' | 'isUnnamed'> {
  /** The server to try first. */
  readonly first: Client;
  connect(apiAddress: string): Client;
  /** The context name shown to the user. */
  readonly context: string;
  /** Environment variables that point `skep` subprocesses at the same cluster. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

export interface TuiOptions extends ClusterTarget {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly home: Page;
  /** The contexts available to `:ctx`. `open` throws if a context is missing or unreadable. */
  readonly contexts: { readonly names: readonly string[]; open(name: string): ClusterTarget };
  readonly settings: Settings;
  readonly commandHistory: readonly string[];
  /** Startup errors, shown once the UI is running. */
  readonly problems: readonly string[];
  readonly parts: Omit<AppParts, 'screens'>;
  themeOf(name: string): Theme;
  /** Redirects what libraries print, until the signal aborts. */
  captureOutput?(listener: (text: string) => void, signal: AbortSignal): void;
  readonly charts?: Charts | undefined;
  openLogs(
    ...args: [...Parameters<FeedsOptions['openLogs']>, timeOf: (at: number) => string]
  ): ReturnType<FeedsOptions['openLogs']>;
  /** Creates the manager for the sessions that run in console panes. */
  consoles(options: {
    readonly connection: ClusterConnection;
    onDirty(): void;
    bell(): void;
    send(message: AppMessage): void;
    readonly env: ClusterTarget['env'];
  }): Consoles;
  editText(text: string, suffix: string): Promise<string | undefined>;
  saveText(name: string, text: string): Promise<string>;
  /** Saves settings and history for the next run, and reports failures to `onProblem`. */
  remember(state: Pick<AppModel, 'settings' | 'commandHistory'>, onProblem: (text: string) => void): void;
}

/** The state that survives a context switch. */
type CarriedState = Pick<AppModel, 'settings' | 'commandHistory' | 'messages'>;

type Outcome =
  | { readonly kind: 'exit'; readonly status: number }
  | { readonly kind: 'switch'; readonly to: ClusterTarget; readonly carried: CarriedState };

/** Runs until the user quits or the terminal hangs up, then restores the terminal and returns the exit status. */
export async function runTui(options: TuiOptions): Promise<number> {
  try {
    let { problems } = options;
    let next: TuiOptions & Partial<CarriedState> = options;

    for (;;) {
      const outcome = await runSession({ ...next, problems });
      if (outcome.kind === 'exit') return outcome.status;

      next = { ...options, ...outcome.to, ...outcome.carried };
      problems = [];
    }
  } finally {
    options.terminal.close();
  }
}

/** Runs the UI for one cluster, and closes its feeds and consoles on exit or context switch. */
async function runSession(options: TuiOptions & Partial<CarriedState>): Promise<Outcome> {
  const stop = new AbortController();
  try {
    return await new Promise<Outcome>((resolve, reject) => {
      try {
        new Tui(options, stop.signal, resolve).start();
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
  } finally {
    stop.abort();
  }
}

class Tui {
  readonly #options: TuiOptions;
  readonly #signal: AbortSignal;
  readonly #finish: (outcome: Outcome) => void;
  readonly #consoles: Consoles;
  readonly #feeds: Feeds;
  readonly #frames: Frames;
  readonly #effects: EffectsOptions;
  readonly #parts: AppParts;
  #model: AppModel;
  #timer: Timer | undefined;

  /** Starts only the connection. Its callbacks are asynchronous, so they never see a half-built instance. */
  constructor(
    options: TuiOptions & Partial<CarriedState>,
    signal: AbortSignal,
    finish: (outcome: Outcome) => void,
  ) {
    const { terminal, clock, rng, openLogs, editText, saveText } = options;
    const send = (message: AppMessage): void => this.#send(message);

    this.#options = options;
    this.#signal = signal;
    this.#finish = finish;
    this.#model = initialModel(options);

    const connection = connect(options, signal, send);
    const consoles = options.consoles({
      connection,
      onDirty: () => this.#frames.dirty(),
      bell: () => terminal.bell(),
      send,
      env: options.env,
    });
    this.#consoles = consoles;
    this.#parts = { ...options.parts, screens: consoles.screens };

    const forwards = createForwards(connection, clock, signal);
    this.#feeds = createFeeds({
      connection,
      forwards,
      clock,
      rng,
      openLogs: (...args) => openLogs(...args, (at) => timeText(at, this.#model.settings).slice(0, 8)),
      ownConsoles: () => consoles.sessions(),
      deliver: (page, want, data) => send({ kind: 'data', page, want, data }),
    });

    this.#frames = createFrames({
      clock,
      everyMs: terminal.features.remote ? remoteFrameMs : localFrameMs,
      draw: () => this.#draw(),
    });

    this.#effects = {
      connection,
      forwards,
      terminal,
      clock,
      signal,
      editText,
      saveText,
      fullConsole: (open) =>
        terminal.handOver((wire) => consoles.handOver(wire, open, this.#model.workspace.prefix)),
      send,
      switchContext: (name) => this.#switchContext(name),
      quit: () => finish({ kind: 'exit', status: 0 }),
    };
  }

  start(): void {
    const { terminal, clock, problems, context } = this.#options;

    const tick = (): void => {
      this.#timer = clock.after(tickMs, tick);
      this.#send({ kind: 'tick', now: clock.now() });
    };
    this.#timer = clock.after(tickMs, tick);
    this.#signal.addEventListener('abort', () => this.#stop());

    this.#options.captureOutput?.((text) => this.#send({ kind: 'libraryOutput', text }), this.#signal);
    terminal.listen((event) => this.#handleTerminalEvent(event));
    terminal.title(`skep ${context}`);
    terminal.mouse(this.#model.settings.mouse === true);

    for (const text of problems) this.#send({ kind: 'flash', level: 'error', text });
    this.#feeds.sync(wantsOf(this.#model));
    this.#frames.dirty();
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#frames.stop();
    this.#feeds.stop();
    this.#consoles.closeAll();
  }

  #draw(): boolean {
    const { terminal, themeOf, parts, charts } = this.#options;
    const { screens } = this.#parts;
    const theme = themeOf(this.#model.settings.theme);
    return terminal.draw(
      drawApp(this.#model, { theme, keysOf: parts.keysOf, pages: parts.pages, screens, charts }),
    );
  }

  /** Applies a message to the model, runs the resulting effects and schedules a redraw. */
  #send(message: AppMessage): void {
    if (this.#signal.aborted) return;

    const previous = this.#model;
    const step = updateApp(previous, message, this.#parts);
    this.#model = step.model;
    if (step.model !== previous) this.#sync(previous);

    for (const effect of step.effects) this.#runEffect(effect);
    this.#frames.dirty();
  }

  /** Brings feeds, consoles, mouse mode and saved settings in line with the model. */
  #sync(previous: AppModel): void {
    const model = this.#model;
    this.#feeds.sync(wantsOf(model));
    if (model.workspace !== previous.workspace || model.size !== previous.size)
      this.#consoles.sync(model.workspace, paneSizes(model.workspace, model.size));

    this.#options.terminal.mouse(model.settings.mouse === true);
    if (model.settings !== previous.settings || model.commandHistory !== previous.commandHistory)
      this.#options.remember(model, (text) => this.#send({ kind: 'flash', level: 'warn', text }));
  }

  #runEffect(effect: ShellEffect): void {
    if ('pane' in effect) {
      if (effect.pane.do === 'flash')
        this.#send({ kind: 'flash', level: effect.pane.level, text: effect.pane.text });
      else this.#consoles.run(effect.pane);
    } else if ('app' in effect) {
      if (effect.app === 'refresh') this.#feeds.refresh();
      else this.#options.terminal.invalidate();
    } else {
      runPageEffect(this.#effects, effect);
    }
  }

  #switchContext(name: string): void {
    const to = this.#options.contexts.open(name);
    const { settings, commandHistory, messages } = this.#model;
    this.#finish({ kind: 'switch', to, carried: { settings, commandHistory, messages } });
  }

  #handleTerminalEvent(event: TerminalEvent): void {
    switch (event.kind) {
      case 'ended':
        this.#finish({ kind: 'exit', status: event.exit });
        return;
      case 'drained':
        this.#frames.drained();
        return;
      case 'mouse':
        this.#send({ ...event, at: this.#options.clock.monotonic() });
        return;
      default:
        this.#send(event);
        this.#frames.dirty(true);
    }
  }
}

const initialModel = ({
  clock,
  terminal,
  first,
  home,
  parts,
  contexts,
  ...rest
}: TuiOptions & Partial<CarriedState>) => {
  const { settings, context, commandHistory, messages = [], roles, isUnnamed } = rest;
  const connection = { server: first.address, state: 'connecting', since: clock.now(), reason: '' } as const;
  const start = { now: clock.now(), size: terminal.size, settings, context, commandHistory, messages };

  return startApp(
    { ...start, contexts: contexts.names, connection, roles, isUnnamed },
    home,
    parts.keysOf('panes')[0],
  );
};

function connect(
  { first, connect: createClient, clock, rng }: TuiOptions,
  signal: AbortSignal,
  send: (message: AppMessage) => void,
): ClusterConnection {
  return startConnection({
    first,
    connect: createClient,
    clock,
    rng,
    signal,
    onStatus: (status, skewMs) => send({ kind: 'status', status, skewMs }),
    onConnection: (connection) => send({ kind: 'connection', connection }),
    onMoved: (from, to, reason) =>
      send({
        kind: 'flash',
        level: 'warn',
        text: `switched to ${to} because ${from} is not responding`,
        hint: reason,
      }),
  });
}
