/** Judges whether an application's state is that of a single instant, from the writes of one sequential client. */

export type Kind = 'post' | 'upload' | 'issue' | 'attachment' | 'repository' | 'push';

export interface Write {
  readonly kind: Kind;
  readonly id: string;
  /** Missing if the request failed or timed out. Such a write may or may not have taken effect. */
  readonly confirmedAt?: number;
}

/** `unreadable`: the database lists it, but its content is missing or wrong. `unlisted`: only its file exists. */
export type State = 'intact' | 'absent' | 'unreadable' | 'unlisted';
export type Observed = Write & { readonly state: State };
type Confirmed = Observed & { readonly confirmedAt: number };

export interface Verdict {
  readonly kept: readonly Confirmed[];
  readonly lost: readonly Confirmed[];
  /** The longest time from the confirmation of a lost write to the failure that lost it. */
  readonly lossMs: number;
  /** Empty if each failure returned the application to a single instant, and nothing else was lost. */
  readonly violations: readonly string[];
}

/** Consecutive lost writes, between the confirmations of the intact writes around them. */
interface Gap {
  readonly writes: [Confirmed, ...Confirmed[]];
  readonly from: number;
  until: number;
}

export const parseLedger = (text: string): Write[] =>
  text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Write);

const isConfirmed = (write: Observed): write is Confirmed => write.confirmedAt !== undefined;

/** @param failures the times at which a host failed */
export function judgeWrites(writes: readonly Observed[], failures: readonly number[]): Verdict {
  const confirmed = writes.filter(isConfirmed);
  const violations: string[] = [];
  const interrupted = new Set(writes.filter(({ confirmedAt }) => confirmedAt === undefined));
  let lossMs = 0;

  for (const { writes: lost, from, until } of gapsIn(confirmed)) {
    const [first] = lost;
    const failure = failures.find((at) => from <= at && at < until);
    if (failure === undefined) {
      violations.push(`no failure explains the loss of ${lost.map(({ id }) => id).join(', ')}`);
      continue;
    }

    // Only the first lost write can have been in progress at the recovery point.
    interrupted.add(first);
    lossMs = Math.max(lossMs, failure - first.confirmedAt);
  }

  for (const write of writes) {
    if (write.state === 'intact' || write.state === 'absent') continue;
    if (!interrupted.has(write) || write.state !== halfwayState(write.kind))
      violations.push(`${write.id} is ${write.state}`);
  }

  const kept = confirmed.filter(({ state }) => state === 'intact');
  return { kept, lost: confirmed.filter(({ state }) => state !== 'intact'), lossMs, violations };
}

/** Gitea records a repository before it creates the files. All other writes store their files first. */
const halfwayState = (kind: Kind): State => (kind === 'repository' ? 'unreadable' : 'unlisted');

function gapsIn(writes: readonly Confirmed[]): Gap[] {
  const gaps: Gap[] = [];
  let open: Gap | undefined;
  let from = -Infinity;

  for (const write of writes) {
    if (write.state === 'intact') {
      if (open !== undefined) open.until = write.confirmedAt;
      open = undefined;
      from = write.confirmedAt;
    } else if (open === undefined) {
      open = { writes: [write], from, until: Infinity };
      gaps.push(open);
    } else open.writes.push(write);
  }
  return gaps;
}
