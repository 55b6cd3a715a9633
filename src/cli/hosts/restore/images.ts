/**
 * Loads the backup's images onto the new hosts. This needs no cluster, so it can start while the store is being
 * restored.
 */

import { messageOf } from '../../../base/core/errors.ts';
import { isExact } from '../../../model/image-name.ts';
import type { Cli } from '../../session/cli.ts';
import type { Visits } from '../members.ts';
import type { RestorePlan } from './core/plan.ts';
import { runStep } from './host-steps.ts';

type Image = RestorePlan['images'][number]['image'];

const nameOf = ({ names }: Image): string | undefined => names[0]?.replace(/@.*/, '');

export interface ImageLoads {
  /** Starts loading on a host once Skep and the engine are installed. */
  begin(destination: string): void;
  /** Starts the remaining hosts, waits for all loads and returns the failures. A failure does not block other loads. */
  finish(): Promise<string[]>;
  /** Skips pending loads and waits for those in progress. */
  giveUp(): Promise<void>;
}

export function imageLoads(cli: Cli, visits: Visits, { images, move }: RestorePlan): ImageLoads {
  /** Keyed by host, then image. Each promise resolves to an error message if the load failed. */
  const loads = new Map<string, Map<Image, Promise<string | undefined>>>();
  let isGivenUp = false;

  async function load(destination: string, image: Image): Promise<undefined> {
    if (isGivenUp) return;
    const { from, snapshot, id } = image;
    // A digest-pinned name gives the image a Skep tag, which the wipe uses to find it.
    const exact = move.drillOf === undefined ? [] : [`${nameOf(image)}@${id}`];
    const names = [...new Set([...image.names, ...exact])];
    const { remote } = await visits.visit(destination);
    await runStep(cli, remote, { step: 'image', from, snapshot, id, names });
  }

  /** Each host loads its images sequentially. */
  function begin(destination: string): void {
    if (loads.has(destination)) return;
    const own = new Map<Image, Promise<string | undefined>>();
    let last: Promise<string | undefined> = Promise.resolve(undefined);
    for (const { image, hosts } of images) {
      if (!hosts.some((host) => host.destination === destination)) continue;
      last = last.then(() => load(destination, image)).catch(messageOf);
      own.set(image, last);
    }
    loads.set(destination, own);
  }

  return {
    begin,
    async finish() {
      for (const { hosts } of images) for (const { destination } of hosts) begin(destination);
      const failures: string[] = [];
      for (const { image } of images) {
        cli.note(`Loading image ${nameOf(image)}…`);
        const errors = await Promise.all([...loads.values()].flatMap((own) => own.get(image) ?? []));
        cli.signal.throwIfAborted();
        const failed = errors.filter((error) => error !== undefined);
        // Hosts copy an image from each other only by digest.
        if (image.names.every(isExact) ? failed.length === errors.length : failed.length > 0)
          failures.push(
            `Could not load image ${nameOf(image)}: ${failed[0]}. Run this command again, or rebuild the image: skep up`,
          );
      }
      return failures;
    },
    async giveUp() {
      isGivenUp = true;
      await Promise.all([...loads.values()].flatMap((own) => [...own.values()]));
    },
  };
}
