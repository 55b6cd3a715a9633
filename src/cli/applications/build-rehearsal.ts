/** Rehearsals build under separate tags, because this machine may be a cell where real jobs use the file's tags. */
import { hash } from 'node:crypto';
import { SkepError } from '../../base/core/errors.ts';
import type { Build } from '../../compose/translate/builds.ts';
import { fullImageName, splitImage } from '../../model/image-name.ts';
import type { Cli } from '../session/cli.ts';
import { ask } from './build-docker.ts';

/** The image tag for rehearsals. It is reused each time, so that old images do not pile up. */
export const rehearsalTag = ({ image }: Build): string =>
  `${splitImage(image).name}:skep-rehearsal-${hash('sha256', fullImageName(image)).slice(0, 8)}`;

/** @param bases other builds in the file that this one is based on; their rehearsal images are used instead */
export async function forRehearsal(cli: Cli, build: Build, bases: readonly Build[]): Promise<Build> {
  const [base] = bases;
  if (base !== undefined && (await ask(cli, ['buildx', 'version'])) === undefined)
    throw new SkepError(
      'InvalidRequest',
      `${build.service} is based on ${base.image}, so a rehearsal requires buildx to avoid overwriting that tag`,
      {
        hint: "use Docker 23 or later, and run: apt-get install docker-buildx (or docker-buildx-plugin if you use Docker's apt repository)",
      },
    );
  const replaced = bases.flatMap((one) =>
    one.tags.map((tag) => [tag, `docker-image://${rehearsalTag(one)}`] as const),
  );
  const named = Object.entries(build.sources.contexts).map(([name, place]) => {
    const [, image] = /^docker-image:\/\/(.+)/.exec(place) ?? [];
    const own = replaced.find(([tag]) => image !== undefined && fullImageName(tag) === fullImageName(image));
    return [name, own?.[1] ?? place] as const;
  });
  const tag = rehearsalTag(build);
  const args = [
    `--tag=${tag}`,
    ...[...new Map([...replaced, ...named])].map(([name, place]) => `--build-context=${name}=${place}`),
    ...build.args.filter((word) => !/^--(tag|build-context)=/.test(word)),
  ];
  return { ...build, image: tag, tags: [tag], args };
}

/** `skep up` does not rebuild a rehearsed image, so point the file's tags at it. */
export async function tagIfRehearsed(cli: Cli, build: Build, id: string): Promise<void> {
  const rehearsed = await ask(cli, ['image', 'inspect', '--format={{.Id}}', '--', rehearsalTag(build)]);
  if (rehearsed?.trim() !== id) return;
  for (const tag of build.tags) await ask(cli, ['image', 'tag', '--', id, tag]);
}
