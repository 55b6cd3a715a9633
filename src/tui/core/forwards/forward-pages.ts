/** Starts and lists port forwards. They stop when the UI exits. */

import type { InstanceView } from '../../../api/endpoints.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { someOf } from '../../../base/core/text.ts';
import { knownPorts, offeredPair, parsePortPair, portPairForms } from '../../../client/core/port-pair.ts';
import { lrpNameOf } from '../../../model/application-names.ts';
import { subjectName, type Target } from '../actions/subject.ts';
import type { Command } from '../command.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import type { Field } from '../dialogs/action-spec.ts';
import { say } from '../dialogs/plan-lines.ts';
import { copies } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { type Effect, type ForwardRequest, type Page, poll, type Row } from '../page.ts';
import { localColumn } from '../table.ts';

/** An entry in the `forwards` feed. */
export interface ShownForward extends ForwardRequest {
  readonly instance: string;
  readonly connections: number;
  readonly startedAt: number;
  /** The connection error, or '' if there is none. */
  readonly trouble: string;
}

const columns = [
  localColumn('local', 'LOCAL', 1, [15, 15]),
  localColumn('target', 'TO', 1, [8, 40]),
  localColumn('instance', 'INSTANCE', 3, [8, 40]),
  localColumn('connections', 'CONNECTIONS', 2, [11, 11], 'count'),
  localColumn('started', 'AGE', 3, [5, 5], 'age'),
  localColumn('trouble', 'PROBLEM', 2, [7, 80]),
];

const nameOf = ({ target, task }: Pick<ForwardRequest, 'target' | 'task'>): string =>
  task ? `task:${target}` : target;

function rowOf(forward: ShownForward): Row {
  const { local, remote, instance, connections, startedAt: started, trouble } = forward;
  const address = `127.0.0.1:${local}`;
  return {
    key: address,
    severity: trouble === '' ? undefined : 'warn',
    values: {
      local: address,
      target: `${forward.target}:${remote}`,
      instance,
      connections,
      started,
      trouble,
    },
    details: () => [
      ...(trouble === '' ? [] : [{ text: trouble, role: 'warn' as const }]),
      { text: `In a shell: skep forward ${nameOf(forward)} ${local}:${remote}`, role: 'dim' },
    ],
    keys: { endForward: () => [{ do: 'endForward', local }], copy: copies(address) },
  };
}

export const forwardsPage = (filter = ''): Page =>
  rowsPage<readonly ShownForward[]>(
    {
      kind: 'forwards',
      crumb: 'forwards',
      title: 'forwards',
      want: { kind: 'forwards', id: 'forwards' },
      hintWords: { copy: 'copy address' },
      pane: { rows: 3 },
      command: 'skep forward --help',
      content: (forwards) => ({
        columns,
        rows: forwards.map(rowOf),
        none: 'No port forwards. Press F on a service, instance or task. Forwarding stops when you quit the UI.',
      }),
    },
    filter,
  );

/** The first port of the container that the row shows, or ''. */
function portIn({ values }: Target): string {
  const match =
    /:(\d+)$/.exec(String(values['connect'] ?? '')) ?? /→(\d+)/.exec(String(values['ports'] ?? ''));
  return match === null ? '' : offeredPair(Number(match[1]));
}

/** Suggests a port from the instance records, because most rows show none. */
function offerFor({ subject }: Target): Field['offer'] {
  if (subject.kind !== 'lrp' && subject.kind !== 'instance') return undefined;
  // `:forward web/1` names an instance as if it were an LRP.
  const [guid] = subject.guid.split('/');
  return {
    want: poll('ports', 'listInstances', { query: { guid, limit: 10 } }, 10_000),
    text(answer) {
      const [first] = knownPorts((answer as { rows: readonly InstanceView[] }).rows);
      return first === undefined ? '' : offeredPair(first);
    },
  };
}

/**
 * Resolves a short name such as `db` to the only service with that name, since the UI has no project directory. Throws
 * if it is ambiguous.
 */
export function wholeTarget(
  typed: string,
  lrps: readonly { readonly guid: string; readonly domain: string }[],
): string {
  const [name = ''] = typed.split('/');
  if (lrps.some(({ guid }) => guid === name)) return typed;
  const meant = lrps.flatMap(({ guid, domain }) => (guid === lrpNameOf(domain, name) ? guid : []));
  if (meant.length > 1)
    throw new SkepError('InvalidRequest', `"${name}" is ambiguous: it matches ${someOf(meant, 3)}`);
  return `${meant[0] ?? name}${typed.slice(name.length)}`;
}

function start(to: Pick<ForwardRequest, 'target' | 'task'>, ports: string): Effect {
  const pair = parsePortPair(ports);
  if (pair === undefined) return { do: 'flash', level: 'warn', text: `"${ports}" is not ${portPairForms}` };
  return { do: 'forward', request: { ...to, ...pair } };
}

export function forwardDialog(chosen: Target): Page {
  const to = { target: subjectName(chosen.subject), task: chosen.subject.kind === 'task' };
  return actionDialog({
    title: `Forward a port to ${to.target}`,
    verb: 'Forward',
    danger: false,
    fields: [
      {
        id: 'ports',
        label: 'port',
        initial: portIn(chosen),
        offer: offerFor(chosen),
        problem: (text) => (parsePortPair(text.trim()) === undefined ? portPairForms : undefined),
      },
    ],
    parts: () => ({
      changes: say('The port is available locally on 127.0.0.1 until you quit the UI.'),
      undo: say('press f to list port forwards, then Ctrl-D to stop one'),
    }),
    act: ({ ports = '' }) => [start(to, ports)].filter((effect) => effect.do === 'forward'),
    command: ({ ports }) => `skep forward ${nameOf(to)} ${ports || 'PORT'}`,
    done: () => '',
  });
}

export const forwardCommands: readonly Command[] = [
  {
    names: ['forwards', 'pf', 'portforwards'],
    takes: '[/filter]',
    help: 'Active port forwards',
    run: ({ filter }) => [{ do: 'open', page: forwardsPage(filter) }],
  },
  {
    names: ['forward'],
    takes: '[NAME | NAME/INDEX | task:GUID] [[LOCAL:]PORT…]',
    help: 'Forward local ports to a workload until you quit the UI',
    run: ({ words: [name, ...ports] }) => {
      if (name === undefined) return [{ do: 'action', action: 'forward' }];
      const to = { target: name.replace(/^task:/, ''), task: name.startsWith('task:') };
      if (ports.length > 0) return ports.map((one) => start(to, one));
      const subject = { kind: to.task ? 'task' : 'lrp', guid: to.target } as const;
      return [{ do: 'dialog', dialog: forwardDialog({ subject, values: {} }) }];
    },
  },
];
