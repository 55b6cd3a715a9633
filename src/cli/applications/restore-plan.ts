/** Describes the plan of an application restore. */

import { type AppRestorePlan, kindLabels } from '../../api/backups/app-restore-routes.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { painted } from '../core/escape.ts';
import { formatAge } from '../core/format.ts';
import type { Cli } from '../session/cli.ts';
import { timeText } from '../session/local-times.ts';
import { applicationPlanLines, warningLines } from './application-prose.ts';

/** The oldest data decides which writes are missing. */
export const instantOf = ({ volumes, backup }: AppRestorePlan): number =>
  volumes.length === 0 ? backup.at : Math.min(...volumes.map(({ at }) => at));

function sourceLines(cli: Cli, name: string, plan: AppRestorePlan): string[] {
  const { kind, backup, revision, volumes, images } = plan;
  const instant = instantOf(plan);
  const age = formatAge(instant, cli.io.clock.now());
  return [
    `Source: ${name} as of ${timeText(cli, instant)} (${age} ago), revision ${revision}, from ${kindLabels[kind]} ${backup.id}.`,
    ...volumes.map(({ name: volume, at, backup: own, cellId }) => {
      const from = own
        ? `backup ${own.id} from ${timeText(cli, at)} (${sizeText(own.bytes)})`
        : `data from ${timeText(cli, at)}`;
      return `  volume ${volume}: ${from}, to ${cellId}`;
    }),
    ...images.map((image) => `  image ${image}: loaded from the backup`),
  ];
}

function copyLines(as: string, { services, volumes, notes }: NonNullable<AppRestorePlan['copy']>): string[] {
  return [
    `Skep will start ${as}, an isolated copy without routes, schedules or outbound traffic:`,
    ...services.map((service) => `  service ${service.name}: ${service.image}`),
    ...volumes.flatMap((volume) =>
      volume.from ? [] : `  volume ${volume.name}: empty, because it is not in the backup`,
    ),
    ...notes.map((note) => `Note: ${note}`),
  ];
}

/** The last line, so that it is read before the prompt. */
function discardLines(cli: Cli, name: string, plan: AppRestorePlan): string[] {
  const replaced = plan.volumes.filter(({ replacesData }) => replacesData).map((volume) => volume.name);
  if (replaced.length === 0) return [];
  if (plan.staging) return [`This deletes the current data of ${name} in ${replaced.join(', ')}.`];
  return [
    `This discards everything that ${name} has written to ${replaced.join(', ')} since ${timeText(cli, instantOf(plan))}. The replaced data is kept, so you can undo the restore.`,
  ];
}

export function restorePlanLines(cli: Cli, name: string, plan: AppRestorePlan, as: string | undefined) {
  const { warnings, deployment, copy, staging } = plan;
  const changes = () => {
    if (deployment === undefined) return copy && as ? copyLines(as, copy) : [];
    if (staging)
      return [
        `Skep will ${staging.isRefresh ? 'refresh' : 'start'} ${as}, a copy without schedules or outbound traffic${staging.url ? `, at ${staging.url} behind a password` : ''}. ${name} is not changed.`,
        ...warningLines(deployment, cli.paint).map(painted),
      ];
    if (deployment.hasChanges) return applicationPlanLines(deployment, cli.paint).map(painted);
    return [`The configuration of ${name} does not change.`];
  };
  return [
    ...sourceLines(cli, name, plan),
    ...changes(),
    ...warnings.map((text) => `Note: ${text}`),
    ...discardLines(cli, as ?? name, plan),
  ];
}
