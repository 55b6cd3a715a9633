/** Which images anything in the store names, also in the records that no server has in its copy. */
import { inSlices } from '../../base/slices.ts';
import { fullImageName, imagesToRun } from '../../model/image-name.ts';
import { neededImages } from '../../store/core/needed-images.ts';
import { keepsStrays as isRestoredLately } from '../../store/core/restore-plan.ts';
import type { ApiContext } from '../context.ts';
import { readRevision } from '../records/applications.ts';
import { readPushed } from './pushed.ts';

type Reading = Pick<ApiContext, 'replica' | 'bbs' | 'clock'>;

/** `older`: only a rollback needs these. Undefined while this server may not know all LRPs. */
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

/** A schedule names a tag, and each run takes what was last pushed under it. A copy on a cell may lack that tag. */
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

/** A rollback brings back a removed service, and an application that is down. Their LRPs are gone. */
async function imagesOfRevisions(context: Reading, signal: AbortSignal): Promise<string[]> {
  const images: string[] = [];
  for (const { value } of context.replica.state.applications.values()) {
    const reading = value.history.map(({ number }) => readRevision(context, value, number, signal));
    for (const { services, digests } of await Promise.all(reading))
      images.push(...services.flatMap(({ lrp }) => imagesToRun({ ...lrp, imageDigest: digests[lrp.guid] })));
  }
  return images;
}
