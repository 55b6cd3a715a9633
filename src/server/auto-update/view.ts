/** The list of watched images and their problems. */

import type { WatchedImage } from '../../api/images/image-list-routes.ts';
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice, lookAt } from '../../base/core/advice.ts';
import type { Definition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hoursText } from '../../wording/images/watch-text.ts';
import { currentState, type Handler } from '../context.ts';
import { triedIn, whyNoUpdate } from '../images/watch-findings.ts';
import { dataReturnAdvice } from '../mounts/undo-plan.ts';
import { type Watched, watchedIn } from './records.ts';
import { whyNotNow } from './update.ts';

const hourMs = 3_600_000;
/** How long a previously reachable registry may be down before it is reported. */
export const patienceMs = 12 * hourMs;
/** How long a rollback stays a warning before it becomes a notice. */
export const rollbackNewsMs = 24 * hourMs;
/** After this long, an automatic update has missed its window. */
export const overdueMs = 48 * hourMs;

const newName = ({ lrp, watch }: Watched): string =>
  watch.newer?.image === lrp.image ? `a new version of ${lrp.image}` : `${watch.newer?.image}`;

/** Explains why the newer image is not running yet. `isPlanned` is true if Skep will update automatically. */
function outlookOf(state: ClusterState, { lrp, setting, watch }: Watched) {
  if (setting.autoUpdate === undefined) return { text: '', isPlanned: false };
  const never = whyNoUpdate(state, lrp, watch);
  if (never !== undefined)
    return { text: `The service will not be updated automatically because ${never}`, isPlanned: false };
  const waits = whyNotNow(state, lrp);
  return {
    text: `The service will be updated during ${hoursText(setting)}${setting.rehearse ? ' after a rehearsal' : ''}${waits ? `, but ${waits}` : ''}`,
    isPlanned: true,
  };
}

export function watchProblems(state: ClusterState, now: Millis): FoundProblem[] {
  return watchedIn(state).flatMap((one) => [...failureProblem(one, now), ...newerProblem(state, one, now)]);
}

function failureProblem({ lrp: { guid, image }, watch }: Watched, now: Millis): FoundProblem[] {
  const { failure, running } = watch;
  if (failure === undefined || (running !== undefined && now - failure.since < patienceMs)) return [];
  return [
    problem('image.unchecked', {
      subject: guid,
      concerns: { lrp: guid },
      since: failure.since,
      short: `image check for ${guid} is failing`,
      text: `${guid}: cannot check for updates to ${image}: ${failure.text}`,
      ...advice(
        { text: 'check the registry credentials', command: ['registry', 'ls'], onlyReads: true },
        {
          text: 'stop watching',
          command: ['update', guid, '--no-watch-image'],
          loses: 'image update notifications',
        },
      ),
    }),
  ];
}

function newerProblem(state: ClusterState, watched: Watched, now: Millis): FoundProblem[] {
  const { lrp, watch } = watched;
  const { guid } = lrp;
  if (watch.newer === undefined) return [];
  const about = { subject: guid, concerns: { lrp: guid } };
  const tried = triedIn(state, lrp, watch);
  if (tried?.failed !== undefined && now - tried.failed.at < rollbackNewsMs) {
    const data = dataText(state, lrp, tried);
    // The reason comes last, because alert channels may truncate long text.
    const text = `${guid}: ${newName(watched)} failed. Skep rolled back and will not retry this image${data.text}. Reason: ${tried.failed.text}`;
    const short = `image update for ${guid} failed`;
    return [problem('image.rollback', { ...about, ...data, since: tried.failed.at, short, text })];
  }
  const outlook = outlookOf(state, watched);
  if (outlook.isPlanned && now - watch.newer.since < overdueMs) return [];
  return [
    problem('image.newer', {
      ...about,
      since: watch.newer.since,
      short: `${guid} can be updated to ${newName(watched)}`,
      text: [`${guid} is running ${lrp.image}, and ${newName(watched)} is available`, outlook.text]
        .filter(Boolean)
        .join('. '),
      ...advice({ text: 'to update it', command: ['update', guid, '--image', watch.newer.image] }),
    }),
  ];
}

function dataText(state: ClusterState, lrp: DesiredLrp, { mounts = [], number, failed }: Definition) {
  const written = mounts.filter(({ readOnly }) => readOnly !== true).map(({ path }) => path);
  const history = lookAt('history', lrp.guid);
  if (failed?.neverRan === true)
    return { text: '. The new image never ran, so no data was changed', ...history };
  if (written.length === 0)
    return { text: '. Any data that the new image wrote to other locations was not rolled back', ...history };
  return {
    text: `. The data was not rolled back: the new image may have changed files in ${written.join(' and ')}`,
    ...(dataReturnAdvice(state, lrp, number) ?? history),
  };
}

export const listWatchedImages: Handler<'listWatchedImages'> = async (context, _input, { signal }) => {
  const state = await currentState(context, signal);
  const known = new Map(watchedIn(state).map((one) => [one.lrp.guid, one]));
  const rows = [...state.watchedLrps].sort().flatMap((guid): WatchedImage[] => {
    const { image = '', watchImage } = state.desired.get(guid)?.value ?? {};
    if (watchImage === undefined) return [];
    const watched = known.get(guid);
    if (watched === undefined) return [{ guid, image, watchImage }];
    const { askedAt, failure, newer, highestTag } = watched.watch;
    const news = newer && {
      image: newer.image,
      digest: newer.digest,
      outlook: outlookOf(state, watched).text,
    };
    return [{ guid, image, watchImage, askedAt, failure: failure?.text, newer: news, highestTag }];
  });
  return { rows };
};
