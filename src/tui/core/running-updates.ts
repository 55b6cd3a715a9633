/** Which LRPs are being updated, and which updates have ended since the operator last looked. */
import type { RunningChange, Status } from '../../api/status/status-shapes.ts';

/** An update that has ended while the UI was open. */
export interface EndedUpdate extends RunningChange {
  /** Whether the operator has opened the update's page since it ended. */
  readonly isSeen: boolean;
  /** When the UI saw it end, by the cluster's clock. */
  readonly endedAt: number;
}

/** Maximum number of results to keep. */
const endedMax = 20;

const isUpdate = ({ kind }: Pick<RunningChange, 'kind'>): boolean => kind === 'update' || kind === 'rollback';
const isOver = ({ phase }: RunningChange): boolean => phase === 'ended';

/** The updates in progress now, the oldest first. */
export const updatesOf = (status: Status | undefined): readonly RunningChange[] =>
  (status?.changes ?? []).filter((change) => isUpdate(change) && !isOver(change));

export const updateOf = (status: Status | undefined, guid: string): RunningChange | undefined =>
  updatesOf(status).find(({ name }) => name === guid);

/** Whether the change is shown as the result of an update, and not as something in progress. */
export const isResult = (change: RunningChange): boolean => isUpdate(change) && isOver(change);

/** Records update results. The server only reports a finished update briefly, and only if something went wrong. */
export function endedAfter(
  ended: readonly EndedUpdate[],
  before: Status | undefined,
  now: Status,
): readonly EndedUpdate[] {
  if (now.changes === undefined) return ended;
  const going = updatesOf(now);
  const over = now.changes.filter(isResult);
  const gone = updatesOf(before).filter((change) => !has(now.changes ?? [], change));
  const fresh = [...over, ...gone].filter((change) => !has(ended, change));
  const kept = ended.filter(({ name }) => !going.some((change) => change.name === name));
  if (fresh.length === 0 && kept.length === ended.length) return ended;
  return [
    ...kept,
    ...fresh.map((change) => ({ ...change, phase: 'ended', isSeen: false, endedAt: now.now })),
  ].slice(-endedMax);
}

const has = (changes: readonly RunningChange[], { name, at }: RunningChange): boolean =>
  changes.some((each) => each.name === name && each.at === at);

/** Marks this LRP's update results as seen. */
export const seenAt = (ended: readonly EndedUpdate[], guid: string): readonly EndedUpdate[] =>
  ended.some(({ name, isSeen }) => name === guid && !isSeen)
    ? ended.map((each) => (each.name === guid ? { ...each, isSeen: true } : each))
    : ended;

/** `update web 3/6`, `web rolling back 2/6`, `update web done`. */
export function changeText({ kind, name, done, of, problem, phase }: RunningChange): string {
  const what = name === '' ? kind : `${kind} ${name}`;
  const count = `${done}/${of}`;
  switch (phase) {
    case 'returning':
      return `${name} rolling back ${count}`;
    case 'paused':
      return `${what} paused ${count}`;
    case 'canary':
      return `${what} waiting ${count}`;
    default:
      if (isUpdate({ kind }) && phase === 'ended')
        return `${what} ${problem === undefined ? 'done' : 'rolled back'}`;
      return `${what} ${problem === undefined ? '' : 'stopped at '}${count}`;
  }
}
