/** Three lists on one page. Tab or a click moves the focus, and the focused list gets the keys. */

import { drawBar } from '../bar.ts';
import type { DrawContext, Effect, Page, PageContext, PageEvent, Turn } from '../page.ts';
import type { Canvas, Rect } from '../screen/frame.ts';
import type { Size } from '../screen/key.ts';

const names = ['disks', 'instances', 'processes'] as const;
type PanelName = (typeof names)[number];
type Panels = Readonly<Record<PanelName, Page>>;

/** Minimum width for a separate processes column. */
const wideColumns = 140;
/** Below this height, only one list fits. */
const stackedRows = 10;

interface Slot {
  /** The lists that share the slot, as tabs in its first row. */
  readonly tabs: readonly PanelName[];
  readonly shown: PanelName;
  readonly area: Rect;
}

function slotsOf({ disks }: Panels, focus: PanelName, { columns, rows }: Size): Slot[] {
  const slot = (tabs: readonly [PanelName, ...PanelName[]], area: Rect): Slot => ({
    tabs,
    area,
    shown: tabs.includes(focus) ? focus : tabs[0],
  });
  if (rows < stackedRows) return [slot(names, { x: 0, y: 0, columns, rows })];

  const isWide = columns >= wideColumns;
  const left = isWide ? Math.floor(columns / 2) : columns;
  const share = focus === 'disks' || isWide ? 0.62 : 0.35;
  const top = Math.min(Math.round(rows * share), Math.max(4, disks.outline?.rows ?? 0));
  return [
    slot(['disks'], { x: 0, y: 0, columns: left, rows: top }),
    slot(isWide ? ['instances'] : ['instances', 'processes'], {
      x: 0,
      y: top,
      columns: left,
      rows: rows - top,
    }),
    ...(isWide ? [slot(['processes'], { x: left + 1, y: 0, columns: columns - left - 1, rows })] : []),
  ];
}

const listArea = ({ area }: Slot): Rect => ({ ...area, y: area.y + 1, rows: Math.max(0, area.rows - 1) });

function contextIn<C extends PageContext>(slots: readonly Slot[], name: PanelName, context: C): C {
  const slot = slots.find(({ tabs }) => tabs.includes(name));
  return slot ? { ...context, size: listArea(slot) } : context;
}

function deliver(
  panels: Panels,
  focus: PanelName,
  receivers: readonly PanelName[],
  event: PageEvent,
  context: PageContext,
): Turn {
  const slots = slotsOf(panels, focus, context.size);
  const next = { ...panels };
  const effects: Effect[] = [];

  for (const name of receivers) {
    const turn = panels[name].on(event, contextIn(slots, name, context));
    next[name] = turn.page;
    effects.push(...(turn.effects ?? []));
  }
  return { page: panelsPage(next, focus), effects };
}

function turnOf(panels: Panels, focus: PanelName, event: PageEvent, context: PageContext): Turn {
  const focusOn = (name = focus): Turn => deliver(panels, name, names, { kind: 'resized' }, context);

  switch (event.kind) {
    case 'action': {
      const step = event.action === 'paneNext' ? 1 : event.action === 'panePrevious' ? -1 : 0;
      if (step === 0) return deliver(panels, focus, [focus], event, context);
      return focusOn(names.at((names.indexOf(focus) + step) % names.length));
    }
    case 'mouse': {
      const { kind, x, y } = event.mouse;
      const tab = names.find((name) => event.control === `tab ${name}`);
      const slot = slotsOf(panels, focus, context.size).findLast(({ area }) => x >= area.x && y >= area.y);
      if (tab !== undefined || slot === undefined || kind !== 'press') return focusOn(tab);
      const mouse = { kind, x: x - slot.area.x, y: y - listArea(slot).y };
      return deliver(panels, slot.shown, [slot.shown], { ...event, mouse }, context);
    }
    case 'data':
      return deliver(
        panels,
        focus,
        names.filter((name) => panels[name].wants.some(({ id }) => id === event.want)),
        event,
        context,
      );
    default:
      return deliver(panels, focus, event.kind === 'filter' ? [focus] : names, event, context);
  }
}

function drawPanels(panels: Panels, focus: PanelName, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  for (const slot of slotsOf(panels, focus, canvas)) {
    const { tabs, shown, area } = slot;
    const isBlurred = shown !== focus;
    const hints = isBlurred ? [] : [['paneNext', 'next'] as const];

    drawBar(canvas.within(area), { name: '', views: tabs, view: focus, wall: undefined, hints, context });
    panels[shown].draw(canvas.within(listArea(slot)), { ...context, size: listArea(slot), isBlurred });
    if (area.x === 0) continue;
    canvas.fill({ ...area, x: area.x - 1, columns: 1 }, theme.glyphs.vertical, theme.attr('border'));
    canvas.text(area.x - 1, 0, theme.glyphs.unicode ? '┬' : '+', theme.attr('border'));
  }
}

export function panelsPage(panels: Panels, focus: PanelName = 'disks'): Page {
  const focused = panels[focus];
  const wants = new Map(names.flatMap((name) => panels[name].wants.map((want) => [want.id, want] as const)));

  return {
    ...focused,
    wants: [...wants.values()],
    actions: (context) => [...focused.actions(context), 'paneNext', 'panePrevious'],
    quiet: [...(focused.quiet ?? []), 'paneNext', 'panePrevious'],
    place: (context) =>
      focused.place?.(contextIn(slotsOf(panels, focus, context.size), focus, context)) ?? '',
    on: (event, context) => turnOf(panels, focus, event, context),
    draw: (canvas, context) => drawPanels(panels, focus, canvas, context),
    lines: (context) =>
      [panels.instances, panels.disks, panels.processes].flatMap((panel) => [...panel.lines(context), '']),
  };
}
