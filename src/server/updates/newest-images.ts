/**
 * `skep up` pins the image of a service with `pull_policy: always`, and a restart moves that pin to the newest image.
 * The definition keeps its number, as it does when the name is not pinned. So the restart keeps the data in `VOLUME`s,
 * and an instance that crashes later does not return to the older image.
 */
import { messageOf } from '../../base/core/errors.ts';
import type { Defined } from '../../model/definition.ts';
import { type DesiredLrp, redefineLrp } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import type { Put } from '../../store/bbs.ts';
import { definitionKey, desiredKey } from '../../store/core/keys.ts';
import type { ApiContext } from '../context.ts';
import { pinImage } from '../images/images.ts';
import { asPinnedByUp } from '../images/sidecars.ts';
import { checkPostgresVersion } from '../mounts/postgres-version.ts';
import { put } from '../write.ts';

type Container = Pick<Defined, 'image' | 'imageDigest' | 'pull'>;
type Pins = Pick<Defined, 'imageDigest' | 'sidecars'>;

interface NewestImages {
  /** Returns the writes that update this LRP's pins, or none if its definition has changed in the meantime. */
  putsFor(desired: DesiredLrp, now: Millis): Put[];
  readonly notes: readonly string[];
}

export async function newestImages(
  context: ApiContext,
  lrps: readonly DesiredLrp[],
  signal: AbortSignal,
): Promise<NewestImages> {
  const { state } = context.replica;
  const notes: string[] = [];
  const found = new Map<string, { readonly asked: DesiredLrp; readonly pins: Pins }>();

  async function renew<T extends Container>(lrp: DesiredLrp, container: T): Promise<T> {
    const { guid, domain } = lrp;
    const { image, imageDigest: old, pull } = container;
    if (pull !== 'always' || old === undefined) return container;
    const imageDigest = await pinImage(
      context,
      state,
      container,
      { ...asPinnedByUp(container), domain },
      signal,
    );
    if (imageDigest !== undefined && imageDigest !== old) {
      const refusal = Object.is(container, lrp) && (await whyIncompatible(context, lrp, imageDigest, signal));
      if (refusal) {
        notes.push(`${guid} keeps its current version of ${image}. ${refusal}`);
        return container;
      }
      notes.push(`${guid} has a newer version of ${image}. Instances started from now on will use it.`);
      return { ...container, imageDigest };
    }
    const answer = context.images.lastAnswer(image);
    if (answer !== undefined && 'reason' in answer)
      notes.push(`${guid} keeps its current version of ${image}: ${answer.reason}`);
    return container;
  }

  async function find(asked: DesiredLrp): Promise<void> {
    const [main, sidecars] = await Promise.all([
      renew(asked, asked),
      asked.sidecars && Promise.all(asked.sidecars.map((one) => renew(asked, one))),
    ]);
    if (main !== asked || sidecars?.some((one, place) => one !== asked.sidecars?.[place]))
      found.set(asked.guid, { asked, pins: { imageDigest: main.imageDigest, sidecars } });
  }

  await Promise.all(lrps.map(find));
  return {
    notes,
    putsFor(desired, now) {
      const { guid, epoch, generation } = desired;
      const { asked, pins } = found.get(guid) ?? {};
      if (asked?.epoch !== epoch || asked.generation !== generation) return [];
      const definition = state.definitions.get(guid)?.get(generation)?.value;
      return [
        put(desiredKey(guid), redefineLrp(desired, { ...desired, ...pins }, generation, now)),
        ...(definition?.epoch === epoch
          ? [put(definitionKey(guid, generation), { ...definition, ...pins })]
          : []),
      ];
    },
  };
}

/** A tag such as `postgres:latest` eventually moves to a major version that cannot read the data. */
const whyIncompatible = (context: ApiContext, before: DesiredLrp, imageDigest: string, signal: AbortSignal) =>
  checkPostgresVersion(
    context,
    { before, next: { ...before, imageDigest }, command: 'skep up' },
    signal,
  ).then(() => undefined, messageOf);
