/**
 * The commands that may be typed after `:`. The documentation of the commands comes from this table and from
 * actions.ts.
 */
import type { ViewKind } from '../../../api/views/view-shapes.ts';
import { type ActionId, actionIds, actions } from '../actions.ts';
import { alertsCommand } from '../alerts/alerts-page.ts';
import { applicationsCommand } from '../applications/application-pages.ts';
import { focusedPane } from '../consoles/workspace-model.ts';
import { forwardCommands } from '../forwards/forward-pages.ts';
import type { LogRequest } from '../log-request.ts';
import { pathsCommand } from '../mesh/paths-page.ts';
import type { Effect, Page } from '../page.ts';
import type { ListRequest, PageFactories } from '../pages.ts';
import { schedulesCommand } from '../schedules/schedule-pages.ts';
import { secretsCommand } from '../secrets/secrets-page.ts';
import { instanceNamed, type Subject, seriesOf, subjectName, type Target } from '../subject.ts';
import { updateCommands } from '../updates/update-commands.ts';
import { volumesCommand } from '../volumes/volume-pages.ts';
import type { AppModel } from './app-model.ts';
import type { Command } from './command-settings.ts';
import { settingCommands } from './command-settings.ts';

const open = (page: Page): readonly Effect[] => [{ do: 'open', page }];
const warn = (text: string, hint?: string): readonly Effect[] => [{ do: 'flash', level: 'warn', text, hint }];

/**
 * The subject that an operator has typed: `web/2`, `cell:host-1` or `task:a1`. Another name is what an open page knows
 * by this name, or else an LRP.
 */
export function subjectNamed(name: string, model: AppModel): Subject {
  const [, kind, id] = /^(cell|task|lrp):(.+)$/.exec(name) ?? [];
  if (kind === 'cell' && id !== undefined) return { kind: 'cell', id };
  if (kind !== undefined && id !== undefined) return { kind: kind === 'task' ? 'task' : 'lrp', guid: id };
  const instance = instanceNamed(name);
  if (instance !== undefined) return instance;
  const known = model.stack.findLast(({ page }) => page.names?.().includes(name))?.page.kind;
  if (known === 'cells' || known === 'cell') return { kind: 'cell', id: name };
  return known === 'tasks' || known === 'task' ? { kind: 'task', guid: name } : { kind: 'lrp', guid: name };
}

/**
 * The subject of a command without a name. In a console, it is the cell or instance of this console. On a page it is
 * undefined, and the page uses its selected row.
 */
function subjectHere(model: AppModel): Subject | undefined {
  const request = model.inPanes ? focusedPane(model.workspace)?.request : undefined;
  if (request === undefined || request.kind === 'command') return undefined;
  if (request.host === true) return { kind: 'cell', id: request.target };
  return request.task === true ? { kind: 'task', guid: request.target } : instanceNamed(request.target);
}

/** Limits a list of instances to a cell that an open page knows, or else to an LRP. */
function placeOf(name: string, model: AppModel): Record<string, string> {
  const subject = subjectNamed(name, model);
  return subject.kind === 'cell' ? { cell: subject.id } : { guid: subjectName(subject) };
}

/**
 * A command for a list, such as `:instances web /re domain=shop`. A name limits the list if that is possible.
 * Otherwise, the cursor begins on the row with this name.
 */
function listCommand(
  kind: ViewKind,
  names: readonly string[],
  scopeWord: 'guid' | 'cell' | 'domain' | '',
): Command {
  const hasCell = kind === 'instances' || kind === 'tasks';
  return {
    names,
    takes: `${scopeWord === 'domain' ? '[APP]' : '[NAME]'} ${hasCell ? '[cell=ID] ' : ''}[domain=NAME] [/filter]`,
    help: `The list of ${kind === 'lrps' ? 'LRPs' : kind}`,
    run: ({ words, filter, model, pages }) => {
      const scope: Record<string, string> = {};
      let cursor: string | undefined;
      for (const word of words) {
        const [, name, value] = /^(domain|cell)=(.+)$/.exec(word) ?? [];
        if (name !== undefined && value !== undefined) scope[name] = value;
        else if (scopeWord === '' && cursor === undefined) cursor = word;
        else if (scopeWord !== '' && scope[scopeWord] === undefined)
          Object.assign(scope, hasCell ? placeOf(word, model) : { [scopeWord]: word });
        else return warn(`":${names[0]}" does not take "${word}"`, 'a filter begins with /');
      }
      const [only] = words;
      const instance = kind === 'instances' && only !== undefined ? instanceNamed(only) : undefined;
      if (instance !== undefined) return open(pages.instance(instance));
      const request: ListRequest = { kind, scope, filter, cursor };
      return open(pages.list(request));
    },
  };
}

/** Opens a page about the named subject. Without a name, it does the same as the key of `action`. */
function aboutCommand(
  names: readonly string[],
  help: string,
  action: ActionId,
  page: (subject: Subject, pages: PageFactories) => Page,
): Command {
  return {
    names,
    takes: '[NAME]',
    help,
    run: ({ words: [name], model, pages }) => {
      const subject = name === undefined ? subjectHere(model) : subjectNamed(name, model);
      return subject === undefined ? [{ do: 'action', action }] : open(page(subject, pages));
    },
  };
}

/**
 * Opens a dialog about the named subjects. Without a name, it does the same as the key of `action`. Read-only mode
 * refuses both.
 */
function changeCommand(
  action: ActionId,
  names: readonly string[],
  kind: Subject['kind'] | undefined,
  dialog: (targets: readonly Target[], pages: PageFactories, words: readonly string[]) => Page,
): Command {
  return {
    names,
    takes: action === 'scale' ? '[NAME [N]]' : action === 'edit' ? '[NAME]' : '[NAME…]',
    help: actions[action].help,
    run: ({ words, model, pages }) => {
      const amount = action === 'scale' ? amountAlone(words, model) : undefined;
      const here = words.length === 0 || amount !== undefined ? subjectHere(model) : undefined;
      if (words.length === 0 && here === undefined) return [{ do: 'action', action }];
      if (amount !== undefined && here === undefined)
        return warn(`there is no LRP "${amount}"`, `:scale NAME ${amount}, or press s on a row`);
      if (model.settings.readOnly)
        return warn('read-only mode: nothing was changed', '":ro" switches it off');
      const named = action === 'scale' || action === 'edit' ? words.slice(0, 1) : words;
      const subjects =
        here === undefined ? named.map((name) => ofKind(name, kind, model)) : [asKind(here, kind)];
      const targets = subjects.map((subject): Target => ({ subject, values: {} }));
      const kinds = new Set(targets.map(({ subject }) => subject.kind));
      if (kinds.size > 1) return warn('these are of different kinds', 'name them one kind at a time');
      return [
        { do: 'dialog', dialog: dialog(targets, pages, amount === undefined ? words.slice(1) : [amount]) },
      ];
    },
  };
}

/** The number of `:scale 4`, unless an LRP has the name `4`. */
function amountAlone([word, next]: readonly string[], { stack }: AppModel): string | undefined {
  if (word === undefined || next !== undefined || !/^[+x-]?\d+$/.test(word)) return undefined;
  return stack.some(({ page }) => page.names?.().includes(word)) ? undefined : word;
}

function ofKind(name: string, kind: Subject['kind'] | undefined, model: AppModel): Subject {
  const subject = subjectNamed(name, model);
  if (kind === 'cell' && subject.kind !== 'cell') return { kind: 'cell', id: name };
  if (kind === 'lrp' && subject.kind !== 'lrp') return { kind: 'lrp', guid: name };
  return subject;
}

/** Some commands take only LRPs. They use the LRP of an instance. */
const asKind = (subject: Subject, kind: Subject['kind'] | undefined): Subject =>
  kind === 'lrp' && subject.kind === 'instance' ? { kind, guid: subject.guid } : subject;

function only(targets: readonly Target[]): Target {
  const [target] = targets;
  if (target === undefined) throw new Error('a command about something named has a target');
  return target;
}

const logsCommand: Command = {
  names: ['logs', 'log'],
  takes: '[NAME | NAME/INDEX | task:GUID…] [-p]',
  flags: ['-p', '--previous', '-f', '--follow'],
  help: 'Show its output; of several in the order of time; -p: that of the container that crashed',
  run: ({ words, model, pages }) => {
    const previous = words.some((word) => word === '-p' || word === '--previous');
    const names = words.filter((word) => !word.startsWith('-')).map(withoutSidecar);
    const [sidecar, ...others] = new Set(names.map(([, one]) => one));
    if (others.length > 0)
      return warn('one page shows one sidecar, or all containers', 'leave the sidecar out');
    const named = names.map(([name]) => subjectNamed(name, model));
    const here = subjectHere(model);
    const subjects = named.length === 0 && here !== undefined ? [here] : named;
    if (subjects.some(({ kind }) => kind === 'cell'))
      return warn('this page shows no logs of cells', 'type "journalctl -u skep" on the host');
    const [target, ...beside] = subjects.map(logTarget);
    if (target === undefined) return [{ do: 'action', action: previous ? 'previousLogs' : 'logs' }];
    return open(
      pages.logs({
        target,
        ...(beside.length === 0 ? {} : { beside }),
        tail: 200,
        previous,
        ...(sidecar && { sidecar }),
      }),
    );
  },
};

/** Cuts `web:proxy` and `web/0:proxy`, but not `task:night`. */
function withoutSidecar(name: string): readonly [name: string, sidecar?: string | undefined] {
  const [, target, sidecar] = /^(?!(?:cell|task|lrp):)([^:]+):(.+)$/.exec(name) ?? [];
  return [target ?? name, sidecar];
}

function logTarget(subject: Subject): LogRequest['target'] {
  if (subject.kind === 'task') return { task: subject.guid };
  return subject.kind === 'lrp' ? { lrp: subject.guid } : { instance: subjectName(subject) };
}

function consoleCommand(action: 'shell' | 'attach', names: readonly string[]): Command {
  return {
    names,
    takes: action === 'shell' ? '[NAME/INDEX | task:GUID | cell:CELL]' : '[NAME/INDEX | task:GUID]',
    help: actions[action].help,
    run: ({ words: [name], model }) => {
      // A console session reaches only the main container.
      if (action === 'shell' && name !== undefined && withoutSidecar(name)[1] !== undefined)
        return [
          { do: 'console', open: { target: `skep exec ${name}`, kind: 'command', args: ['exec', name] } },
        ];
      const subject = name === undefined ? subjectHere(model) : subjectNamed(name, model);
      if (subject === undefined) return [{ do: 'action', action }];
      if (subject.kind === 'cell') {
        return action === 'shell'
          ? [{ do: 'console', open: { target: subject.id, host: true, kind: 'shell' } }]
          : warn(
              'a cell has no main process to attach to',
              `":shell cell:${subject.id}" opens one on its host`,
            );
      }
      const target = subject.kind === 'lrp' ? `${subject.guid}/0` : subjectName(subject);
      const task = subject.kind === 'task' ? { task: true } : {};
      return [{ do: 'console', open: { target, kind: action, ...task } }];
    },
  };
}

const pageCommands: readonly Command[] = [
  {
    names: ['ps'],
    takes: '[NAME | NAME/INDEX]',
    flags: ['-w', '--watch'],
    help: 'The list of LRPs, or the instances of one',
    run: ({ words, model, pages }) => {
      const name = words.find((word) => !word.startsWith('-'));
      if (name === undefined) return open(pages.list({ kind: 'lrps' }));
      const subject = subjectNamed(name, model);
      if (subject.kind === 'instance') return open(pages.instance(subject));
      return open(pages.list({ kind: 'instances', scope: { guid: subjectName(subject) } }));
    },
  },
  {
    names: ['top'],
    takes: '[cells | NAME]',
    choices: ({ stack }) => ['cells', ...stack.toReversed().flatMap(({ page }) => page.names?.() ?? [])],
    help: 'What uses most CPU: instances, those of an LRP or a cell, or cells',
    run: ({ words: [name], model, pages }) => {
      const isCells = name === 'cells';
      const sort = { column: isCells ? 'hostCpuPercent' : 'cpu', descending: true };
      if (isCells) return open(pages.list({ kind: 'cells', sort }));
      const scope = name === undefined ? {} : placeOf(name, model);
      return open(pages.list({ kind: 'instances', scope, sort }));
    },
  },
  {
    names: ['pulses', 'pulse', 'p', 'status'],
    takes: '',
    help: 'The cluster at a glance',
    run: ({ pages }) => open(pages.pulses()),
  },
  {
    names: ['brain', 'b'],
    takes: '',
    help: 'Servers, leader, etcd, settings',
    run: ({ pages }) => open(pages.brain()),
  },
  {
    names: ['images', 'image ls'],
    takes: '[CELL]',
    help: 'The images of each cell',
    run: ({ words: [cell], pages }) => open(pages.images(cell)),
  },
  {
    names: ['consoles', 'sessions', 'console ls'],
    takes: '[NAME]',
    help: 'The consoles that cells keep',
    run: ({ words: [name], model, pages }) =>
      open(name === undefined ? pages.consoles() : pages.consoles(subjectNamed(name, model))),
  },
  {
    names: ['cell', 'cell show'],
    takes: 'ID',
    help: 'The page of a cell',
    run: ({ words: [id], pages }) =>
      id === undefined ? open(pages.list({ kind: 'cells' })) : open(pages.cell(id.replace(/^cell:/, ''))),
  },
  {
    names: ['tree', 'xray'],
    takes: '[NAME]',
    help: actions.tree.help,
    run: ({ words: [first, second], model, pages }) => {
      // In k9s, the kind comes first: `:xray cell host-1`.
      const isKind = first === 'cell' || first === 'lrp' || first === 'task';
      const name = isKind ? (second === undefined ? undefined : `${first}:${second}`) : first;
      return open(name === undefined ? pages.tree() : pages.tree(subjectNamed(name, model)));
    },
  },
  {
    names: ['events', 'e'],
    takes: '[NAME] [/filter]',
    flags: ['-f', '--follow'],
    help: 'What happened, newest first',
    run: ({ words, filter, pages }) => {
      const name = words.find((word) => !word.startsWith('-'));
      const request = { kind: 'events', ...(filter === undefined ? {} : { filter }) } as const;
      return open(pages.list(name === undefined ? request : { ...request, scope: { subject: name } }));
    },
  },
];

/** Makes a command from each action that has a word. `tree` has its own command above, because it takes a name. */
const actionCommands: readonly Command[] = actionIds
  .filter((id) => actions[id].command !== undefined && id !== 'tree')
  .map((id) => ({
    names: [actions[id].command ?? '', ...(id === 'quit' ? ['q', 'q!', 'exit'] : [])],
    takes: '',
    help: actions[id].help,
    run: () => [{ do: 'action', action: id }],
  }));

/** The same command for names of one kind: `task logs nightly` means `logs task:nightly`. */
const about = (kind: 'task' | 'cell', name: string, command: Command): Command => ({
  ...command,
  names: [name],
  run: (input) => {
    const words = input.words.map((word) => (/^-|:/.test(word) ? word : `${kind}:${word}`));
    return command.run({ ...input, words });
  },
});

const shellCommand = consoleCommand('shell', ['shell', 'sh', 'exec', 'console']);
const describeCommand = aboutCommand(['describe', 'd'], actions.describe.help, 'describe', (subject, pages) =>
  pages.describe(subject),
);
const deleteCommand = changeCommand('delete', ['delete', 'rm'], undefined, (targets, pages) =>
  pages.deleteDialog(targets),
);

export const commands: readonly Command[] = [
  listCommand('cells', ['cells', 'c', 'nodes', 'no', 'cell ls'], ''),
  listCommand('lrps', ['lrps', 'l', 'deploy', 'dp'], ''),
  listCommand('instances', ['instances', 'i', 'inst', 'pods', 'po'], 'guid'),
  listCommand('tasks', ['tasks', 't', 'jobs', 'task ls'], ''),
  {
    names: ['routes', 'r', 'ing'],
    takes: '[NAME] [/filter]',
    help: 'Routes with requests, errors and certificates',
    run: ({ words, filter, pages }) => open(pages.routes(words, filter)),
  },
  { ...listCommand('routes', ['route-data'], 'guid'), help: 'What LRPs say for other routers' },
  listCommand('services', ['services', 'svc'], 'domain'),
  ...pageCommands,
  logsCommand,
  about('task', 'task logs', logsCommand),
  shellCommand,
  about('cell', 'cell shell', shellCommand),
  consoleCommand('attach', ['attach']),
  aboutCommand(['why', 'w'], actions.why.help, 'why', (subject, pages) => pages.why(subject)),
  aboutCommand(['metrics'], actions.metrics.help, 'metrics', (subject, pages) =>
    pages.metrics(seriesOf(subject)),
  ),
  describeCommand,
  about('task', 'task show', describeCommand),
  aboutCommand(['yaml', 'y'], actions.raw.help, 'raw', (subject, pages) => pages.raw(subject)),
  changeCommand('scale', ['scale'], 'lrp', (targets, pages, [amount]) => pages.scaleDialog(targets, amount)),
  changeCommand('restart', ['restart'], undefined, (targets, pages) => pages.restartDialog(targets)),
  changeCommand('stop', ['stop'], 'lrp', (targets, pages) => pages.stopDialog(targets)),
  deleteCommand,
  about('task', 'task rm', deleteCommand),
  about('task', 'task cancel', deleteCommand),
  changeCommand('edit', ['edit'], 'lrp', (targets, pages) => pages.editDialog(only(targets))),
  ...updateCommands,
  ...forwardCommands,
  pathsCommand,
  secretsCommand,
  alertsCommand,
  schedulesCommand,
  applicationsCommand,
  volumesCommand,
  changeCommand('drain', ['drain', 'cell drain'], 'cell', (targets, pages) => pages.drainDialog(targets)),
  changeCommand('cordon', ['cordon', 'cell cordon'], 'cell', (targets, pages) => pages.cordonDialog(targets)),
  changeCommand(
    'uncordon',
    ['uncordon', 'undrain', 'cell uncordon', 'cell undrain'],
    'cell',
    (targets, pages) => pages.uncordonDialog(targets),
  ),
  ...settingCommands,
  ...actionCommands,
];
