/** The terminal UI's consoles, connected to fake cells on a virtual clock. */

import { pause } from '../../../src/base/clock.ts';
import type { SkepError } from '../../../src/base/core/errors.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import type { Client } from '../../../src/client/client.ts';
import type { ClusterConnection } from '../../../src/tui/connection.ts';
import { type Consoles, createConsoles } from '../../../src/tui/consoles.ts';
import type { AppMessage } from '../../../src/tui/core/app/app-model.ts';
import {
  closePane,
  emptyWorkspace,
  openTab,
  paneSizes,
  type Workspace,
} from '../../../src/tui/core/consoles/workspace.ts';
import type { ConsoleRequest } from '../../../src/tui/core/page.ts';
import { canvasOf, createFrame, frameText } from '../../../src/tui/core/screen/frame.ts';
import type { Size } from '../../../src/tui/core/screen/key.ts';
import { paletteOf } from '../../../src/tui/core/screen/palettes.ts';
import { themeOf, unicodeGlyphs } from '../../../src/tui/core/screen/theme.ts';
import { paneEmulator } from '../../../src/tui/terminal/emulator.ts';
import { CellEnd } from '../console/console-cell.ts';
import { fakeProgram } from '../fake-program.ts';
import { socketPair } from '../socket-pair.ts';
import { type VirtualClock, virtualClock } from '../virtual-clock.ts';

const theme = themeOf('dark', paletteOf('dark', 256), unicodeGlyphs);

export class PaneWorld {
  readonly clock: VirtualClock = virtualClock();
  readonly cells: CellEnd[] = [];
  readonly messages: AppMessage[] = [];
  readonly saved: string[] = [];
  /** If set, opening a stream fails with this error. */
  refusal: SkepError | undefined;
  /** The cell that instance lookups return. */
  runsOn: string | undefined;
  dirty = 0;
  bells = 0;
  workspace: Workspace = emptyWorkspace;
  size: Size = { columns: 80, rows: 24 };
  readonly consoles: Consoles;

  constructor(runProgram = fakeProgram, overrides: Partial<Client> = {}) {
    const client: Partial<Client> = {
      call: (async () => ({ rows: this.runsOn === undefined ? [] : [{ cellId: this.runsOn }] })) as never,
      openStream: async (query) => {
        if (this.refusal !== undefined) throw this.refusal;
        const pair = socketPair({ maxQueued: 4 });
        this.cells.push(new CellEnd(query, pair.right, pair.cut));
        return pair.left;
      },
      ...overrides,
    };
    const connection: ClusterConnection = {
      client: client as Client,
      suspect: () => undefined,
      change: async (ms, signal) => void (await pause(this.clock, ms, signal)),
    };
    this.consoles = createConsoles({
      connection,
      clock: this.clock,
      rng: seededRng(1),
      createEmulator: paneEmulator(256),
      runProgram,
      saveText: async (_name, text) => `/tmp/${this.saved.push(text)}`,
      onDirty: () => {
        this.dirty += 1;
      },
      bell: () => {
        this.bells += 1;
      },
      send: (message) => {
        this.messages.push(message);
        if (message.kind !== 'paneGone') return;
        this.workspace = closePane(this.workspace, message.pane);
        this.sync();
      },
    });
  }
  sync(): void {
    this.consoles.sync(this.workspace, paneSizes(this.workspace, this.size));
  }
  add(request: Partial<ConsoleRequest> = {}): void {
    this.workspace = openTab(this.workspace, { target: 'web/0', kind: 'shell', ...request });
    this.sync();
  }
  async open(request: Partial<ConsoleRequest> = {}): Promise<CellEnd> {
    this.add(request);
    await this.settle();
    return this.last;
  }
  get last(): CellEnd {
    const cell = this.cells.at(-1);
    if (cell === undefined) throw new Error('no stream was opened');
    return cell;
  }
  /** The emulator parses in zero-delay timers, so wait for timers that are queued after those. */
  async settle(): Promise<void> {
    for (let i = 0; i < 10; i += 1) {
      await this.clock.settle();
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
  }
  type(bytes: string, pane = '1'): void {
    this.consoles.run({ do: 'input', panes: [pane], bytes });
  }
  screen(pane = '1') {
    const screen = this.consoles.screens(pane);
    if (screen === undefined) throw new Error(`pane ${pane} has no screen`);
    return screen;
  }
  text(pane = '1'): string {
    const screen = this.screen(pane);
    const frame = createFrame(screen.size.columns, screen.size.rows);
    screen.draw(canvasOf(frame), { theme, focused: true, top: undefined, search: '' });
    return frameText(frame).trimEnd();
  }
  flashes(): string[] {
    return this.messages.flatMap((message) => (message.kind === 'flash' ? [message.text] : []));
  }
}
