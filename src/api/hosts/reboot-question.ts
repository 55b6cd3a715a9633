/** The request with which a server checks or triggers a host's reboot. */
import { z } from 'zod';

export const rebootRequest = z.object({
  kind: z.literal('reboot'),
  /** Omit to only query the status. The command applies to one boot of the host, so it is safe to repeat. */
  order: z.object({ hostBoot: z.string(), by: z.string() }).optional(),
});
export type RebootRequest = z.infer<typeof rebootRequest>;

export const rebootAnswerSchema = z.object({
  hostBoot: z.string().max(64),
  uptimeMs: z.number().optional(),
  /** Why the host cannot be rebooted. */
  obstacle: z.enum(['not-allowed', 'no-systemd']).optional(),
  /** What requires a reboot, if anything, such as `linux-image-6.1.0-28-amd64`. */
  neededFor: z.string().max(200).optional(),
});
export type RebootAnswer = z.infer<typeof rebootAnswerSchema>;

export const rebootObstacles = {
  'not-allowed': {
    text: 'reboots are disabled in its configuration',
    hint: 'on that host, set "allowReboot: true" under "cell:" in /etc/skep/agent.yaml, then run: systemctl reload skep',
  },
  'no-systemd': {
    text: 'Skep cannot reboot the host because its agent is not managed by systemd',
    hint: "run 'skep host drain', reboot the host manually, then run 'skep host undrain'",
  },
} as const satisfies Record<NonNullable<RebootAnswer['obstacle']>, object>;
