/** Reboots this host at an operator's request. The cell checks its local setting, which no server can override. */
import { type RebootAnswer, type RebootRequest, rebootObstacles } from '../api/hosts/reboot-question.ts';
import { SkepError } from '../base/core/errors.ts';
import { clipped } from '../base/core/text.ts';
import type { Log } from '../base/log.ts';

export interface Rebooter {
  /** An ID that changes each time the host boots. */
  readonly hostBoot: string;
  readonly hasSystemd: boolean;
  uptimeMs(): number;
  /** Returns the reason a reboot is required, if any. */
  neededFor(): Promise<string | undefined>;
  /** Resolves just before the host goes down. Idempotent. */
  reboot(): Promise<void>;
}

export interface RebootParts {
  readonly rebooter?: Rebooter | undefined;
  readonly config?: { readonly allowReboot?: boolean | undefined };
  readonly log: Log;
}

export async function answerReboot(
  { rebooter, config, log }: RebootParts,
  { order }: RebootRequest,
): Promise<RebootAnswer> {
  if (rebooter === undefined)
    throw new SkepError('InvalidStateTransition', "the host's kernel does not report a boot ID");
  const { hostBoot, hasSystemd } = rebooter;
  const obstacle = config?.allowReboot !== true ? 'not-allowed' : hasSystemd ? undefined : 'no-systemd';
  if (order === undefined) {
    const neededFor = await rebooter.neededFor();
    return {
      hostBoot,
      uptimeMs: rebooter.uptimeMs(),
      obstacle,
      neededFor: neededFor && clipped(neededFor, 200),
    };
  }
  if (obstacle !== undefined) throw new SkepError('InvalidStateTransition', rebootObstacles[obstacle].text);
  if (order.hostBoot === hostBoot) {
    log.info('host.reboots', { by: order.by });
    await rebooter.reboot();
  }
  return { hostBoot };
}
