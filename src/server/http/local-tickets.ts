/**
 * Authenticates users on the local socket, since Node cannot read peer credentials. The server issues a file name and a
 * ticket, the user writes the ticket to that file, and the file's owner identifies the user.
 *
 * This cannot be forged: a link to another user's file has the wrong content, and users cannot delete each other's
 * files in this directory.
 */
import {
  chmodSync,
  chownSync,
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  unlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { Tickets } from '../context.ts';

/** Time limit for creating the file. */
const challengeMs = 10_000;
/** Lifetime of a verified ticket. */
const ticketMs = 12 * 60 * 60_000;
const maxWaiting = 256;
const maxProved = 4_096;
/** 52 base-36 characters give 268 bits. */
const ticketLength = 52;

export interface TicketsOptions {
  /** The directory is created beside the socket. */
  readonly folder: string;
  /** The group that can open the socket. If undefined, only root can. */
  readonly groupId: number | undefined;
  readonly clock: Clock;
  /** Must be unpredictable. */
  readonly rng: Rng;
  readonly log: Log;
}

/** Creates an empty directory. Throws `InvalidConfig` when it cannot. */
export function localTickets(options: TicketsOptions): Tickets {
  const { folder, groupId, clock, rng, log } = options;
  const waiting = new Map<string, { readonly file: string; readonly until: number }>();
  const proved = new Map<string, { readonly userId: number; readonly until: number }>();
  prepare(folder, groupId);

  function sweep(now: number): void {
    for (const [ticket, { file, until }] of waiting) {
      if (until > now) continue;
      waiting.delete(ticket);
      removeFile(file, log);
    }
    for (const [ticket, { until }] of proved) if (until <= now) proved.delete(ticket);
  }

  /** Checks the file of a ticket that is used for the first time. */
  function prove(ticket: string): number | undefined {
    const file = waiting.get(ticket)?.file;
    if (file === undefined) return undefined;
    waiting.delete(ticket);
    const userId = ownerOf(file, ticket);
    removeFile(file, log);
    if (userId === undefined) return undefined;
    const [oldest] = proved.keys();
    if (proved.size >= maxProved && oldest !== undefined) proved.delete(oldest);
    proved.set(ticket, { userId, until: clock.monotonic() + ticketMs });
    return userId;
  }

  return {
    challenge() {
      sweep(clock.monotonic());
      if (waiting.size >= maxWaiting) {
        throw new SkepError('Busy', 'too many concurrent skep commands on this host', { hint: 'try again' });
      }
      const ticket = randomName(rng, ticketLength);
      const file = join(folder, randomName(rng));
      waiting.set(ticket, { file, until: clock.monotonic() + challengeMs });
      return { file, ticket };
    },
    userOf(ticket) {
      sweep(clock.monotonic());
      return proved.get(ticket)?.userId ?? prove(ticket);
    },
  };
}

function prepare(folder: string, groupId: number | undefined): void {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (groupId !== undefined) chownSync(folder, 0, groupId);
    // Members of the group can create and open files here, but not list them. The sticky bit keeps them from deleting
    // the files of others.
    chmodSync(folder, groupId === undefined ? 0o700 : 0o1730);
    for (const name of readdirSync(folder)) unlinkSync(join(folder, name));
  } catch (error) {
    throw new SkepError('InvalidConfig', `cannot prepare ${folder}: ${messageOf(error)}`, {
      field: 'socket',
      hint: 'the socket directory must be writable by the agent, which runs as root',
      cause: error,
    });
  }
}

/** The owner of the file, if it is a plain file with exactly this text. */
function ownerOf(file: string, ticket: string): number | undefined {
  let descriptor: number;
  try {
    descriptor = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch {
    // The file does not exist, or is not a plain file, so it proves nothing.
    return undefined;
  }
  try {
    const stat = fstatSync(descriptor);
    if (!stat.isFile() || stat.nlink !== 1 || stat.size !== ticket.length) return undefined;
    const text = Buffer.alloc(ticket.length);
    readSync(descriptor, text, 0, text.length, 0);
    return text.toString('latin1') === ticket ? stat.uid : undefined;
  } finally {
    closeSync(descriptor);
  }
}

function removeFile(file: string, log: Log): void {
  try {
    unlinkSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    log.warn('api.ticket_file_stays', { file, reason: messageOf(error) });
  }
}
