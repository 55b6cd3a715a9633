/** Git deployment status text for problems, the CLI and the terminal UI. */

import type { FollowView } from '../../api/gitops/follow-shapes.ts';
import { someOf } from '../../base/core/text.ts';
import { type Follow, type PauseCause, shortCommit } from '../../model/follow.ts';
import { personOf } from '../status/event-text.ts';

type FollowStatus = Pick<FollowView, 'name' | 'paused' | 'failure' | 'head'>;

export interface FollowMessage {
  /** A short status for a table column. */
  readonly word: string;
  readonly text: string;
  /** The suggested next command. Omitted if no action is needed. */
  readonly hint?: string;
}

export const sourceText = ({ url, branch, isTag }: Pick<Follow, 'url' | 'branch' | 'isTag'>): string =>
  `${isTag ? 'tag ' : ''}${branch} of ${url}`;

/** @param stored the variables for which the cluster has a value */
export function ignoredFilesText(name: string, stored: readonly string[]): string {
  const has = stored.length === 0 ? '' : ` The cluster has values for ${someOf(stored, 12)}.`;
  return `Files ignored by Git are not deployed. Commit the values that are not secret. For each secret, replace env_file with "NAME: \${NAME}" under environment, and run: skep secret set ${name}_NAME.${has}`;
}

export const staleLines = ({ name, staleVolumes = [] }: FollowView): string[] =>
  staleVolumes.map(
    (volume) =>
      `changes to ${volume.folder} were not applied, because Git deployments do not populate volumes. To replace all data in the volume, run this in a local clone of the repository: skep up -p ${name} --refill ${volume.name}`,
  );

export const commitText = ({ commit, subject }: { commit: string; subject: string }): string =>
  subject === '' ? shortCommit(commit) : `${shortCommit(commit)} "${subject}"`;

export function pauseText({ cause, by }: { readonly cause: PauseCause; readonly by: string }): string {
  const who = personOf(by);
  return {
    asked: `${who} requested it`,
    rollback: `${who} rolled back the application`,
    down: `${who} took the application down`,
    restore: 'the cluster state was restored from a backup',
  }[cause];
}

/** Whether the commit is still waiting for its rehearsal to start. */
export const awaitsRehearsal = (head: FollowStatus['head']): boolean =>
  head?.state === 'rehearsing' && head.rehearsal === undefined;

export function headMessage({ name, head }: Pick<FollowStatus, 'name' | 'head'>): FollowMessage {
  if (head === undefined) return { word: 'new', text: 'no commit has been fetched yet' };
  const { state, text } = head;
  const words = {
    waiting: 'is awaiting approval',
    rehearsing: awaitsRehearsal(head) ? 'is waiting to be rehearsed' : 'is being rehearsed',
    applying: 'is being deployed',
    applied: 'is deployed',
    refused: 'was rejected',
    failed: 'failed',
  }[state];
  const sentence = `commit ${shortCommit(head.commit)} ${words}${text ? `: ${text}` : ''}`;
  if (state === 'waiting') return { word: state, text: sentence, hint: `skep app approve ${name}` };
  if (awaitsRehearsal(head)) return { word: state, text: sentence, hint: 'skep rehearsal ls' };
  if (state !== 'refused' && state !== 'failed') return { word: state, text: sentence };
  return {
    word: state,
    text: sentence,
    hint: `push a fix, or fix the cause and run: skep app sync ${name}`,
  };
}

/** Returns status messages, most important first. */
export function followMessages(view: FollowStatus): FollowMessage[] {
  const { name, paused, failure } = view;
  const pause = paused && {
    word: 'paused',
    text: `Git deployments are paused because ${pauseText(paused)}`,
    hint: `skep app resume ${name}`,
  };
  const problem = failure && {
    word: 'failing',
    text: failure.text,
    hint: `Skep retries automatically. To retry now: skep app sync ${name}`,
  };
  const first = pause ?? problem;
  if (first === undefined) return [headMessage(view)];
  if (view.head === undefined) return [first];
  const { word, text } = headMessage(view);
  // Drop the hint, because pushes and commit commands have no effect while paused.
  return [first, pause ? { word, text } : headMessage(view)];
}

/** Includes the affected commit's hash, because the text appears next to the deployed commit. */
function problemOf({ paused, failure, head }: FollowStatus): string[] {
  if (paused !== undefined) return ['paused'];
  if (failure !== undefined) return ['git error'];
  if (head === undefined) return ['new'];
  return head.state === 'applied' ? [] : [`${shortCommit(head.commit)} ${head.state}`];
}

/** The deployed commit with any caveats, such as `a1b2c3d (paused)`. */
export function commitCell(view: FollowView): string {
  const notes = [
    ...problemOf(view),
    ...(view.staleVolumes?.length ? ['partial'] : []),
    ...(view.byHand.length > 0 ? ['edited'] : []),
  ];
  const commit = view.current === undefined ? '-' : shortCommit(view.current.commit);
  return notes.length === 0 ? commit : `${commit} (${notes.join(', ')})`;
}

export interface FollowLine {
  readonly text: string;
  readonly needsLook: boolean;
}

export function followLines(view: FollowView): FollowLine[] {
  const { current, byHand, isBusy, paused } = view;
  const at = current === undefined ? '' : `, at ${commitText(current)}`;
  const news = followMessages(view).filter(({ word }) => word !== 'applied');
  const isHeld = isBusy && paused === undefined && view.head?.state !== 'applying';
  return [
    { text: `tracking ${sourceText(view)}${at}`, needsLook: false },
    ...news.map(({ text, hint }) => ({
      text: hint ? `${text}; ${hint}` : text,
      needsLook: hint !== undefined,
    })),
    ...staleLines(view).map((text) => ({ text, needsLook: true })),
    ...(isHeld
      ? [{ text: 'new commits are queued until the current deployment finishes', needsLook: false }]
      : []),
    ...(byHand.length > 0
      ? [{ text: `manual changes since that commit: ${someOf(byHand, 8, ';')}`, needsLook: true }]
      : []),
  ];
}
