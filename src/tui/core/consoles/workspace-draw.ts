/** Draws the console panes: titles, borders, and a bottom line with tabs, prompts and hints. */
import type { Attr, Canvas, Rect } from '../screen/frame.ts';
import { drawLine } from '../screen/line-editor.ts';
import { clip, widthOf, wrap } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import { paneCommands, prefixName } from './workspace-keys.ts';
import { panesOf } from './workspace-layout.ts';
import {
  isReadOnly,
  type Pane,
  type PaneScreen,
  type PaneScreens,
  paneOf,
  type Tab,
  tabOf,
  type Workspace,
} from './workspace-model.ts';
import { type Tile, visibleTiles } from './workspace-tiles.ts';

export interface WorkspaceParts {
  readonly theme: Theme;
  readonly screens: PaneScreens;
  /** A message for the last line. */
  readonly flash?: { readonly level: 'info' | 'warn' | 'error'; readonly text: string } | undefined;
}

export function drawWorkspace(workspace: Workspace, canvas: Canvas, parts: WorkspaceParts): void {
  const tab = tabOf(workspace);
  if (tab === undefined) return;
  const tiles = visibleTiles(workspace, canvas);
  const hidden = panesOf(tab.layout).length - tiles.size;
  for (const [id, tile] of tiles) {
    const pane = paneOf(workspace, id);
    if (pane !== undefined) drawPane({ workspace, tab, hidden }, pane, tile, canvas, parts);
  }
  if (workspace.mode.kind === 'help') drawHelp(workspace, workspace.mode.from, canvas, parts.theme);
  drawFoot(workspace, canvas, parts);
}

interface TabSeen {
  readonly workspace: Workspace;
  readonly tab: Tab;
  /** How many panes of the tab are not visible. */
  readonly hidden: number;
}

function drawPane(
  seen: TabSeen,
  pane: Pane,
  tile: Tile,
  canvas: Canvas,
  { theme, screens }: WorkspaceParts,
): void {
  const { workspace, tab } = seen;
  const screen = screens(pane.id);
  const focused = tab.focus === pane.id;
  const border = theme.attr(frameRole(tab, pane, focused));
  canvas.fill({ ...tile.outer, rows: 1 }, theme.glyphs.horizontal, border);
  const right = tile.inner.x + tile.inner.columns;
  const divider = { ...tile.inner, x: right, columns: tile.outer.x + tile.outer.columns - right };
  canvas.fill(divider, theme.glyphs.vertical, theme.attr('border'));
  drawTitle(seen, pane, screen, canvas.within({ ...tile.outer, rows: 1 }), theme, border);
  if (screen === undefined) return;
  const { mode } = workspace;
  const scrolls = focused && (mode.kind === 'scroll' || mode.kind === 'search');
  const inner = canvas.within(tile.inner);
  screen.draw(inner, {
    theme,
    focused:
      focused &&
      (mode.kind === 'type' || mode.kind === 'prefix' || mode.kind === 'resize') &&
      screen.state === 'open',
    top: scrolls ? mode.top : undefined,
    search: scrolls ? mode.search : '',
  });
  drawMessage(workspace, screen, inner, theme);
}

function frameRole(tab: Tab, pane: Pane, focused: boolean): Role {
  if (tab.typeToAll.includes(pane.id)) return 'danger';
  return focused ? 'borderFocused' : 'border';
}

function drawFrame(canvas: Canvas, { x, y, columns, rows }: Rect, theme: Theme, attr: Attr): void {
  const { horizontal, vertical, topLeft, topRight, bottomLeft, bottomRight } = theme.glyphs;
  const right = x + columns - 1;
  const bottom = y + rows - 1;
  for (const row of [y, bottom]) canvas.fill({ x, y: row, columns, rows: 1 }, horizontal, attr);
  for (const column of [x, right]) canvas.fill({ x: column, y, columns: 1, rows }, vertical, attr);
  canvas.text(x, y, topLeft, attr);
  canvas.text(right, y, topRight, attr);
  canvas.text(x, bottom, bottomLeft, attr);
  canvas.text(right, bottom, bottomRight, attr);
}

/** Draws the name first, then anything unusual, then the cell and the window title if they fit. */
function drawTitle(
  { tab, hidden }: TabSeen,
  pane: Pane,
  screen: PaneScreen | undefined,
  canvas: Canvas,
  theme: Theme,
  border: Attr,
): void {
  const room = canvas.columns - 2;
  let x = 1;
  const put = (text: string, attr: Attr): void => {
    const left = room - x;
    if (left < 4 || text === '') return;
    x = canvas.text(x, 0, ` ${clip(text, left - 2, theme.glyphs.more)} `, attr);
  };
  if (pane.request.host === true) put('host', theme.attr('badgeDanger'));
  put(pane.request.target, tab.focus === pane.id ? theme.attr('title') : border);
  if (tab.typeToAll.includes(pane.id)) put('TYPE-TO-ALL', theme.attr('badgeDanger'));
  if (isReadOnly(pane)) put('read-only', theme.attr('warn'));
  if (screen === undefined || screen.state !== 'open') put(screen?.state ?? 'connecting', theme.attr('bad'));
  if (hidden > 0) put(`${hidden} hidden: ${tab.zoomed ? 'zoomed' : 'no space'}`, theme.attr('warn'));
  put(screen?.cell ?? '', theme.attr('dim'));
  put(screen?.title ?? '', theme.attr('dim'));
}

/** Overlays the pane's status message and the available keys. */
function drawMessage(workspace: Workspace, screen: PaneScreen, canvas: Canvas, theme: Theme): void {
  const { state, message } = screen;
  if (message === '') return;
  const prefix = prefixName(workspace);
  const isPaused = state === 'open' && screen.isInputPaused === true;
  const resume = isPaused ? `Input may have been lost; press ${prefix} r to resume` : '';
  const keys = state === 'ended' ? `Enter: close, ${prefix} r: restart` : resume;
  const role: Role = (state === 'open' && !isPaused) || state === 'ended' ? 'badge' : 'badgeDanger';
  const room = Math.max(1, canvas.columns - 1);
  const lines = [...wrap(message, room), ...wrap(keys, room)].slice(0, canvas.rows);
  // The warning must not cover the line that the user has to check.
  const isOnTop = isPaused && (screen.cursorRow ?? 0) >= canvas.rows / 2;
  for (const [at, line] of lines.entries()) {
    const y = isOnTop ? at : canvas.rows - lines.length + at;
    canvas.fill({ x: 0, y, columns: canvas.columns, rows: 1 }, ' ', theme.attr(role));
    canvas.text(0, y, line, theme.attr(role));
  }
}

function drawFoot(workspace: Workspace, canvas: Canvas, parts: WorkspaceParts): void {
  const y = canvas.rows - 1;
  const { mode } = workspace;
  const { theme } = parts;
  const say = (text: string, role: Role): void => {
    canvas.text(0, y, clip(` ${text}`, canvas.columns, theme.glyphs.more), theme.attr(role));
  };
  switch (mode.kind) {
    case 'search':
      drawLine(
        mode.editor,
        canvas,
        canvas.text(0, y, mode.step === 1 ? '/' : '?', theme.attr('key')),
        y,
        theme,
      );
      return;
    case 'ask':
      return say(`${mode.text} y/n`, mode.question === 'typeToAll' ? 'badgeDanger' : 'flashWarn');
    case 'notice':
      return say(mode.text, 'flashWarn');
    case 'prefix':
      return say(
        `${prefixName(workspace)}  q pages  d detach  x close  | - split  z zoom  [ scroll  ? all keys`,
        'key',
      );
    case 'resize':
      return say('H J K L to resize; any other key to finish', 'key');
    case 'help':
      return say('Up and Down to scroll; any other key to close', 'key');
    case 'scroll':
      if (parts.flash === undefined) return say(scrollLine(workspace, mode.top, parts.screens), 'key');
      break;
    case 'type':
  }
  if (parts.flash === undefined) return drawTabs(workspace, canvas, y, theme, parts.screens);
  const { level, text } = parts.flash;
  say(text, level === 'error' ? 'flashError' : level === 'warn' ? 'flashWarn' : 'flashInfo');
}

function scrollLine(workspace: Workspace, top: number, screens: PaneScreens): string {
  const screen = screens(tabOf(workspace)?.focus ?? '');
  const back = screen === undefined ? 0 : Math.max(0, screen.topLine - Math.max(top, screen.firstLine));
  const all = screen === undefined ? 0 : screen.topLine - screen.firstLine;
  return `SCROLL up ${back}/${all} lines  / ? search  n/N next/prev  g/G top/bottom  q quit`;
}

function drawTabs(workspace: Workspace, canvas: Canvas, y: number, theme: Theme, screens: PaneScreens): void {
  const name = prefixName(workspace);
  const hints = `${name} ? keys  ${name} q pages`;
  const end = canvas.columns - hints.length - 1;
  if (end > 20) canvas.text(end, y, hints, theme.attr('hint'));
  const room = (end > 20 ? end : canvas.columns) - 2;
  let x = 0;
  const first = Math.max(0, workspace.tab - 2);
  for (const [at, tab] of workspace.tabs.entries()) {
    if (at < first) continue;
    const rang = panesOf(tab.layout).some((id) => screens(id)?.rang);
    const request = paneOf(workspace, tab.focus)?.request;
    const target = `${request?.host === true ? 'host ' : ''}${request?.target ?? ''}`;
    const text = ` ${at + 1}:${clip(target, 16, theme.glyphs.more)}${rang ? '!' : ''} `;
    if (x + widthOf(text) > room) {
      canvas.text(x, y, theme.glyphs.more, theme.attr('dim'));
      return;
    }
    x = canvas.text(x, y, text, theme.attr(at === workspace.tab ? 'badge' : rang ? 'warn' : 'dim'));
  }
}

/** Draws the key help over the panes. */
function drawHelp(workspace: Workspace, from: number, canvas: Canvas, theme: Theme): void {
  const name = prefixName(workspace);
  const lines = [
    ...paneCommands
      .filter(({ keys }) => !/^[2-9]$/.test(keys[0] ?? ''))
      .map(
        ({ keys, help }) =>
          [keys[0] === '1' ? '1-9' : keys.join(' '), keys[0] === '1' ? 'go to that tab' : help] as const,
      ),
    [name, `send a literal ${name}`] as const,
  ];
  const columns = Math.min(canvas.columns, 72);
  const rows = Math.min(canvas.rows - 1, lines.length + 2);
  const area: Rect = {
    x: Math.floor((canvas.columns - columns) / 2),
    y: Math.floor((canvas.rows - 1 - rows) / 2),
    columns,
    rows,
  };
  const box = canvas.within(area);
  box.fill({ x: 0, y: 0, columns, rows }, ' ', theme.attr('text'));
  drawFrame(box, { x: 0, y: 0, columns, rows }, theme, theme.attr('borderFocused'));
  box.text(2, 0, ` ${name} followed by `, theme.attr('title'));
  const start = Math.max(0, Math.min(from, lines.length - (rows - 2)));
  for (const [at, [key, help]] of lines.slice(start, start + rows - 2).entries()) {
    box.text(2, at + 1, clip(key, 8), theme.attr('key'));
    box.text(11, at + 1, clip(help, columns - 13, theme.glyphs.more), theme.attr('text'));
  }
}
