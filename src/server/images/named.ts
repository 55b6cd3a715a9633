/** Finds which images are referenced anywhere in the store, including by records outside the replica. */
import { inSlices } from '../../base/slices.ts';
import { fullImageName, imagesToRun } from '../../model/image-name.ts';
import { neededImages } from '../../store/core/needed-images.ts';
import { keepsStrays as isRestoredLately } from '../../store/core/restore-plan.ts';
import type { ApiContext } from '../context.ts';
import { readRevision } from '../records/applications.ts';
import { readPushed } from './pushed.ts';

type Reading = Pick<ApiContext, 'replica' | 'bbs' | 'clock'>;

/**
 * `older` lists images needed only for a rollback. Returns undefined while this server's list of LRPs may be
 * incomplete.
 */
export async function namedImages(context: Reading, asked: readonly string[], signal: AbortSignal) {
  const { replica, clock } = context;
  await replica.untilCurrent();
  if (replica.staleReason !== '' || isRestoredLately(replica.state, clock.now())) return undefined;
  const among = (images: readonly string[]) => {
    const names = new Set(images.map(fullImageName));
    return asked.filter((image) => names.has(fullImageName(image)));
  };
  const scheduled = among((await scheduledPushes(context, signal)).map(({ image }) => image));
  const ofRevisions = among(await imagesOfRevisions(context, signal));
  const known = await inSlices(neededImages(replica.state, asked), clock, signal);
  const needed = new Set([...known.needed, ...scheduled]);
  const older = [...new Set([...known.older, ...ofRevisions])].filter((image) => !needed.has(image));
  return { needed: [...needed], older };
}

/** Resolves each schedule's tag to its latest push, as a run would. The copy on a cell may not carry that tag. */
export async function scheduledPushes({ replica, bbs }: Reading, signal: AbortSignal) {
  const jobs = [...replica.state.schedules.values()].flatMap(({ value: { name, job } }) =>
    job.kind === 'image' ? { name, domain: job.task.domain, image: job.task.image } : [],
  );
  const found: { schedule: string; image: string }[] = [];
  for (const [domain, some] of Map.groupBy(jobs, (job) => job.domain)) {
    const tags = some.map(({ image }) => image);
    const [own, common] = await Promise.all([
      readPushed(bbs, tags, signal, domain),
      readPushed(bbs, tags, signal),
    ]);
    for (const [at, { name }] of some.entries()) {
      const pushed = own[at] ?? common[at];
      if (pushed !== undefined) found.push({ schedule: name, image: `${pushed.image}@${pushed.id}` });
    }
  }
  return found;
}

/** Revisions cover removed services and stopped applications, which have no LRPs but can be restored by a rollback. */
async function imagesOfRevisions(context: Reading, signal: AbortSignal): Promise<string[]> {
  const images: string[] = [];
  for (const { value } of context.replica.state.applications.values()) {
    const reading = value.history.map(({ number }) => readRevision(context, value, number, signal));
    for (const { services, digests } of await Promise.all(reading))
      images.push(...services.flatMap(({ lrp }) => imagesToRun({ ...lrp, imageDigest: digests[lrp.guid] })));
  }
  return images;
}
