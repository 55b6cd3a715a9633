/**
 * Runs the console panes, each with an emulator and a stream. `sync` opens panes added to the workspace and detaches
 * from removed ones.
 */
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { ClusterConnection } from './connection.ts';
import type { AppMessage } from './core/app/app-model.ts';
import type { Pane, PaneId, PaneScreens, Workspace, WorkspaceEffect } from './core/consoles/workspace.ts';
import type { ConsoleRequest, FlashLevel } from './core/page.ts';
import type { Size } from './core/screen/key.ts';
import { handOverConsole } from './hand-over.ts';
import type { CreatePaneEmulator } from './pane-input.ts';
import { PaneSession } from './pane-session.ts';
import type { RunProgram } from './program-link.ts';
import type { TerminalWire } from './terminal.ts';

/** The initial size of a pane that is not visible. */
const unseenSize: Size = { columns: 80, rows: 24 };
/** Rate limit for the terminal bell. */
const bellEveryMs = 1_000;

export interface Consoles {
  readonly screens: PaneScreens;
  sync(workspace: Workspace, sizes: ReadonlyMap<PaneId, Size>): void;
  run(effect: Exclude<WorkspaceEffect, { do: 'flash' }>): void;
  /** Runs a full-screen console. Resolves when it ends or the user detaches. */
  handOver(wire: TerminalWire, request: ConsoleRequest, prefix: string): Promise<void>;
  /** The sessions open in panes, which the console list highlights. */
  sessions(): readonly string[];
  /** Detaches from all sessions. They keep running on their cells for the grace period. */
  closeAll(): void;
}

export interface ConsolesOptions {
  readonly connection: ClusterConnection;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly createEmulator: CreatePaneEmulator;
  readonly runProgram: RunProgram;
  /** Saves the text in a file named after `name` and resolves with its path. */
  saveText(name: string, text: string): Promise<string>;
  /** Called when a visible pane needs redrawing. */
  onDirty(): void;
  /** Rings the operator's terminal bell. */
  bell(): void;
  send(message: AppMessage): void;
}

/** No pane is open until the first `sync`. */
export const createConsoles = (options: ConsolesOptions): Consoles => new PaneConsoles(options);

class PaneConsoles implements Consoles {
  readonly #options: ConsolesOptions;
  readonly #sessions = new Map<PaneId, PaneSession>();
  readonly #stop = new AbortController();
  #rangAt = Number.NEGATIVE_INFINITY;

  constructor(options: ConsolesOptions) {
    this.#options = options;
  }

  readonly screens: PaneScreens = (id) => this.#sessions.get(id);

  sync(workspace: Workspace, sizes: ReadonlyMap<PaneId, Size>): void {
    const wanted = new Set(workspace.panes.map(({ id }) => id));
    for (const [id, session] of this.#sessions) {
      if (wanted.has(id)) continue;
      this.#sessions.delete(id);
      session.leave();
    }
    for (const pane of workspace.panes) {
      const size = sizes.get(pane.id);
      const session = this.#sessions.get(pane.id) ?? this.#open(pane, size ?? unseenSize);
      session.isVisible = size !== undefined;
      if (size === undefined) continue;
      session.rang = false;
      session.resize(size);
    }
  }

  run(effect: Exclude<WorkspaceEffect, { do: 'flash' }>): void {
    switch (effect.do) {
      case 'input':
        for (const pane of effect.panes) this.#sessions.get(pane)?.type(effect.bytes);
        return;
      case 'paste':
        for (const pane of effect.panes) this.#sessions.get(pane)?.paste(effect.text);
        return;
      case 'reconnect':
        this.#sessions.get(effect.pane)?.reconnect();
        return;
      case 'end':
        this.#sessions.get(effect.pane)?.end();
        return;
      case 'savePane':
        this.#save(effect.pane);
    }
  }

  handOver(wire: TerminalWire, request: ConsoleRequest, prefix: string): Promise<void> {
    const { connection, clock, rng } = this.#options;
    const { signal } = this.#stop;
    return handOverConsole(wire, request, {
      connection,
      clock,
      rng,
      signal,
      prefix,
      flash: this.#flash,
    });
  }

  sessions(): readonly string[] {
    return Array.from(this.#sessions.values()).flatMap(({ session }) => session ?? []);
  }

  closeAll(): void {
    this.#stop.abort();
    for (const session of this.#sessions.values()) session.leave();
    this.#sessions.clear();
  }

  #open({ id, request }: Pane, size: Size): PaneSession {
    const { connection, clock, rng, createEmulator, runProgram, onDirty, send } = this.#options;
    const session = new PaneSession({
      connection,
      clock,
      rng,
      createEmulator,
      runProgram,
      request,
      size,
      onChange: onDirty,
      onBell: () => this.#ring(),
      flash: this.#flash,
      onGone: () => send({ kind: 'paneGone', pane: id }),
    });
    this.#sessions.set(id, session);
    return session;
  }

  #save(pane: PaneId): void {
    const session = this.#sessions.get(pane);
    if (session === undefined) return;
    this.#options.saveText(`console-${pane}`, `${session.text().join('\n')}\n`).then(
      (path) => this.#flash('info', `saved as ${path}`),
      (error: unknown) => this.#flash('error', messageOf(error)),
    );
  }

  readonly #flash = (level: FlashLevel, text: string): void =>
    this.#options.send({ kind: 'flash', level, text });

  #ring(): void {
    const { clock, bell } = this.#options;
    if (clock.monotonic() - this.#rangAt < bellEveryMs) return;
    this.#rangAt = clock.monotonic();
    bell();
  }
}
