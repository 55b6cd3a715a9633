/** Routes for alerts. Responses never include a channel's URL. */

import { z } from 'zod';
import { alertChannelSchema, alertFactsSchema, channelHealthSchema, muteSchema } from '../../model/alert.ts';
import { domainNameSchema, guidSchema } from '../../model/ids.ts';
import { paths } from '../paths.ts';
import { channelKinds } from './channel-url.ts';

const params = z.object({ name: guidSchema });
const written = z.object({ revision: z.number() });
/** Notes for the user about a successful change. */
const notes = z.array(z.string());
const target = z.string().regex(/^[!-~]{1,300}$/, 'must be a single word');
const muteMaxMs = 30 * 86_400_000;

const channelViewSchema = alertChannelSchema
  .omit({ v: true, id: true })
  .extend(channelHealthSchema.shape)
  .extend({
    /** `unused`: nothing has been sent yet. */
    health: z.enum(['ok', 'failing', 'unused']),
    /** Number of messages awaiting delivery. */
    waiting: z.number(),
  });
export type ChannelView = z.infer<typeof channelViewSchema>;

const alertViewSchema = alertFactsSchema.extend({
  isMuted: z.boolean(),
  /** The problem has cleared. A resolved message is sent unless it recurs soon. */
  isEnding: z.boolean(),
  /** The names of the channels that the alert was sent to. */
  sentTo: z.array(z.string()),
  waitsFor: z.array(z.string()),
});
export type AlertView = z.infer<typeof alertViewSchema>;

export const alertRoutes = {
  /** Lists channels and their health, active alerts (errors first) and mutes. */
  listAlerts: {
    ...paths.listAlerts,
    response: z.object({
      channels: z.array(channelViewSchema),
      firing: z.array(alertViewSchema),
      mutes: z.array(muteSchema),
    }),
  },
  /** Adds a channel without testing it. `kind` is inferred from the URL, and `name` defaults to the kind. */
  addAlertChannel: {
    ...paths.addAlertChannel,
    body: z.strictObject({
      /** Name of the channel. */
      name: guidSchema.optional(),
      /** Destination URL, including any credentials. */
      url: z.string().max(4_096),
      /** Channel type. */
      kind: z.enum(channelKinds).optional(),
      /** Email recipients. Defaults to the SMTP user. */
      to: z.array(z.string().max(254)).max(100).optional(),
      /** Email sender. */
      from: z.string().max(254).optional(),
      /** A private CA, as PEM. */
      ca: z.string().max(65_536).optional(),
      /** Limits alerts to these applications. Empty for all. */
      applications: z.array(domainNameSchema).max(100).default([]),
      /** Minimum severity to send. */
      severity: z.enum(['error', 'warning']).default('warning'),
      /** Includes a failed container's last log lines, which may contain sensitive data. */
      logLines: z.boolean().optional(),
      /** Replaces the channel with the same name, keeping its signing key. Active alerts are not resent. */
      replace: z.boolean().default(false),
    }),
    response: written.extend({
      channel: channelViewSchema,
      /** The signing key of a new webhook. Returned only once. */
      signingKey: z.string().optional(),
      notes,
    }),
  },
  /** Sends a test message from this server, waiting up to 15 s. `failure` is omitted on success. */
  testAlertChannel: {
    ...paths.testAlertChannel,
    params,
    response: z.object({
      name: z.string(),
      server: z.string(),
      tookMs: z.number(),
      failure: z.string().optional(),
    }),
  },
  /** Deletes a channel and its stored URL. */
  removeAlertChannel: { ...paths.removeAlertChannel, params, response: written },
  /**
   * Temporarily mutes new alerts for an application, service, host, volume or problem code. Omit `target` to mute
   * everything.
   */
  muteAlerts: {
    ...paths.muteAlerts,
    body: z.strictObject({
      /** What to mute. Omit to mute everything. */
      target: target.optional(),
      /** Duration in ms. */
      forMs: z.number().int().min(1_000, 'must be at least 1 s').max(muteMaxMs, 'must be at most 30 days'),
      /** A note for your colleagues. */
      reason: z.string().max(200).optional(),
    }),
    response: written.extend({ mute: muteSchema, notes }),
  },
  /** Unmutes `target`, or everything if it is omitted. */
  unmuteAlerts: {
    ...paths.unmuteAlerts,
    query: z.object({
      /** The muted target. Omit to remove all mutes. */
      target: target.optional(),
    }),
    response: written.extend({ ended: z.array(muteSchema) }),
  },
} as const;
