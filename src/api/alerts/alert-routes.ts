/** Routes for alerts. No answer has the URL of a channel. */

import { z } from 'zod';
import { alertChannelSchema, alertFactsSchema, channelHealthSchema, muteSchema } from '../../model/alert.ts';
import { domainNameSchema, guidSchema } from '../../model/ids.ts';
import { paths } from '../paths.ts';
import { channelKinds } from './channel-url.ts';

const params = z.object({ name: guidSchema });
const written = z.object({ revision: z.number() });
/** What somebody should know about the change, though it is done. */
const notes = z.array(z.string());
const target = z.string().regex(/^[!-~]{1,300}$/, 'must be a single word');
const muteMaxMs = 30 * 86_400_000;

const channelViewSchema = alertChannelSchema
  .omit({ v: true, id: true })
  .extend(channelHealthSchema.shape)
  .extend({
    /** `unused`: nothing has been sent yet. */
    health: z.enum(['ok', 'failing', 'unused']),
    /** How many messages it has not got yet. */
    waiting: z.number(),
  });
export type ChannelView = z.infer<typeof channelViewSchema>;

const alertViewSchema = alertFactsSchema.extend({
  isMuted: z.boolean(),
  /** The problem is gone. Its end is sent when it has stayed away long enough. */
  isEnding: z.boolean(),
  /** Names of channels. */
  sentTo: z.array(z.string()),
  waitsFor: z.array(z.string()),
});
export type AlertView = z.infer<typeof alertViewSchema>;

export const alertRoutes = {
  /** The channels with their health, the alerts that fire (errors first), and the mutes in force. */
  listAlerts: {
    ...paths.listAlerts,
    response: z.object({
      channels: z.array(channelViewSchema),
      firing: z.array(alertViewSchema),
      mutes: z.array(muteSchema),
    }),
  },
  /** Adds a channel. It sends no test. Without `kind` the URL decides, and without `name` the kind does. */
  addAlertChannel: {
    ...paths.addAlertChannel,
    body: z.strictObject({
      /** Name of the channel. */
      name: guidSchema.optional(),
      /** Where the messages go, with the login if there is one. */
      url: z.string().max(4_096),
      /** What kind of service is there. */
      kind: z.enum(channelKinds).optional(),
      /** Recipients of mail. Absent: the login. */
      to: z.array(z.string().max(254)).max(100).optional(),
      /** Sender of mail. */
      from: z.string().max(254).optional(),
      /** A private CA, as PEM. */
      ca: z.string().max(65_536).optional(),
      /** Only alerts about these applications. Empty: all. */
      applications: z.array(domainNameSchema).max(100).default([]),
      /** The lowest severity that the channel gets. */
      severity: z.enum(['error', 'warning']).default('warning'),
      /** `true`: it replaces the channel of that name. It keeps the signing key, and gets no alert again. */
      replace: z.boolean().default(false),
    }),
    response: written.extend({
      channel: channelViewSchema,
      /** Of a new webhook. No later answer has it. */
      signingKey: z.string().optional(),
      notes,
    }),
  },
  /** The server that answers sends a test message, and waits up to 15 s. `failure` is absent when it has arrived. */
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
  /** Deletes a channel with its URL. */
  removeAlertChannel: { ...paths.removeAlertChannel, params, response: written },
  /** Sends no new alerts about `target` for a time: an application, an LRP, a host, a volume or a problem's code. Absent: about anything. */
  muteAlerts: {
    ...paths.muteAlerts,
    body: z.strictObject({
      /** What to mute. Absent: everything. */
      target: target.optional(),
      /** For how long, in ms. */
      forMs: z.number().int().min(1_000, 'must be at least 1 s').max(muteMaxMs, 'must be at most 30 days'),
      /** A note for your colleagues. */
      reason: z.string().max(200).optional(),
    }),
    response: written.extend({ mute: muteSchema, notes }),
  },
  /** Ends the mute of `target`. Without one, it ends all mutes. */
  unmuteAlerts: {
    ...paths.unmuteAlerts,
    query: z.object({
      /** As in the mute. Absent: all mutes. */
      target: target.optional(),
    }),
    response: written.extend({ ended: z.array(muteSchema) }),
  },
} as const;
