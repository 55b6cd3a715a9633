/** Makes a mistake in a real application, and checks that a restore returns to a single instant before it. */

import type { TimelineRow } from '../../../src/api/backups/app-restore-routes.ts';
import { within } from '../../kit/wait.ts';
import type { Application } from '../apps/application.ts';
import type { Verdict } from '../apps/ledger.ts';
import { listVolumes } from '../failover/shop.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { must } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

export interface Mistake {
  readonly application: Application;
  readonly at: number;
  /** The spacing of restore points that `skep apps` stated at the time. */
  readonly statedMs: number;
}

export const volumesOf = async ({ name }: Application, host = laptop) =>
  (await listVolumes(host)).filter(({ domain }) => domain === name);

export async function pointsOf({ name }: Application): Promise<TimelineRow[]> {
  const rows = JSON.parse(await must('h1', `skep backup ls ${name} -o json`)) as TimelineRow[];
  return rows.filter(({ kind }) => kind === 'point');
}

/** Waits until a point has new writes of every kind, and `skep apps` states a spacing, which it returns. */
export async function waitForPoint(application: Application, since: number): Promise<number> {
  const { name } = application;
  return await within(20 * 60_000, `${name} has a new restore point`, async () => {
    await must(laptop, 'sleep 15');
    const points = await pointsOf(application);
    const verdict = (await must('h1', `skep apps ${name} 2>&1`)).replace(/\s+/g, ' ');
    const minutes = /at most (\d+) ?m\w* apart/.exec(verdict)?.[1];
    if (minutes === undefined || !points.some(({ at }) => at > since)) throw new Error(verdict);
    return Number(minutes) * 60_000;
  });
}

export async function makeMistake(notes: Notes, application: Application): Promise<Mistake> {
  const since = await application.waitForWrites(Date.now());
  const statedMs = await waitForPoint(application, since + 20_000);
  await type(notes, `skep apps ${application.name} && skep backup ls ${application.name}`);

  // `--at` has whole seconds, so the mistake follows a moment later.
  const at = Math.floor(Date.now() / 1_000) * 1_000;
  await must(laptop, 'sleep 1');
  await application.deleteOldest();
  return { application, at, statedMs };
}

export const restoreCommand = ({ application, at }: Mistake): string =>
  `skep restore ${application.name} --at ${new Date(at).toISOString().replace('.000', '')} --yes`;

function judge(notes: Notes, what: string, mistake: Mistake, { kept, violations }: Verdict): void {
  notes.holds(`${what} is from a single instant`, violations.length === 0, violations.join('; '));

  const newest = Math.max(...kept.map(({ confirmedAt }) => confirmedAt));
  // A write that is in progress at the instant is confirmed after it.
  notes.holds(`${what} has no write from after the mistake`, newest < mistake.at + 30_000);
  notes.time(`writes that ${what} lacks before the mistake`, mistake.at - newest, mistake.statedMs);
}

/** Restores a copy and then the application itself. The client must be stopped. */
export async function undoMistake(notes: Notes, mistake: Mistake): Promise<void> {
  const { application } = mistake;
  const { name } = application;
  const before = await application.check([mistake.at]);
  notes.holds(`the checker detects the mistake in ${name}`, before.violations.length > 0);

  await type(notes, `${restoreCommand(mistake)} --as rescue`);
  const target = name === 'wordpress' ? 'rescue_wordpress 18080:80' : 'rescue_server 18080:3000';
  await must(laptop, `skep forward ${target} >forward.log 2>&1 & echo $! >forward.pid`);
  try {
    const copy = await application.check([...restoredAt, Date.now()], 'http://127.0.0.1:18080');
    judge(notes, `the copy of ${name}`, mistake, copy);
  } finally {
    await must(laptop, 'test -s forward.pid && kill $(cat forward.pid)');
  }
  await type(notes, 'skep down rescue --yes');

  await restoreInPlace(notes, mistake);
  await type(notes, `skep restore ${name} --undo --yes`);
  const undone = await application.check([mistake.at]);
  notes.holds(`undoing the restore of ${name} returns its data`, undone.kept.length === before.kept.length);
  await restoreInPlace(notes, mistake);
}

/** Each of these explains a run of missing writes. */
export const restoredAt: number[] = [];

export async function restoreInPlace(notes: Notes, mistake: Mistake): Promise<void> {
  await type(notes, restoreCommand(mistake));
  restoredAt.push(Date.now());
  judge(notes, mistake.application.name, mistake, await mistake.application.check(restoredAt));
}
