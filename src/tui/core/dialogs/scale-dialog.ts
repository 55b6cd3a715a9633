/** Dialogs for scaling LRPs (`5`, `+2`, `-1`, `x2`) and stopping them. */
import { maxInstances } from '../../../model/instance-name.ts';
import type { Target } from '../actions/subject.ts';
import { type CallEffect, call, type Page } from '../page.ts';
import { actionDialog } from './action-dialog.ts';
import { type ActionSpec, lostLoginLines, type Seen, type Values } from './action-spec.ts';
import { countOf, guidOf, namesOf, targetLines, titleOf, typedFor } from './box.ts';
import { type Line, planLines, say, survivesLines } from './plan-lines.ts';

/** Maximum number of LRPs to list individually. */
const linesMax = 12;

/** Returns the latest known instance count, falling back to the count in the selected row. */
export const instancesOf = (target: Target, { counts }: Seen): number | undefined =>
  counts[guidOf(target.subject)] ?? countOf(target, 'desired');

/** A precondition that makes the server reject the call if the instance count has changed. */
export const onlyIf = (
  shown: number | undefined,
): { readonly query?: { readonly ifInstances: number } | undefined } =>
  shown === undefined ? {} : { query: { ifInstances: shown } };

const planOf = (target: Target, instances: number): CallEffect =>
  call('plan', 'plan', { body: { kind: 'scale', guid: guidOf(target.subject), instances } });

export function stopDialog(targets: readonly Target[]): Page {
  const title = titleOf(targets, 'services');
  const [single] = targets;
  const totalOf = (seen: Seen): number =>
    targets.reduce((sum, target) => sum + (instancesOf(target, seen) ?? 0), 0);
  return actionDialog({
    title: `Stop ${title}`,
    verb: 'Stop',
    danger: true,
    fields: [],
    counted: namesOf(targets),
    needsRoutes: true,
    typed: (seen) => (totalOf(seen) > 1 ? typedFor(targets) : undefined),
    parts: (_, seen) => ({
      changes: [
        ...targetLines(targets),
        ...say(
          totalOf(seen) === 0
            ? 'already scaled to 0'
            : totalOf(seen) === 1
              ? 'one instance stops'
              : `all ${totalOf(seen)} instances stop`,
        ),
        ...lostLoginLines(seen, namesOf(targets)),
        ...(seen.plan === undefined ? [] : planLines(seen.plan)),
      ],
      keeps: say('the configuration and its routes'),
      survives: survivesLines(seen.status),
      undo: targets.length > linesMax ? [] : say(...targets.map((target) => backTo(target, seen))),
    }),
    ...(targets.length === 1 && single !== undefined ? { plan: () => planOf(single, 0) } : {}),
    act: (_, seen) =>
      targets.map((target) => {
        const params = { guid: guidOf(target.subject) };
        const shown = onlyIf(instancesOf(target, seen));
        return call('stop', 'updateLrp', { params, ...shown, body: { instances: 0 } }, true);
      }),
    command: () =>
      namesOf(targets)
        .map((name) => `skep stop ${name}`)
        .join(' && '),
    done: () => `${title} is stopping`,
  });
}

const backTo = (target: Target, seen: Seen): string =>
  `skep scale ${guidOf(target.subject)} ${instancesOf(target, seen) || 'N'}`;

export function scaleDialog(targets: readonly Target[], amount?: string): Page {
  return actionDialog(scaleSpec(targets, amount));
}

function scaleSpec(targets: readonly Target[], amount?: string): ActionSpec {
  const [single] = targets;
  const names = namesOf(targets);
  const first = single === undefined ? undefined : countOf(single, 'desired');
  const wanted = (values: Values, target: Target, seen: Seen): number | undefined =>
    amountOf(values['amount'] ?? '', instancesOf(target, seen));
  return {
    title: `Scale ${titleOf(targets, 'services')}`,
    verb: 'Scale',
    danger: false,
    counted: names,
    needsRoutes: true,
    fields: [
      {
        id: 'amount',
        label: 'instances',
        initial: amount ?? (targets.length === 1 && first !== undefined ? String(first) : ''),
        problem: (text, seen) =>
          amountProblem(
            text,
            targets.map((target) => instancesOf(target, seen)),
          ),
      },
    ],
    parts: (values, seen) => {
      const change = targets.map((target) => ({
        before: instancesOf(target, seen),
        after: wanted(values, target, seen),
      }));
      const stopping = names.filter((_, at) => change[at]?.after === 0);
      const isMore = change.some(({ before = 0, after = 0 }) => after > before);
      return {
        changes: [
          ...(names.length > linesMax
            ? targetLines(targets)
            : change.map(({ before, after }, at) => changeLine(names[at] ?? '', before, after))),
          ...lostLoginLines(seen, stopping),
          ...(seen.plan === undefined ? [] : planLines(seen.plan)),
        ],
        keeps: targets.length === 1 ? say(keptText(change[0])) : [],
        survives: survivesLines(seen.status, isMore),
        undo: targets.length > linesMax ? [] : say(...targets.map((target) => backTo(target, seen))),
      };
    },
    // No plan for multiple LRPs: they compete for capacity, but the server would plan each in isolation.
    plan: (values, seen) => {
      const instances = single === undefined ? undefined : wanted(values, single, seen);
      if (targets.length > 1 || single === undefined || instances === undefined) return undefined;
      return instances === instancesOf(single, seen) ? undefined : planOf(single, instances);
    },
    act: (values, seen) =>
      targets.flatMap((target) => {
        const instances = wanted(values, target, seen);
        if (instances === undefined) return [];
        const params = { guid: guidOf(target.subject) };
        const shown = onlyIf(instancesOf(target, seen));
        return [call('scale', 'updateLrp', { params, ...shown, body: { instances } }, true)];
      }),
    command: (values, seen) =>
      targets
        .map((target, at) => `skep scale ${names[at] ?? ''} ${wanted(values, target, seen) ?? 'N'}`)
        .join(' && '),
    done: (values) => `${titleOf(targets, 'services')}: scaling to ${values['amount'] ?? ''} instances`,
  };
}

interface Change {
  readonly before: number | undefined;
  readonly after: number | undefined;
}

function changeLine(name: string, before: number | undefined, after: number | undefined): Line {
  const text =
    before === undefined ? `${name} to ${after ?? '?'}` : `${name} from ${before} to ${after ?? '?'}`;
  return { text, role: before === after ? 'dim' : 'text' };
}

function keptText({ before, after }: Change = { before: undefined, after: undefined }): string {
  if (before === undefined || after === undefined || before === 0 || after === 0) return '';
  if (after >= before) return before === 1 ? 'the existing instance' : `the ${before} existing instances`;
  return after === 1 ? 'instance 0' : `instances 0 to ${after - 1}`;
}

/** Applies the typed amount to the current count, `now`. Returns undefined if the text is invalid. */
export function amountOf(text: string, now: number | undefined): number | undefined {
  const [, sign = '', digits = ''] = /^([+x-]?)(\d{1,9})$/.exec(text.trim()) ?? [];
  if (digits === '') return undefined;
  const amount = Number(digits);
  if (sign === '') return amount;
  if (now === undefined) return undefined;
  return sign === 'x' ? now * amount : Math.max(0, sign === '+' ? now + amount : now - amount);
}

function amountProblem(text: string, now: readonly (number | undefined)[]): string | undefined {
  if (!/^[+x-]?\d{1,9}$/.test(text.trim())) return 'enter a number, or +2, -1, x2';
  const results = now.map((each) => amountOf(text, each));
  if (results.includes(undefined)) return 'the current count is not known yet, so enter an absolute number';
  if (results.some((each) => each !== undefined && each > maxInstances)) return `at most ${maxInstances}`;
  return undefined;
}
