/** Alert records: channels, mutes and the delivery state of each message. */
import { z } from 'zod';
import { guidSchema } from './ids.ts';

export const channelsMax = 20;
export const mutesMax = 100;

const severitySchema = z.enum(['error', 'warning']);

/** The channel's URL, password and signing key are encrypted and stored in a separate record. */
export const alertChannelSchema = z.object({
  v: z.literal(1),
  name: guidSchema,
  /** Changes when a channel is removed and added again. */
  id: z.string(),
  kind: z.enum(['webhook', 'ntfy', 'slack', 'telegram', 'gotify', 'mail', 'heartbeat']),
  /** The address, without its token or password. */
  shown: z.string(),
  /** Limits alerts to these applications. If empty, the channel receives all alerts, including cluster alerts. */
  applications: z.array(z.string()),
  /** Minimum severity to send. */
  severity: severitySchema,
  /** Whether alerts include container output. */
  logLines: z.boolean().optional(),
  addedAt: z.number(),
  addedBy: z.string(),
});
export type AlertChannel = z.infer<typeof alertChannelSchema>;

export const muteSchema = z.object({
  /**
   * An application, a problem's subject (a service, host or volume) or a problem code. If omitted, everything is muted.
   */
  target: z.string().optional(),
  at: z.number(),
  until: z.number(),
  by: z.string(),
  reason: z.string().optional(),
});
export type Mute = z.infer<typeof muteSchema>;

export const alertMutesSchema = z.object({ v: z.literal(1), mutes: z.array(muteSchema) });

/** The content of an alert. Never includes log lines. */
export const alertFactsSchema = z.object({
  code: z.string(),
  subject: z.string().optional(),
  severity: severitySchema,
  applications: z.array(z.string()),
  title: z.string(),
  text: z.string(),
  hint: z.string().optional(),
  affected: z.array(z.string()),
  since: z.number(),
});
export type AlertFacts = z.infer<typeof alertFactsSchema>;

/** A problem that has lasted long enough to trigger a notification. */
const alertSchema = alertFactsSchema.extend({
  key: z.string(),
  /** Message ID. Stored before sending, so that a new leader reuses it. */
  id: z.string(),
  /** Whether this is a one-off event, which needs no resolution message. */
  isEvent: z.boolean(),
  /** Whether the problem is resolved. The record is retained for a while to detect flapping. */
  isOver: z.boolean(),
  /** How long the problem must stay clear to be resolved. Increases if it flaps. */
  calmMs: z.number(),
  /** Outages already reported. A new outage triggers another message. */
  outages: z.array(z.string()).optional(),
  /** Delivery state by channel ID. `due`: the alert is pending. `ending`: the resolution message is pending. */
  channels: z.record(z.string(), z.enum(['due', 'sent', 'ending'])),
});
export type Alert = z.infer<typeof alertSchema>;

export const channelHealthSchema = z.object({
  /** For a heartbeat, when it started succeeding. */
  sentAt: z.number().optional(),
  failure: z.object({ since: z.number(), reason: z.string() }).optional(),
});

/** All alerts share one record, so an alert storm costs only a few writes. */
export const alertStateSchema = z.object({
  v: z.literal(1),
  alerts: z.array(alertSchema),
  /** Keyed by channel ID. */
  health: z.record(z.string(), channelHealthSchema),
});
export type AlertState = z.infer<typeof alertStateSchema>;

export const noAlerts: AlertState = { v: 1, alerts: [], health: {} };
