/** Describes a volume: where it is, how it is protected and what uses it. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { movedToPool } from '../../model/volume.ts';
import { jobLabels } from '../../model/volume-job.ts';
import { mirrorText } from '../mirror/text.ts';
import { protectionText } from '../volumes/volume-copy-text.ts';
import { volumeFacts } from '../volumes/volume-text.ts';
import { type Description, details, type Fact, fact, section, type TimeFormat } from './description.ts';

export function describeVolume(volume: VolumeView, time: TimeFormat): Description {
  const { driver, hold, mountedBy } = volume;
  const known = (label: string, text: string) => fact(label, text === '-' ? undefined : time.localize(text));
  return section(undefined, [
    hold && fact('Locked', `${time.localize(hold.text)}. The volume cannot be mounted right now`, 'warn'),
    ...volumeFacts.map(({ label, cell, long = cell }) => known(label, long(volume, time.now))),
    known('Failover', protectionText(volume)),
    known('PostgreSQL', mirrorText(volume)),
    fact('Mounted by', mountedBy.join(', ') || 'nothing'),
    lastJobFact(volume, time),
    ...details([
      fact('Driver', driver && driverText(driver)),
      fact('Adopted', adoptedText(volume)),
      fact('Directory', volume.isNew === true ? undefined : volume.folder),
      fact('Epoch', driver ? undefined : `${volume.epoch}`),
      fact('Created', time.ago(volume.createdAt)),
    ]),
  ]);
}

/** Newest first. Omits copies and backups, which have facts of their own and report their failures as problems. */
export function endedJobs({ ended = {} }: VolumeView) {
  const nouns: Readonly<Record<string, string>> = jobLabels;
  return Object.entries(ended)
    .filter(([kind]) => kind !== 'copy' && kind !== 'backup')
    .map(([kind, end]) => ({ ...end, kind, noun: nouns[kind] ?? kind }))
    .sort((a, b) => b.at - a.at);
}

function lastJobFact(volume: VolumeView, time: TimeFormat): Fact | undefined {
  const [last] = endedJobs(volume);
  if (last === undefined || last.kind === 'move') return undefined;
  const text = `${last.outcome} ${time.duration(time.now - last.at)} ago: ${time.localize(last.text)}`;
  return fact(`Last ${last.noun}`, text, last.outcome === 'failed' ? 'warn' : undefined);
}

/** Masks passwords on screen. `-o json` includes them. */
function driverText({ name, options }: NonNullable<VolumeView['driver']>): string {
  const settings = Object.entries(options).map(([option, value]) => `${option}=${value}`);
  return [name, ...settings].join(' ').replace(/(pass\w*|secret\w*)=[^,\s]*/gi, '$1=…');
}

function adoptedText({ adopted, data, isHandedBack }: VolumeView): string | undefined {
  if (adopted === undefined) return isHandedBack ? 'a copy. Docker Compose has the current data' : undefined;

  const source = `Docker volume ${adopted.name} on ${adopted.cellId}`;
  if (isHandedBack) return `${source}, which was handed back to Docker Compose`;
  if (adopted.set === movedToPool) return `${source}, which no longer holds the data`;
  return adopted.set === data ? source : `${source}, which is now out of date`;
}
