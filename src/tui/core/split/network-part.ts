/** The selected row's current network traffic, summed over its instances. */

import { subjectName, type Target } from '../actions/subject.ts';
import { formatRate } from '../chart.ts';
import { type Facts, samplesOf } from '../facts.ts';
import type { StatsTarget, Want } from '../page.ts';
import type { Part } from './part.ts';

/** Limits the number of instances, since each needs its own stream from its cell. */
const instancesMax = 8;

/** Undefined when there are too many instances. Also for a cell, because its own page has these metrics. */
export function networkPart(target: Target): Part | undefined {
  const targets = targetsOf(target);
  if (targets.length === 0 || targets.length > instancesMax) return undefined;
  const wants = targets.map((each, at): Want => ({ kind: 'stats', id: `network ${at}`, target: each }));
  return {
    wants,
    draw(canvas, facts, { theme }) {
      const { received, sent } = trafficOf(facts, wants);
      canvas.text(3, 0, 'NETWORK', theme.attr('header'));
      canvas.text(3, 1, `in ${received}   out ${sent}`, theme.attr('text'));
      return 2;
    },
  };
}

function targetsOf({ subject, values }: Target): readonly StatsTarget[] {
  switch (subject.kind) {
    case 'cell':
      return [];
    case 'task':
      return [{ task: subject.guid }];
    case 'instance':
      return [{ instance: subjectName(subject) }];
    case 'lrp': {
      const length = Math.min(Number(values['desired'] ?? 0), instancesMax + 1);
      return Array.from({ length }, (_, index) => ({ instance: `${subject.guid}/${index}` }));
    }
  }
}

/** Shows dashes until every instance has a sample, because a partial sum would understate the traffic. */
function trafficOf(facts: Facts, wants: readonly Want[]) {
  const containers = wants.flatMap(({ id }) =>
    facts.problems[id] ? [] : (samplesOf(facts, id).at(-1)?.containers[0] ?? []),
  );
  if (containers.length < wants.length) return { received: '-', sent: '-' };
  return {
    received: formatRate(containers.reduce((sum, { rxBytesPerS }) => sum + rxBytesPerS, 0)),
    sent: formatRate(containers.reduce((sum, { txBytesPerS }) => sum + txBytesPerS, 0)),
  };
}
