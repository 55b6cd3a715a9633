/** The rolling restart dialog. The server performs the restart, and the header shows its progress. */

import { grouped } from '../../../base/core/text.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import type { Target } from '../actions/subject.ts';
import { call, type Page } from '../page.ts';
import { actionDialog } from './action-dialog.ts';
import type { Values } from './action-spec.ts';
import { countOf, guidOf, namesOf, targetLines, titleOf } from './box.ts';
import { type Line, say, survivesLines } from './plan-lines.ts';

const atOnceMax = 50;
/** How many LRPs the server accepts in one request. */
const lrpsMax = 50;

export function restartDialog(targets: readonly Target[], name?: string): Page {
  const isLrp = targets[0]?.subject.kind !== 'instance';
  const title = name ?? titleOf(targets, isLrp ? 'services' : 'instances');
  const lrps = optionsOf(targets);
  const stop = `skep cancel ${lrps.length === 1 ? lrps[0]?.guid : 'NAME'}`;
  return actionDialog({
    title: `Restart ${title}`,
    verb: 'Restart',
    danger: false,
    fields: [
      {
        id: 'parallel',
        label: 'at a time',
        initial: '1',
        problem: (text) =>
          parallelOf(text) === undefined ? `enter a number from 1 to ${atOnceMax}` : undefined,
      },
    ],
    parts: (_, { status }) => ({
      changes: targetLines(targets),
      replaces: replacedLines(totalOf(targets)),
      keeps: say('the configuration and all other workloads'),
      survives: survivesLines(status),
      undo: say(`${stop} cancels the restart. Instances already replaced are kept`),
    }),
    act: (values) =>
      Array.from({ length: Math.ceil(lrps.length / lrpsMax) }, (_, part) => {
        const some = lrps.slice(part * lrpsMax, (part + 1) * lrpsMax);
        return call('restart', 'restart', { body: { lrps: some, atOnce: atOnceOf(values) } }, true);
      }),
    command: (values) => {
      const atOnce = atOnceOf(values);
      return `skep restart ${namesOf(targets).join(' ')}${atOnce === 1 ? '' : ` --max-parallel ${atOnce}`}`;
    },
    done: () => `${title}: restarting. To cancel: ${stop}`,
  });
}

interface RestartRequest {
  readonly guid: ProcessGuid;
  indexes?: number[];
}

/** All instances of one LRP go into one request. */
function optionsOf(targets: readonly Target[]): readonly RestartRequest[] {
  const options = new Map<ProcessGuid, RestartRequest>();
  for (const { subject } of targets) {
    const guid = guidOf(subject);
    const request = options.get(guid) ?? { guid };
    options.set(guid, request);
    if (subject.kind === 'instance') (request.indexes ??= []).push(subject.index);
  }
  return [...options.values()];
}

/** How many instances restart. Undefined when a command named an LRP and its instances are not counted yet. */
function totalOf(targets: readonly Target[]): number | undefined {
  const counts = targets.map((target) =>
    target.subject.kind === 'instance' ? 1 : countOf(target, 'desired'),
  );
  return counts.reduce(
    (sum, count) => (sum === undefined || count === undefined ? undefined : sum + count),
    0,
  );
}

function replacedLines(total: number | undefined): readonly Line[] {
  if (total === 0) return [{ text: 'no instances to restart', role: 'warn' }];
  const what =
    total === undefined ? 'all instances' : total === 1 ? 'one instance' : `${grouped(total)} instances`;
  return say(
    `${what}. Where possible, new instances start before old ones stop`,
    'An instance that writes to a volume stops first, causing downtime',
    'The restart continues if you close this terminal. It stops if a new instance fails',
  );
}

const atOnceOf = (values: Values): number => parallelOf(values['parallel'] ?? '') ?? 1;

function parallelOf(text: string): number | undefined {
  const count = /^\d{1,3}$/.test(text.trim()) ? Number(text) : 0;
  return count >= 1 && count <= atOnceMax ? count : undefined;
}
