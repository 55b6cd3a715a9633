/** What a server asks a cell about a reboot of its host. */
import { z } from 'zod';

export const rebootRequest = z.object({
  kind: z.literal('reboot'),
  /** Absent: it only asks. The order counts for one boot of the host, so a repeated one does no harm. */
  order: z.object({ hostBoot: z.string(), by: z.string() }).optional(),
});
export type RebootRequest = z.infer<typeof rebootRequest>;

export const rebootAnswerSchema = z.object({
  hostBoot: z.string().max(64),
  uptimeMs: z.number().optional(),
  /** Why the host cannot be rebooted. */
  obstacle: z.enum(['not-allowed', 'no-systemd']).optional(),
  /** What asks for a reboot, such as `linux-image-6.1.0-28-amd64`. Absent: nothing does. */
  neededFor: z.string().max(200).optional(),
});
export type RebootAnswer = z.infer<typeof rebootAnswerSchema>;

export const rebootObstacles = {
  'not-allowed': {
    text: 'its settings allow no reboot',
    hint: 'set "allowReboot: true" below "cell:" in its /etc/skep/agent.yaml, and type there: systemctl reload skep',
  },
  'no-systemd': {
    text: 'systemd does not run its agent, so Skep cannot reboot it',
    hint: 'drain it with skep host drain, reboot it yourself, and end the drain with skep host undrain',
  },
} as const satisfies Record<NonNullable<RebootAnswer['obstacle']>, object>;
