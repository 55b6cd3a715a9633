/** Confirmation dialogs for volume changes, with the same wording as `skep volume`. */

import type { CellView, RouteOutput } from '../../../api/endpoints.ts';
import { besideText } from '../../../api/volumes/kept-data.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { commandText } from '../../../base/core/advice.ts';
import { errorBodyOf } from '../../../base/core/errors.ts';
import { formatMb } from '../../../base/core/text.ts';
import type { Millis, ProcessGuid } from '../../../model/ids.ts';
import { type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import {
  backupCaveats,
  chosenBackup,
  groupWarnings,
  imageWarnings,
  oldCopyText,
} from '../../../wording/volumes/backup-text.ts';
import { takeoverLines, takeoverRequest } from '../../../wording/volumes/takeover-text.ts';
import { undoLines } from '../../../wording/volumes/undo-text.ts';
import { jobText } from '../../../wording/volumes/volume-copy-text.ts';
import { problemText } from '../actions/subject.ts';
import { timeText, withLocalTimes } from '../answer-lines.ts';
import { formatTime } from '../columns-format.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import type { ActionSpec, Field, Values } from '../dialogs/action-spec.ts';
import { type Asking, askFirst, askNow, notePage, refusalPage, waiting } from '../dialogs/ask-first.ts';
import { deadlineOf } from '../dialogs/drain-dialog.ts';
import { type Line, say } from '../dialogs/plan-lines.ts';
import { question } from '../dialogs/question.ts';
import { commandInPane } from '../keys.ts';
import { call, type Page, type PageContext, type Turn } from '../page.ts';

export const idOf = ({ domain, name }: VolumeId) => ({ domain, name });
export const warnings = (texts: readonly string[]): Line[] => texts.map((text) => ({ text, role: 'warn' }));

const cellsShown = 8;

/**
 * Prompts for a cell other than the volume's home, suggesting the one with the standby copy, or else the most free
 * space.
 */
function withCell(
  title: string,
  volume: VolumeView,
  specOf: (field: Field, choice: readonly Line[]) => Omit<ActionSpec, 'title'>,
): Asking<'listCells'> {
  const freeOf = ({ presence }: CellView): number => presence.volumeDisk?.freeMb ?? 0;
  return {
    title,
    route: 'listCells',
    input: { query: {} },
    answered({ rows }) {
      const cells = rows
        .filter(({ presence, spec }) => presence.cellId !== volume.home && !spec?.cordon && !spec?.drain)
        .toSorted((a, b) => freeOf(b) - freeOf(a));
      const best =
        cells.find(({ presence }) => presence.cellId === standbyCopyOf(volume)?.cellId) ?? cells[0];
      const names = cells
        .slice(0, cellsShown)
        .map((cell) => `${cell.presence.cellId} (${formatMb(freeOf(cell))} free)`);
      const problem = (text: string) => (/^\S+$/.test(text) ? undefined : 'enter a host name');
      const field = { id: 'cell', label: 'to host', initial: best?.presence.cellId ?? '', problem };
      const choice = best ? say(`hosts: ${names.join(', ')}`) : warnings(['no other host is schedulable']);
      return { page: actionDialog({ title, ...specOf(field, choice) }) };
    },
  };
}

export function moveDialog(volume: VolumeView): Page {
  const title = `Move ${volume.text}`;
  return askFirst({
    title,
    route: 'listDataBeside',
    input: { params: idOf(volume), query: {} },
    answered: ({ rows }) => askNow(moveQuestion(title, volume, rows)),
    // The volume is new.
    failed: (error) =>
      error.code === 'ResourceNotFound'
        ? askNow(moveQuestion(title, volume, []))
        : { page: refusalPage(title, problemText(error)) },
  });
}

function moveQuestion(title: string, volume: VolumeView, left: RouteOutput<'listDataBeside'>['rows']) {
  const { text, home, epoch, mountedBy } = volume;
  return withCell(title, volume, (field, choice) => ({
    verb: 'Move',
    danger: left.length > 0,
    typed: () => (left.some(({ expires }) => expires) ? text : undefined),
    fields: [field],
    parts: () => ({
      changes: [
        ...warnings(left.map(besideText)),
        ...choice,
        ...say('The volume is copied while in use. Volumes that are mounted or fail over together also move'),
      ],
      replaces: say(
        mountedBy.length === 0 ? '' : `${mountedBy.join(', ')}: down while the final changes are copied`,
      ),
      keeps: say(`the old data on ${home} as ${text}@${epoch}, until you remove it`),
      undo: say(`rolls back if a step fails. To move it back later: skep volume move ${text} ${home}`),
    }),
    act: ({ cell = '' }) => [call('move', 'moveVolume', { params: idOf(volume), body: { cell } }, true)],
    command: ({ cell }) => `skep volume move ${text} ${cell || 'HOST'}`,
    done: ({ cell }) => `moving ${text} to ${cell}`,
  }));
}

export function standbyDialog(volume: VolumeView): Page {
  const { text } = volume;
  const { everyMs = 300_000, cell: chosen = 'any' } = volume.standby || {};
  const initial = everyMs % 60_000 === 0 ? `${everyMs / 60_000}m` : `${Math.round(everyMs / 1_000)}s`;
  return actionDialog({
    title: `Keep a standby copy of ${text}`,
    verb: 'Keep a copy',
    danger: false,
    fields: [
      {
        id: 'every',
        label: 'every',
        initial,
        problem: (typed) =>
          (deadlineOf(typed) ?? 0) >= 10_000 ? undefined : 'enter a duration such as 5m or 2h (minimum 10s)',
      },
      {
        id: 'cell',
        label: 'on host',
        initial: chosen,
        problem: (typed) => (/^\S+$/.test(typed) ? undefined : 'enter a host name or "any"'),
      },
    ],
    parts: () => ({
      changes: say(
        "Each sync briefly pauses the volume's containers. The standby host needs free space for twice the volume's size",
      ),
      survives: say("the loss of the volume's host, except for writes since the last sync"),
      undo: say(`skep volume standby ${text} --off`),
    }),
    act: ({ every = '', cell = '' }) => {
      const body = { everyMs: deadlineOf(every) ?? everyMs, cell: cell === 'any' ? null : cell };
      return [call('standby', 'setStandby', { params: idOf(volume), body }, true)];
    },
    command: ({ every, cell }) =>
      `skep volume standby ${text} --every ${every} ${cell === 'any' ? '--any-host' : `--host ${cell}`}`,
    done: () => `standby copy enabled for ${text}`,
  });
}

export const refreshDialog = (volume: VolumeView): Page =>
  question({
    title: `Sync the standby copy of ${volume.text}`,
    verb: 'Sync',
    parts: { changes: say("Briefly pauses the volume's containers") },
    call: call('refresh', 'setStandby', { params: idOf(volume), body: { now: true } }, true),
    command: `skep volume standby ${volume.text} --now`,
    done: `syncing ${volume.text}`,
  });

export const backUpDialog = (volume: VolumeView): Page =>
  question({
    title: `Back up ${volume.text}`,
    verb: 'Back up',
    parts: {
      changes: say(
        `Backup target: ${volume.backup?.target}`,
        'Containers are paused while the final changes are copied',
      ),
    },
    call: call('backup', 'startVolumeBackup', { params: idOf(volume), body: {} }, true),
    command: `skep volume backup ${volume.text}`,
    done: `backing up ${volume.text}`,
  });

/** The real command runs in a pane, because it shows the password of a new repository. */
export function firstBackupDialog({ text, home }: VolumeView): Page {
  const args = ({ to }: Values) => ['volume', 'backup-config', text, '--to', to || 'TARGET'];
  return actionDialog({
    title: `Back up ${text}`,
    verb: 'Back up',
    danger: false,
    fields: [
      {
        id: 'to',
        label: 'to',
        initial: '',
        problem: (typed) => (typed === '' ? 'enter a backup target' : undefined),
      },
    ],
    parts: () => ({
      changes: say(
        `No backups yet. Enter /var/backups/skep/NAME (on ${home}) or sftp:USER@HOST:/PATH`,
        "Other directories must be allowed by cell.backupFolders in the host's agent.yaml",
        'For S3 and other targets: skep volume backup-config --help',
      ),
    }),
    act: (values) => [commandInPane(args(values))],
    command: (values) => commandText(args(values)),
    done: () => '',
  });
}

export const cancelDialog = (volume: VolumeView): Page =>
  question({
    title: `Cancel the operation on ${volume.text}`,
    verb: 'Cancel it',
    parts: {
      changes: say(`cancels the ${jobText(volume)}`),
      keeps: say("The volume's data stays in place, and its instances resume"),
    },
    call: call('cancel', 'cancelVolumeJob', { params: idOf(volume) }, true),
    command: `skep volume cancel ${volume.text}`,
    done: `the ${jobText(volume)} of ${volume.text} is being cancelled`,
  });

/** Ages in a dialog must not depend on the local clock. */
const clusterNow = ({ status, now }: PageContext): Millis => status?.now ?? now;

export const takeoverDialog = (id: VolumeId): Page =>
  askFirst({
    title: `Fail over ${volumeText(id)}`,
    route: 'getTakeover',
    input: { params: idOf(id) },
    answered(plan, context) {
      const names = plan.copies.map(({ volume }) => volume).join(', ');
      const timeOf = (at: Millis) => formatTime(at, context.settings.times);
      const body = takeoverRequest(plan);
      const page = question({
        title: `Fail over to the standby copy of ${names}`,
        verb: 'Fail over',
        danger: true,
        parts: { changes: say(...takeoverLines(plan, clusterNow(context), timeOf)) },
        call: call('takeover', 'takeOverVolume', { params: idOf(id), body }, true),
        command: `skep volume takeover ${volumeText(id)}`,
        done: `${plan.to} now has the active copy of ${names}`,
      });
      return { page };
    },
  });

type Listing = RouteOutput<'listVolumeBackups'>;

/** @param backupId defaults to the latest backup */
export function restoreDialog(volume: VolumeView, backupId?: string): Page {
  const title = `Restore ${volume.text}`;
  const params = idOf(volume);
  const answered = (listing: Listing, context: PageContext): Turn => {
    try {
      return { page: restoreQuestion(volume, listing, backupId, context) };
    } catch (error) {
      return { page: refusalPage(title, problemText(errorBodyOf(error))) };
    }
  };
  if (volume.homeState !== 'away')
    return askFirst({ title, route: 'listVolumeBackups', input: { params, body: {} }, answered });

  return askFirst(
    withCell(title, volume, (field, choice) => ({
      verb: 'List backups',
      danger: false,
      fields: [field],
      parts: () => ({
        changes: [
          ...choice,
          ...say(
            `The volume's host ${volume.home} is down, so the data is restored to the host you choose. You will be asked to confirm first`,
          ),
        ],
      }),
      act: ({ cell = '' }) => [call('list', 'listVolumeBackups', { params, body: { cell } })],
      command: ({ cell }) => `skep volume restore ${volume.text} --host ${cell || 'HOST'}`,
      done: () => '',
      after: (_values, _seen, listing) => [
        {
          do: 'dialog',
          dialog: notePage(title, waiting, (_, context) => answered(listing as Listing, context)),
        },
      ],
    })),
  );
}

function restoreQuestion(
  volume: VolumeView,
  { cell, rows, writers, mountedWith = [] }: Listing,
  id: string | undefined,
  context: PageContext,
): Page {
  const { text } = volume;
  const backup = chosenBackup(rows, text, id);
  const made = `Backup ${backup.id} of ${backup.volume} was taken ${timeText(backup.at, context)}. It will be restored to ${cell}.`;
  return question({
    title: `Restore ${text}`,
    verb: 'Restore',
    danger: true,
    parts: {
      changes: [
        ...say(made, withLocalTimes(oldCopyText(volume, backup), context)),
        ...warnings([
          ...imageWarnings(backup, writers),
          ...backupCaveats(backup),
          ...groupWarnings(text, mountedWith),
        ]),
      ],
      undo: say(`to switch back to the previous data: skep volume use ${text}`),
    },
    call: call('restore', 'restoreVolume', { params: idOf(volume), body: { cell, backup: backup.id } }, true),
    command: `skep volume restore ${text} ${backup.id} --host ${cell}`,
    done: `restoring ${text}`,
  });
}

/** Rolls an LRP back to an earlier definition, and its volumes to the data from that time. */
export function undoDialog(name: string, to: number): Page {
  const params = { guid: name as ProcessGuid };
  const title = `Roll back to version ${to} of ${name} with its data`;
  return askFirst({
    title,
    route: 'planUndo',
    input: { params, query: { to } },
    answered(plan, context) {
      const snapshots = plan.volumes.flatMap(({ snapshot }) => snapshot?.id ?? []);
      const page = question({
        title,
        verb: 'Roll back',
        danger: true,
        parts: { changes: say(...undoLines(plan, clusterNow(context))) },
        call: call('undo', 'startUndo', { params, body: { from: plan.from, to, snapshots } }, true),
        command: `skep rollback --data ${name} ${to}`,
        done: `rolling back ${name} and its data; see :volumes for progress`,
      });
      return { page };
    },
  });
}
