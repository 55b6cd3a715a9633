/**
 * The commands that may be typed after `:`. The documentation of the commands comes from this table and from
 * actions.ts.
 */

import type { ViewKind } from '../../../api/views/view-shapes.ts';
import { actionIds, actions } from '../actions/actions.ts';
import type { Subject } from '../actions/subject.ts';
import { alertsCommand } from '../alerts/alerts-page.ts';
import { applicationsCommand } from '../applications/application-pages.ts';
import { type Command, type CommandInput } from '../command.ts';
import { forwardCommands } from '../forwards/forward-pages.ts';
import { warn } from '../keys.ts';
import { pathsCommand } from '../mesh/paths-page.ts';
import type { Effect, Page } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import { problemsCommand } from '../problems/problems-page.ts';
import { lrpsOf } from '../resource.ts';
import { schedulesCommand } from '../schedules/schedule-pages.ts';
import { secretsCommand } from '../secrets/secrets-page.ts';
import { updateCommands } from '../updates/update-commands.ts';
import { volumesCommand } from '../volumes/volume-pages.ts';
import type { AppModel } from './app-model.ts';
import { settingCommands } from './command-settings.ts';
import { pagesCommand } from './help-page.ts';
import { withResources } from './named-resources.ts';
import { resourceCommands } from './resource-commands.ts';

const open = (page: Page): readonly Effect[] => [{ do: 'open', page }];
/** Opens a list scoped to the named resource. */
const listAbout = (
  name: string,
  request: ListRequest,
  { model, pages }: Pick<CommandInput, 'model' | 'pages'>,
) =>
  withResources([name], model, {}, (resource) => {
    if ('subject' in resource && resource.subject.kind === 'instance')
      return open(pages.instance(resource.subject));
    if (resource.kind === 'task') return open(pages.task(resource.name));
    const [guid, ...others] = lrpsOf(resource);
    const scope =
      resource.kind === 'host'
        ? { cell: resource.name }
        : resource.kind === 'application'
          ? { domain: resource.name }
          : undefined;
    if (scope === undefined && guid === undefined) return warn(`${resource.name} has no instances`);
    if (scope === undefined && others.length > 0)
      return open(pages.list({ ...request, filter: `instance:^(${lrpsOf(resource).join('|')})/` }));
    return open(pages.list({ ...request, scope: { ...request.scope, ...(scope ?? { guid }) } }));
  });

const aboutSubject = (name: string, model: AppModel, page: (subject: Subject) => Page) =>
  withResources([name], model, { kinds: ['lrp', 'task', 'host'] }, (resource) =>
    'subject' in resource ? open(page(resource.subject)) : [],
  );

/**
 * Builds a list command such as `:instances web /re domain=shop`. A name scopes the list where possible, and otherwise
 * selects that row.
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
    help: `List ${kind === 'lrps' ? 'services' : kind === 'cells' ? 'hosts' : kind}`,
    run: ({ words, filter, model, pages }) => {
      const scope: Partial<Record<'guid' | 'cell' | 'domain', string>> = {};
      let cursor: string | undefined;
      for (const word of words) {
        const [, name, value] = /^(domain|cell)=(.+)$/.exec(word) ?? [];
        if ((name === 'domain' || name === 'cell') && value !== undefined) scope[name] = value;
        else if (scopeWord === '' && cursor === undefined) cursor = word;
        else if (scopeWord !== '' && scope[scopeWord] === undefined) scope[scopeWord] = word;
        else return warn(`":${names[0]}" does not accept "${word}"`, 'filters start with /');
      }
      const { guid, ...rest } = scope;
      if (hasCell && guid !== undefined)
        return listAbout(guid, { kind, scope: rest, filter }, { model, pages });
      return open(pages.list({ kind, scope, filter, cursor }));
    },
  };
}

const pageCommands: readonly Command[] = [
  {
    names: ['ps'],
    takes: '[NAME | NAME/INDEX]',
    flags: ['-w', '--watch'],
    help: 'List services, or the instances of one service',
    run: ({ words, model, pages }) => {
      const name = words.find((word) => !word.startsWith('-'));
      if (name === undefined) return open(pages.list({ kind: 'lrps' }));
      return listAbout(name, { kind: 'instances' }, { model, pages });
    },
  },
  {
    names: ['top'],
    takes: '[cells | NAME]',
    choices: ({ stack }) => ['cells', ...stack.toReversed().flatMap(({ page }) => page.names?.() ?? [])],
    help: 'List instances or hosts by CPU usage',
    run: ({ words: [name], model, pages }) => {
      const isCells = name === 'cells';
      const sort = { column: isCells ? 'hostCpuPercent' : 'cpu', descending: true };
      if (isCells) return open(pages.list({ kind: 'cells', sort }));
      const request = { kind: 'instances', sort } as const;
      return name === undefined ? open(pages.list(request)) : listAbout(name, request, { model, pages });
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
    help: 'Images on each host',
    run: ({ words: [cell], pages }) => open(pages.images(cell)),
  },
  {
    names: ['consoles', 'sessions', 'console ls'],
    takes: '[NAME]',
    help: 'Open console sessions',
    run: ({ words: [name], model, pages }) =>
      name === undefined ? open(pages.consoles()) : aboutSubject(name, model, pages.consoles),
  },
  {
    names: ['cell', 'cell show', 'host show'],
    takes: 'ID',
    help: 'Show a host',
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
      return name === undefined ? open(pages.tree()) : aboutSubject(name, model, pages.tree);
    },
  },
  {
    names: ['events', 'e'],
    takes: '[NAME] [/filter]',
    flags: ['-f', '--follow'],
    help: 'Events, newest first',
    run: ({ words, filter, pages }) => {
      const name = words.find((word) => !word.startsWith('-'));
      const request = { kind: 'events', ...(filter === undefined ? {} : { filter }) } as const;
      return open(pages.list(name === undefined ? request : { ...request, scope: { subject: name } }));
    },
  },
];

/** Creates a command for each action that defines one. `tree` is defined above, because it takes a name. */
const actionCommands: readonly Command[] = actionIds
  .filter((id) => actions[id].command !== undefined && id !== 'tree')
  .map((id) => ({
    names: [actions[id].command ?? '', ...(id === 'quit' ? ['q', 'q!', 'exit'] : [])],
    takes: '',
    help: actions[id].help,
    run: () => [{ do: 'action', action: id }],
  }));

export const commands: readonly Command[] = [
  listCommand('cells', ['cells', 'c', 'nodes', 'no', 'cell ls', 'hosts', 'host ls'], ''),
  listCommand('lrps', ['lrps', 'l', 'deploy', 'dp'], ''),
  listCommand('instances', ['instances', 'i', 'inst', 'pods', 'po'], 'guid'),
  listCommand('tasks', ['tasks', 't', 'jobs', 'task ls'], ''),
  {
    names: ['routes', 'r', 'ing', 'route ls'],
    takes: '[NAME] [/filter]',
    help: 'Routes with requests, errors and certificates',
    run: ({ words, filter, pages }) => open(pages.routes(words, filter)),
  },
  { ...listCommand('routes', ['route-data'], 'guid'), help: 'Routing metadata for external load balancers' },
  listCommand('services', ['services', 'svc'], 'domain'),
  ...pageCommands,
  ...resourceCommands,
  problemsCommand,
  ...updateCommands,
  ...forwardCommands,
  pagesCommand,
  pathsCommand,
  secretsCommand,
  alertsCommand,
  schedulesCommand,
  applicationsCommand,
  volumesCommand,
  ...settingCommands,
  ...actionCommands,
];
