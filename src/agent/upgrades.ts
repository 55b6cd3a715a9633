/**
 * Upgrades this host when an operator asks for it. It receives the release file and installs it, one upgrade at a time.
 */

import { type UpgradeOrder, upgradeOrderSchema } from '../api/auth/server-shapes.ts';
import { unpackFrame } from '../api/cells/stream-frames.ts';
import { SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import type { Log } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import { defaults } from '../model/defaults.ts';
import type { Installer } from './host.ts';
import { sendControl, sendData } from './links/send.ts';
import type { StreamService, UpgradeRequest } from './links/stream-service.ts';
import type { Presence } from './presence.ts';

export interface UpgradesOptions {
  /** Absent when the program was not installed, as in a checkout. */
  readonly installer: Installer | undefined;
  /** Keeps the cell present while the agent restarts. */
  readonly presence: Pick<Presence, 'stayFor' | 'stayNoLonger'>;
  readonly log: Log;
}

export class Upgrades implements StreamService<UpgradeRequest> {
  readonly #options: UpgradesOptions;
  #isBusy = false;

  constructor(options: UpgradesOptions) {
    this.#options = options;
  }

  /**
   * Throws `InvalidStateTransition` if the agent was not installed by install.sh, and `ResourceConflict` while another
   * upgrade is running.
   */
  async serve(socket: Socket, request: UpgradeRequest, signal: AbortSignal): Promise<void> {
    const { installer } = this.#options;
    if (installer === undefined) {
      throw new SkepError(
        'InvalidStateTransition',
        'the agent on this host was not installed by install.sh',
        {
          hint: 'upgrade the agent with the method you used to install it, or reinstall it from a release file',
        },
      );
    }
    await sendControl(socket, { kind: 'opened' });
    const input = payloads(socket);
    const order = parseOrder((await input.next()).value);
    if (order.action !== request.action) {
      throw new SkepError(
        'InvalidRequest',
        `the requested action (${order.action}) does not match the action recorded in the audit log (${request.action})`,
      );
    }
    const report =
      order.action === 'last'
        ? await installer.last(signal)
        : await this.#alone(() => this.#obey(installer, order, input, request, signal));
    await sendData(socket, report);
    await sendControl(socket, { kind: 'exit', code: report.code });
  }

  async #obey(
    installer: Installer,
    order: Exclude<UpgradeOrder, { action: 'last' }>,
    input: AsyncIterable<Uint8Array>,
    { by }: UpgradeRequest,
    signal: AbortSignal,
  ): ReturnType<Installer['run']> {
    const { log, presence } = this.#options;
    if (order.action !== 'rollback') await installer.receive(input, order);
    log.info('upgrade.begins', { action: order.action, by });
    if (order.action !== 'check') await presence.stayFor(defaults.upgradePresenceTtlMs);
    try {
      const report = await installer.run(order.action, signal);
      log.info('upgrade.ended', { action: order.action, code: report.code });
      return report;
    } finally {
      // If the client has disconnected, the upgrade continues, and the restart may still come.
      if (!signal.aborted) presence.stayNoLonger();
    }
  }

  async #alone<T>(task: () => Promise<T>): Promise<T> {
    if (this.#isBusy) {
      throw new SkepError('ResourceConflict', 'another upgrade of this host is in progress', {
        hint: 'wait for it to finish, then run the same command again',
      });
    }
    this.#isBusy = true;
    try {
      return await task();
    } finally {
      this.#isBusy = false;
    }
  }
}

/** Yields the payload of each stdin frame from the client. */
async function* payloads(socket: Socket): AsyncGenerator<Uint8Array, undefined> {
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame?.channel === 'stdin') yield frame.payload;
  }
  return undefined;
}

function parseOrder(payload: Uint8Array | undefined): UpgradeOrder {
  const text = new TextDecoder().decode((payload ?? new Uint8Array()).subarray(0, 4_096));
  const parsed = upgradeOrderSchema.safeParse(parseJson(text));
  if (parsed.success) return parsed.data;
  throw new SkepError('InvalidRequest', 'the agent does not support this kind of upgrade', {
    hint: 'your skep client may be newer than the agent. Upgrade this host manually: install.sh --from-file FILE',
  });
}
