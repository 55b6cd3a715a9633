/** Reboots this host when an operator asks for it. The cell checks its own setting: no server can overrule that. */
import { type RebootAnswer, type RebootRequest, rebootObstacles } from '../api/hosts/reboot-question.ts';
import { SkepError } from '../base/core/errors.ts';
import { clipped } from '../base/core/text.ts';
import type { Log } from '../base/log.ts';

export interface Rebooter {
  /** Changes with each boot. */
  readonly hostBoot: string;
  readonly hasSystemd: boolean;
  uptimeMs(): number;
  /** What asks for a reboot. Undefined: nothing does. */
  neededFor(): Promise<string | undefined>;
  /** Resolves a moment before the host goes down. A second call does nothing more. */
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
