/** Parses volume names from the command line. */
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { domainNameSchema } from '../../model/ids.ts';
import { volumeNameSchema } from '../../model/volume.ts';
import { type VolumeId, volumeIdOf } from '../../model/volume-use.ts';
import type { Cli } from '../session/cli.ts';

export const volumeArgument = ['<volume>', 'NAME, or APPLICATION/NAME'] as const;

/** Parses a name into the `params` of a volume endpoint. */
export function parseVolume(text: string): VolumeId {
  if (text.startsWith('/'))
    throw new SkepError('InvalidRequest', `${JSON.stringify(text)} is a host directory, not a volume`, {
      hint: 'Skep does not move or back up host directories. To list volumes: skep volumes',
    });

  const id = volumeIdOf(text);
  const issue = (domainNameSchema.safeParse(id.domain).error ?? volumeNameSchema.safeParse(id.name).error)
    ?.issues[0];
  if (issue === undefined) return id;

  throw new SkepError('InvalidRequest', `volume name ${JSON.stringify(text)} ${issue.message}`, {
    hint: 'for example data, or shop/data for a volume in the shop application',
  });
}

export const findVolume = (cli: Cli, text: string): Promise<VolumeView> =>
  cli.client.call('getVolume', { params: parseVolume(text) }, { signal: cli.signal });
