/** This server's local copy of the alert channels, for sending while the store is unavailable. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { messageOf } from '../../base/core/errors.ts';
import {
  type AlertChannel,
  type AlertState,
  alertStateSchema,
  type Mute,
  noAlerts,
} from '../../model/alert.ts';
import { sealedKey } from '../../store/core/keys.ts';
import type { ApiContext } from '../context.ts';
import { type AlertTarget, SendError } from './channels/sender.ts';
import { channelsOf, openTarget, targetKey } from './records.ts';

/** One file on the server's disk. */
export interface CopyFile {
  /** Returns undefined if the file does not exist. */
  read(): Promise<string | undefined>;
  /** Passing undefined deletes the file. */
  write(text: string | undefined): Promise<void>;
}

export const alertsFileSchema = z.object({ v: z.literal(1), sealed: z.string(), state: alertStateSchema });

interface Content {
  /** `revision` is the encrypted URL's. A key rotation changes it, so the copy is re-encrypted too. */
  readonly channels: readonly { channel: AlertChannel; target: AlertTarget; revision: number }[];
  readonly mutes: readonly Mute[];
  readonly servers: readonly { readonly server: string; readonly memberId: string }[];
}

export class ChannelCopy {
  /** Undefined if there are no channels. */
  content: Content | undefined;
  /** The state of the alerts that this server sends itself, such as quorum loss. */
  state: AlertState = noAlerts;
  readonly #context: ApiContext;
  readonly #file: CopyFile;
  #sealed: string | undefined;
  /** The file's current contents. */
  #text: string | undefined;

  constructor(context: ApiContext, file: CopyFile) {
    this.#context = context;
    this.#file = file;
  }

  /** A store key used only to bind the encrypted copy to its cluster. */
  get #boundTo(): string {
    return sealedKey('alert', `copy/${this.#context.clusterId}`);
  }

  /** An unreadable file is treated as missing, and replaced by the next refresh. */
  async load(signal: AbortSignal): Promise<void> {
    const { vault, log } = this.#context;
    try {
      this.#text = await this.#file.read();
      if (this.#text === undefined) return;
      const { sealed, state } = alertsFileSchema.parse(JSON.parse(this.#text));
      this.content = JSON.parse(
        new TextDecoder().decode(await vault.open(this.#boundTo, sealed, { signal })),
      );
      this.#sealed = sealed;
      this.state = state;
    } catch (error) {
      if (!signal.aborted) log.warn('alert.copy_unreadable', { reason: messageOf(error) });
    }
  }

  /** Updates the copy from the store, which must be available. */
  async refresh(signal: AbortSignal): Promise<void> {
    const content = await this.#read(signal);
    if (content === undefined) {
      this.#sealed = undefined;
      this.state = noAlerts;
    } else if (!isDeepStrictEqual(content, this.content)) {
      const bytes = new TextEncoder().encode(JSON.stringify(content));
      // This also writes the key to the disk, which a server that has only decrypted may not have done yet.
      this.#sealed = await this.#context.vault.seal(this.#boundTo, bytes, { signal });
    }
    this.content = content;
    await this.save();
  }

  async #read(signal: AbortSignal): Promise<Content | undefined> {
    const { replica, bbs } = this.#context;
    const wanted = channelsOf(replica.state).filter(({ kind }) => kind !== 'heartbeat');
    if (wanted.length === 0) return undefined;
    const { records } = await bbs.read(
      wanted.map(({ name }) => targetKey(name)),
      { signal },
    );
    const channels: Content['channels'][number][] = [];
    for (const [at, channel] of wanted.entries()) {
      const record = records[at];
      try {
        channels.push({
          channel,
          target: await openTarget(this.#context, record, signal),
          revision: record?.revision ?? 0,
        });
      } catch (error) {
        if (!(error instanceof SendError)) throw error;
        // A new key may not have reached this server yet.
        channels.push(...(this.content?.channels.filter((old) => old.channel.id === channel.id) ?? []));
      }
    }
    const { servers, alertMutes } = replica.state;
    if (channels.length === 0) return undefined;
    return {
      channels,
      mutes: alertMutes?.value.mutes ?? [],
      servers: [...servers.values()].map(({ value: { server, memberId } }) => ({ server, memberId })),
    };
  }

  /** Writes only if the file differs. */
  async save(): Promise<void> {
    const text = this.#sealed && JSON.stringify({ v: 1, sealed: this.#sealed, state: this.state });
    if (text === this.#text) return;
    await this.#file.write(text);
    this.#text = text;
  }
}
