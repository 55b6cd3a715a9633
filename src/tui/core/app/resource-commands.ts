/** Commands that apply row actions to a named resource. */
import { type ActionId, actions } from '../actions/actions.ts';
import { instanceNamed, type Subject } from '../actions/subject.ts';
import type { Command, CommandInput } from '../command.ts';
import { focusedPane } from '../consoles/workspace-model.ts';
import { perform, warn } from '../keys.ts';
import type { Effect } from '../page.ts';
import { logRequestOf, type Resource, resourceOf } from '../resource.ts';
import { resourceActions } from '../resources/resource-actions.ts';
import { kindsWith, notFor, resourceKeys } from '../resources/resource-keys.ts';
import { type AppModel, contextOf, pageOf } from './app-model.ts';
import { withResources } from './named-resources.ts';
import { refusalOf } from './read-only.ts';

/** The default subject in a console: its cell, task or instance. Undefined on a page, which uses its selected row. */
function subjectHere(model: AppModel): Subject | undefined {
  const request = model.inPanes ? focusedPane(model.workspace)?.request : undefined;
  if (request === undefined || request.kind === 'command') return undefined;
  if (request.host === true) return { kind: 'cell', id: request.target };
  return request.task === true ? { kind: 'task', guid: request.target } : instanceNamed(request.target);
}

/** The number of `:scale 4`, unless an LRP has the name `4`. */
function amountAlone([word, next]: readonly string[], { stack }: AppModel): string | undefined {
  if (word === undefined || next !== undefined || !/^[+x-]?\d+$/.test(word)) return undefined;
  return stack.some(({ page }) => page.names?.().includes(word)) ? undefined : word;
}

/** The same command for names of one kind: `task logs nightly` means `logs task:nightly`. */
const about = (kind: 'task' | 'cell', name: string, command: Command): Command => ({
  ...command,
  names: [name],
  run: (input) => {
    const words = input.words.map((word) => (/^-|:/.test(word) ? word : `${kind}:${word}`));
    return command.run({ ...input, words });
  },
});

/** A command runs the first of these actions that the resource supports. */
type Meant = readonly [ActionId, ...ActionId[]];

const actionFor = (meant: Meant, resource: Resource | undefined): ActionId =>
  meant.find((id) => resource && id in resourceActions[resource.kind]) ?? meant[0];

/** In a console, these actions apply to the instance's whole service. */
const ofService: readonly ActionId[] = ['scale', 'stop', 'edit'];

/** These actions also work on removed resources. */
const ofPast: readonly ActionId[] = ['logs', 'previousLogs', 'why', 'metrics'];

/** Without a name, acts on the console's subject or the selected rows. */
function act(
  meant: Meant,
  { words, model, pages }: CommandInput,
  instead?: (all: readonly Resource[]) => readonly Effect[] | undefined,
): readonly Effect[] {
  const [main] = meant;
  const refusal = refusalOf(model, main);
  if (refusal) return warn(refusal.message, refusal.hint);
  const use = (resource: Resource, all: readonly Resource[]): readonly Effect[] => {
    const action = actionFor(meant, resource);
    return (
      instead?.(all) ??
      perform(resourceKeys(resource, all, pages, contextOf(model))[action] ?? notFor(action, resource))
    );
  };
  const kinds = kindsWith(main).every((kind) => kind === 'host') ? (['host'] as const) : undefined;
  if (words.length > 0) return withResources(words, model, { kinds, mayBeGone: ofPast.includes(main) }, use);
  const subject = subjectHere(model);
  if (subject !== undefined) {
    const here = resourceOf(
      subject.kind === 'instance' && ofService.includes(main) ? { kind: 'lrp', guid: subject.guid } : subject,
    );
    return use(here, [here]);
  }
  const { resource, marked = [] } = pageOf(model).page;
  return (
    (resource && instead?.(marked.length > 0 ? marked : [resource])) ?? [
      { do: 'action', action: actionFor(meant, resource) },
    ]
  );
}

const command = (names: readonly string[], takes: string, ...meant: Meant): Command => ({
  names,
  takes,
  help: actions[meant[0]].help,
  run: (input) => act(meant, input),
});

const scale: Command = {
  ...command(['scale'], '[NAME [N]]', 'scale'),
  run(input) {
    const { words, model, pages } = input;
    const alone = amountAlone(words, model);
    return act(['scale'], { ...input, words: alone === undefined ? words.slice(0, 1) : [] }, (all) =>
      all.every((one) => one.kind === 'service')
        ? [{ do: 'dialog', dialog: pages.scaleDialog(all, alone ?? words[1]) }]
        : undefined,
    );
  },
};

const logs: Command = {
  names: ['logs', 'log'],
  takes: '[NAME…] [-p]',
  flags: ['-p', '--previous', '-f', '--follow'],
  help: 'Show logs, merged by time; use -p for the crashed container',
  run(input) {
    const previous = input.words.some((word) => word === '-p' || word === '--previous');
    const words = input.words.filter((word) => !word.startsWith('-'));
    // Unlike marked rows, the names may be of different kinds.
    return act([previous ? 'previousLogs' : 'logs'], { ...input, words }, (all) => {
      const request =
        words.length > 1 && all.every(({ kind }) => kind !== 'host') ? logRequestOf(all) : undefined;
      return request && [{ do: 'open', page: input.pages.logs({ ...request, previous }) }];
    });
  },
};

const shell: Command = {
  ...command(['shell', 'sh', 'exec', 'console'], '[NAME]', 'shell', 'hostShell', 'shellFull'),
  passesOn: true,
};
const describe = command(['describe', 'd', 'show', 'inspect'], '[NAME]', 'describe');
const remove = command(['delete', 'rm'], '[NAME…]', 'delete', 'appDown');
const ofHost = (...verbs: string[]): string[] =>
  ['', 'cell ', 'host '].flatMap((noun) => verbs.map((verb) => noun + verb));

export const resourceCommands: readonly Command[] = [
  command(['open'], '[NAME]', 'enter'),
  logs,
  about('task', 'task logs', logs),
  shell,
  about('cell', 'cell shell', shell),
  about('cell', 'host shell', shell),
  command(['attach'], '[NAME]', 'attach'),
  command(['why', 'w'], '[NAME]', 'why'),
  command(['metrics'], '[NAME]', 'metrics', 'volumeMetrics'),
  command(['history'], '[NAME]', 'history'),
  describe,
  about('task', 'task show', describe),
  command(['yaml', 'y'], '[NAME]', 'raw'),
  scale,
  command(['restart'], '[NAME…]', 'restart'),
  command(['stop'], '[NAME…]', 'stop'),
  remove,
  about('task', 'task rm', remove),
  about('task', 'task cancel', remove),
  command(['edit'], '[NAME]', 'edit', 'editApp', 'routeTargets'),
  command(ofHost('drain'), '[NAME…]', 'drain'),
  command(ofHost('cordon'), '[NAME…]', 'cordon'),
  command(ofHost('uncordon', 'undrain'), '[NAME…]', 'uncordon'),
];
