/**
 * PostgreSQL's synchronous replication as plain data, with a checkpointer that acts only when told to. Positions count
 * commits. test/contract/mirror.test.ts compares it with real servers.
 */

import type { ReplicationStream } from '../../../src/agent/mirror/core/primary-step.ts';

export interface FakePrimary {
  /** The follower named in the configuration file, and the one that sessions have loaded. */
  configured: string;
  loaded: string;
  /** Only the checkpointer changes this. */
  commitsWait: boolean;
  written: number;
  /** The commit position that other sessions can see. */
  visible: number;
  confirmed: number;
}

export interface FakeFollower {
  readonly id: string;
  received: number;
  isConnected: boolean;
  isSealed: boolean;
}

export const newPrimary = (): FakePrimary => ({
  configured: '',
  loaded: '',
  commitsWait: false,
  written: 0,
  visible: 0,
  confirmed: 0,
});

export const cloneOf = ({ written }: FakePrimary, id: string): FakeFollower => ({
  id,
  received: written,
  isConnected: false,
  isSealed: false,
});

function releaseCommits(primary: FakePrimary): void {
  if (primary.visible < primary.written) primary.confirmed = primary.written;
  primary.visible = primary.written;
}

export const fakePostgres = {
  commit(primary: FakePrimary): void {
    primary.written += 1;
    if (!primary.commitsWait) releaseCommits(primary);
  },

  reload(primary: FakePrimary): void {
    primary.loaded = primary.configured;
  },

  runCheckpointer(primary: FakePrimary): void {
    primary.commitsWait = primary.loaded !== '';
    if (!primary.commitsWait) releaseCommits(primary);
  },

  /** Recovery makes every commit visible, including those that were still waiting. */
  restart(primary: FakePrimary): void {
    primary.visible = primary.written;
    primary.loaded = primary.configured;
    primary.commitsWait = primary.loaded !== '';
  },

  replicate(primary: FakePrimary, follower: FakeFollower): void {
    if (!follower.isConnected) return;

    follower.received = primary.written;
    if (primary.loaded === follower.id) releaseCommits(primary);
  },

  seal(follower: FakeFollower): void {
    follower.isSealed = true;
    follower.isConnected = false;
  },

  streams: ({ loaded }: FakePrimary, followers: readonly FakeFollower[]): ReplicationStream[] =>
    followers.flatMap(({ id, isConnected, received }) =>
      isConnected
        ? { id, isStreaming: true, isSynchronous: loaded === id, replayed: received, unflushedBytes: 0 }
        : [],
    ),
};
