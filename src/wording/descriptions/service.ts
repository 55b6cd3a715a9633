/** Describes a service: its instances, its settings and its sidecars. */

import type { LrpView } from '../../api/endpoints.ts';
import { formatMb, grouped } from '../../base/core/text.ts';
import { reservedMb } from '../../model/resources.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { startText } from '../../model/sidecar-definition.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import { watchText } from '../images/watch-text.ts';
import { serviceDifferences } from '../networking/service-diff.ts';
import { rolloutText } from '../updates/rollout-text.ts';
import { asleepWords, autoscaleText, isAsleep } from '../workloads/autoscale-text.ts';
import { sidecarsText } from '../workloads/sidecar-text.ts';
import { settingFacts, settingLists } from './container.ts';
import { type Description, type Fact, fact, section, type TimeFormat } from './description.ts';

export function describeService(view: LrpView, time: TimeFormat): Description {
  const { desired, counts, rollout } = view;
  const { guid, instances, removedAt, memoryMb, sidecars = [] } = desired;
  const main = withoutSidecars(desired);
  const totalMb = memoryMb && reservedMb(desired) * instances;
  return [
    ...section(undefined, [
      removedAt === undefined ? undefined : fact('being removed', `since ${time.ago(removedAt)}`, 'warn'),
      readyFact(view),
      fact('including', countsText(counts)),
      fact('state', isAsleep(desired) ? asleepWords : undefined),
      fact('change', rollout && time.localize(rolloutText(guid, rollout))),
      fact('autoscale', desired.autoscale && autoscaleText(desired.autoscale)),
      fact('last scaled', desired.autoscaled?.text),
      fact('watch image', desired.watchImage && watchText(desired.watchImage)),
      ...settingFacts(main, ['start timeout', 'time to stop']),
      ...serviceDifferences(undefined, desired.service).map(({ field, after }) => fact(field, after)),
      fact('sidecars', sidecarsText(desired)),
      fact('total', `${totalMb === 0 ? 'no limit' : formatMb(totalMb)} of memory`),
      fact('application', desired.domain),
      fact('generation', String(desired.generation)),
      fact('created', time.ago(desired.createdAt)),
      fact('changed', time.ago(desired.updatedAt)),
    ]),
    ...settingLists(main),
    ...sidecars.flatMap(describeSidecar),
  ];
}

const describeSidecar = (sidecar: Sidecar): Description => [
  ...section(`Sidecar ${sidecar.name}`, [fact('starts', startText(sidecar)), ...settingFacts(sidecar)]),
  ...settingLists(sidecar, ` of ${sidecar.name}`),
];

function readyFact({ desired: { instances, everyCell }, counts }: LrpView): Fact {
  const wanted = instances - (counts.completed ?? 0);
  const isWhole = counts.ready >= wanted && counts.crashed + counts.unclaimed === 0;
  const ready = `${grouped(counts.ready)} of ${grouped(wanted)} ready${everyCell ? ', one per eligible host' : ''}`;
  return {
    label: 'instances',
    text: wanted <= 0 && instances > 0 ? 'all completed' : ready,
    tone: isWhole ? 'ok' : 'bad',
  };
}

type Count = Exclude<keyof LrpView['counts'], 'ready'>;

const countWords: Readonly<Record<Count, string>> = {
  running: 'running',
  claimed: 'starting',
  unclaimed: 'unscheduled',
  crashed: 'crashed',
  crashing: 'running but crash-looping',
  completed: 'completed',
  suspect: 'suspect',
  evacuating: 'leaving a drained host',
  stopping: 'stopping',
};

const countsText = (counts: LrpView['counts']): string =>
  Object.entries(countWords)
    .flatMap(([key, word]) => {
      const count = counts[key as Count];
      return count ? `${grouped(count)} ${word}` : [];
    })
    .join(', ');
