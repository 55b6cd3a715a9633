/** Dialogs for editing, rolling back or taking down an application. */

import type { ApplicationPlan, ApplicationRow } from '../../../api/applications/application-shapes.ts';
import type { RouteInput } from '../../../api/endpoints.ts';
import { errorBodyOf } from '../../../base/core/errors.ts';
import { plural } from '../../../base/core/text.ts';
import {
  fileOf,
  findingText,
  overtakenTexts,
  readFile,
  refusalsOf,
} from '../../../compose/export/edited-file.ts';
import type { RevisionFacts } from '../../../model/application-record.ts';
import { planEntries, planQuestion } from '../../../wording/applications/application-text.ts';
import { problemText } from '../actions/subject.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import { lostLoginLines } from '../dialogs/action-spec.ts';
import { type Asking, askFirst, askNow, refusalPage } from '../dialogs/ask-first.ts';
import { startEditing } from '../dialogs/editing.ts';
import { type Line, say } from '../dialogs/plan-lines.ts';
import { commandQuestion } from '../dialogs/question.ts';
import { restartDialog } from '../dialogs/restart-dialog.ts';
import { call, type Page } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { resourceOf } from '../resource.ts';
import type { Role } from '../screen/theme.ts';

const warn = (text: string): Line => ({ text, role: 'warn' });
const roles: Readonly<Record<string, Role>> = { '+': 'ok', '-': 'bad' };

const losesData = ({ deletes, startsWithout }: ApplicationPlan['services'][number]): boolean =>
  deletes.length > 0 || startsWithout !== undefined;

function planLines(plan: ApplicationPlan): Line[] {
  if (!plan.hasChanges) return [warn(`${plan.name} is already up to date`)];
  return [
    ...plan.services.flatMap(({ name, deletes }): Line[] =>
      deletes.length === 0
        ? []
        : [{ text: `${name} will start without its data in ${deletes.join(', ')}`, role: 'bad' }],
    ),
    ...planEntries(plan).entries.flatMap(([sign, title, ...details]): Line[] => [
      { text: `${sign} ${title}`, role: roles[sign] ?? 'strong' },
      ...say(...details.map((text) => `    ${text}`)),
    ]),
    ...plan.warnings.map(warn),
  ];
}

interface Change {
  readonly name: string;
  readonly title: string;
  readonly request: NonNullable<RouteInput<'planApplication'>['body']>;
  readonly command: string;
  /** Extra notes shown with the plan. */
  notes(plan: ApplicationPlan): readonly Line[];
  /** Returns to the edited text. */
  readonly back?: (said?: string) => Page;
}

/** The server refuses the plan if the application has changed since it was made. */
function planning(
  { name, title, request, command, notes, back }: Change,
  pages: PageFactories,
): Asking<'planApplication'> {
  const params = { name };
  return {
    title,
    route: 'planApplication',
    input: { params, body: request },
    ...(back && { back, failed: (error) => ({ page: back(problemText(error)) }) }),
    answered: (plan) => ({
      page: actionDialog({
        title: planQuestion(plan).slice(0, -1),
        verb: 'Apply',
        danger: plan.services.some((one) => one.action === 'remove' || losesData(one)),
        fields: [],
        typed: () => (plan.services.some(losesData) ? name : undefined),
        ready: () => (plan.hasChanges ? '' : 'no changes'),
        parts: () => ({
          changes: [...notes(plan), ...planLines(plan)],
          keeps: say(planEntries(plan).unchanged),
          undo: say(
            'a failed service rolls back, unless data may have changed',
            `later: skep rollback --app ${name} ${plan.revision ?? ''}`,
          ),
        }),
        act: () => [
          call('apply', 'applyApplication', { params, body: { ...request, basis: plan.basis } }, true),
        ],
        command: () => command,
        done: () => `deploying ${name}`,
        after: () => [{ do: 'open', page: pages.application(name) }],
        ...(back && { back }),
      }),
    }),
  };
}

export function editApplicationDialog(name: string, pages: PageFactories): Page {
  const title = `Edit ${name}`;
  const read = (began: number) => (text: string, back: (said?: string) => Page) => {
    const { spec, findings } = readFile(name, text);
    if (spec === undefined) return refusalsOf(findings);
    const notes = ({ revision }: ApplicationPlan): Line[] => [
      ...overtakenTexts(began, revision).map(warn),
      ...findings.map(
        (one): Line => ({
          text: `line ${one.line}: ${findingText(one)}`,
          role: one.severity === 'note' ? 'dim' : 'warn',
        }),
      ),
    ];
    return askNow(
      planning({ name, title, request: { spec }, command: `skep up -f FILE ${name}`, notes, back }, pages),
    );
  };
  return askFirst({
    title,
    route: 'getApplicationSpec',
    input: { params: { name }, query: {} },
    answered({ revision, spec }) {
      try {
        return startEditing({
          title,
          command: `skep export ${name}`,
          original: fileOf(spec),
          read: read(revision),
        });
      } catch (error) {
        return { page: refusalPage(title, problemText(errorBodyOf(error))) };
      }
    },
  });
}

export function revisionDialog(name: string, { number, text }: RevisionFacts, pages: PageFactories): Page {
  const notes = (): Line[] => [
    ...say(`${name} rolls back to revision ${number}. Volume data is not changed`),
    ...(text === undefined ? [] : [warn(`It failed previously: ${text}`)]),
  ];
  const title = `Roll back to revision ${number} of ${name}`;
  return askFirst(
    planning(
      { name, title, request: { to: number }, command: `skep rollback --app ${name} ${number}`, notes },
      pages,
    ),
  );
}

export const downDialog = ({ name, versions, wanted, addresses, revision }: ApplicationRow): Page =>
  actionDialog({
    title: `Take ${name} down`,
    verb: 'Take down',
    danger: true,
    fields: [],
    typed: () => name,
    needsRoutes: true,
    parts: (_, seen) => ({
      changes: [
        ...say(
          addresses.length === 0 ? '' : `no longer reachable at ${addresses.join(', ')}`,
          `removes its services (${plural(wanted, 'instance')}): ${versions.map(({ service }) => service).join(', ')}`,
        ),
        ...lostLoginLines(
          seen,
          versions.map(({ service }) => `${name}_${service}`),
        ),
      ],
      keeps: say('its volumes, secrets and history'),
      undo: say(`skep rollback --app ${name} ${revision}`),
    }),
    act: () => [call('down', 'removeApplication', { params: { name }, query: {} }, true)],
    command: () => `skep down ${name}`,
    done: () => `taking ${name} down`,
  });

const wholeChanges = {
  stop: { verb: 'Stop', does: 'Stops all services in the application', undo: 'start' },
  start: { verb: 'Start', does: "Starts the application's stopped services", undo: 'stop' },
} as const;

/** Runs the CLI command, which handles the services' dependency order. */
export function wholeDialog(word: keyof typeof wholeChanges, { name, versions }: ApplicationRow): Page {
  const { verb, does, undo } = wholeChanges[word];
  return commandQuestion([word, `app:${name}`], {
    title: `${verb} application ${name}`,
    verb,
    ...(word === 'stop' && { danger: true }),
    parts: {
      changes: say(does, `Services: ${versions.map(({ service }) => service).join(', ')}`),
      keeps: say('its configuration, routes and volumes'),
      undo: say(`skep ${undo} ${name}`),
    },
  });
}

/** Stopped and completed services are not restarted. */
export function restartAllDialog(name: string): Page {
  const title = `Restart ${name}`;
  return askFirst({
    title,
    route: 'getApplication',
    input: { params: { name } },
    answered({ services }) {
      const running = services.filter(({ wanted, completed }) => wanted > completed);
      const targets = running.map(({ guid, wanted }) =>
        resourceOf({ kind: 'lrp', guid }, { desired: wanted }),
      );
      return {
        page:
          targets.length === 0
            ? refusalPage(title, `${name} has no running services.`)
            : restartDialog(targets, `application ${name}`),
      };
    },
  });
}
