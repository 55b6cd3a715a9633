/** The records of alerts: channels, mutes, and which channel has got which message. */
import { z } from 'zod';
import { guidSchema } from './ids.ts';

export const channelsMax = 20;
export const mutesMax = 100;

const severitySchema = z.enum(['error', 'warning']);

/** Its URL, password and signing key are sealed under another key of the store. */
export const alertChannelSchema = z.object({
  v: z.literal(1),
  name: guidSchema,
  /** A channel that is removed and added again gets another one. */
  id: z.string(),
  kind: z.enum(['webhook', 'ntfy', 'slack', 'telegram', 'gotify', 'mail', 'heartbeat']),
  /** The address without token and password. */
  shown: z.string(),
  /** It gets only alerts about these. Empty: all, also those about the cluster. */
  applications: z.array(z.string()),
  /** The lowest severity that it gets. */
  severity: severitySchema,
  addedAt: z.number(),
  addedBy: z.string(),
});
export type AlertChannel = z.infer<typeof alertChannelSchema>;

export const muteSchema = z.object({
  /** An application, the subject of a problem (an LRP, a host, a volume) or a problem's code. Absent: everything. */
  target: z.string().optional(),
  at: z.number(),
  until: z.number(),
  by: z.string(),
  reason: z.string().optional(),
});
export type Mute = z.infer<typeof muteSchema>;

export const alertMutesSchema = z.object({ v: z.literal(1), mutes: z.array(muteSchema) });

/** What an alert says. It never holds lines of a log. */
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

/** A problem that has lasted long enough for a message. */
const alertSchema = alertFactsSchema.extend({
  key: z.string(),
  /** Of its message. It is stored before the message leaves, so the next leader uses the same. */
  id: z.string(),
  /** Its end is worth no message. */
  isEvent: z.boolean(),
  /** It is over. The record stays for a while, to show whether it flaps. */
  isOver: z.boolean(),
  /** It is over when it has been away for so long. This grows when it flaps. */
  calmMs: z.number(),
  /** The outages that its messages have named. Another one is worth another message. */
  outages: z.array(z.string()).optional(),
  /** By the id of a channel. `due`: it waits for the message. `ending`: it waits for the message that resolves it. */
  channels: z.record(z.string(), z.enum(['due', 'sent', 'ending'])),
});
export type Alert = z.infer<typeof alertSchema>;

export const channelHealthSchema = z.object({
  /** Of a heartbeat: when it began to work. */
  sentAt: z.number().optional(),
  failure: z.object({ since: z.number(), reason: z.string() }).optional(),
});
export type ChannelHealth = z.infer<typeof channelHealthSchema>;

/** One record for all, so that a storm costs a few writes. */
export const alertStateSchema = z.object({
  v: z.literal(1),
  alerts: z.array(alertSchema),
  /** By the id of a channel. */
  health: z.record(z.string(), channelHealthSchema),
});
export type AlertState = z.infer<typeof alertStateSchema>;

export const noAlerts: AlertState = { v: 1, alerts: [], health: {} };
