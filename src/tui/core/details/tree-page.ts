/** The cluster as a tree: LRPs with their instances, or a cell with its LRPs. Branches can be folded. */

import { type ActionId, scrolling } from '../actions.ts';
import type { DrawContext, Page, PageContext, PageEvent, Turn } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import { type Subject, subjectName } from '../subject.ts';
import { moved, settled } from '../table-cursor.ts';
import { thingOf } from '../things/thing.ts';
import { waitingText } from '../waiting.ts';
import type { TreeNode } from './tree-nodes.ts';
import { folded, type TreeState, treeNodes, treeWants, treeWithData } from './tree-state.ts';

export function treePage(subject: Subject | undefined): Page {
  return pageOf({
    subject: subject?.kind === 'instance' ? { kind: 'lrp', guid: subject.guid } : subject,
    feeds: {},
    filter: '',
    turned: [],
    cursor: subject?.kind === 'instance' ? `instance ${subjectName(subject)}` : '',
    view: { at: 0, top: 0 },
    problems: {},
  });
}

function pageOf(state: TreeState): Page {
  const { subject, filter } = state;
  const nodes = treeNodes(state);
  const selected = nodes[Math.min(state.view.at, nodes.length - 1)]?.subject;
  const name = subject === undefined ? 'all' : subjectName(subject);
  return {
    kind: 'tree',
    crumb: `tree(${name})`,
    title: subject === undefined ? 'tree of all LRPs' : `tree of ${name}`,
    filter,
    typing: false,
    wants: treeWants(state),
    actions: () => ['fold', 'escape', ...scrolling],
    thing: selected && thingOf(selected),
    on: (event, context) => turnOf(state, event, context),
    draw: (canvas, context) => draw(state, canvas, context),
    command: () => commandOf(subject),
    lines: () => treeNodes(state).map(({ depth, text }) => '  '.repeat(depth) + text),
  };
}

function commandOf(subject: Subject | undefined): string {
  if (subject === undefined) return 'skep ps';
  const name = subjectName(subject);
  return subject.kind === 'cell' ? `skep cell show ${name}` : `skep ps ${name}`;
}

function turnOf(state: TreeState, event: PageEvent, context: PageContext): Turn {
  switch (event.kind) {
    case 'data':
      return { page: pageOf(treeWithData(state, event.want, event.data)) };
    case 'filter':
      return { page: pageOf({ ...state, filter: event.text, cursor: '', view: { at: 0, top: 0 } }) };
    case 'action':
      return acted(state, event.action, context);
    default:
      return { page: pageOf(state) };
  }
}

function acted(state: TreeState, action: ActionId, { size }: PageContext): Turn {
  const nodes = treeNodes(state);
  const node = nodes[settled(state.view, nodes.length, size.rows).at];
  const view = moved(action, state.view, nodes.length, size.rows);
  if (view !== undefined) return { page: pageOf({ ...state, view, cursor: nodes[view.at]?.key ?? '' }) };
  if (node !== undefined && (action === 'fold' || action === 'left' || action === 'right'))
    return { page: pageOf(folded({ ...state, cursor: node.key }, node, action)) };
  if (action === 'escape' && state.filter !== '')
    return { page: pageOf({ ...state, filter: '', cursor: '', view: { at: 0, top: 0 } }) };
  return { page: pageOf(state), effects: action === 'escape' ? [{ do: 'back' }] : [] };
}

function draw(state: TreeState, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  const problem = Object.values(state.problems).find((text) => text !== '') ?? '';
  const nodes = treeNodes(state);
  if (nodes.length === 0) {
    const text =
      problem !== ''
        ? problem
        : state.feeds['rows'] === undefined
          ? waitingText(context, 'the tree')
          : 'nothing is here';
    canvas.text(
      2,
      1,
      clip(text, canvas.columns - 3, theme.glyphs.more),
      theme.attr(problem === '' ? 'dim' : 'bad'),
    );
    return;
  }
  // The tree stays when a feed breaks. The last row says why it may be old.
  const rows = canvas.rows - (problem === '' ? 0 : 1);
  if (problem !== '')
    canvas.text(1, rows, clip(problem, canvas.columns - 2, theme.glyphs.more), theme.attr('bad'));
  const { at, top } = settled(state.view, nodes.length, rows);
  for (const [y, node] of nodes.slice(top, top + rows).entries())
    drawNode(node, canvas.within({ x: 0, y, columns: canvas.columns, rows: 1 }), theme, top + y === at);
}

function drawNode(node: TreeNode, row: Canvas, theme: Theme, isCursor: boolean): void {
  if (isCursor) row.fill({ x: 0, y: 0, columns: row.columns, rows: 1 }, ' ', theme.attr('cursorRow'));
  const lead = leadOf(node, theme);
  const x = row.text(1, 0, lead, theme.attr(isCursor ? 'cursorRow' : 'border'));
  const text = clip(node.text, row.columns - x, theme.glyphs.more);
  row.text(x, 0, text, theme.attr(isCursor ? 'cursorRow' : node.role));
}

function leadOf({ hasChildren, isOpen, depth, isLast }: TreeNode, { glyphs }: Theme): string {
  if (hasChildren) return `${'  '.repeat(depth)}${isOpen ? glyphs.unfolded : glyphs.folded} `;
  if (depth === 0) return '  ';
  return `${'  '.repeat(depth - 1)}${isLast ? glyphs.lastBranch : glyphs.branch} `;
}
