/** Formats alerts for webhooks, ntfy, Gotify and email. */

import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import type { NtfySettings } from '../../../../api/alerts/channel-url.ts';
import { cleanLine, cleanText } from '../../../../base/core/clean-text.ts';
import { alertStory } from '../../../../wording/alerts/alert-story.ts';
import { fitted, newestLines, type Parts, partsOf, plainBody, toneOf } from './message-parts.ts';

const moment = (at: number): string => new Date(at).toISOString();
const name = (text: string): string => cleanLine(text, 200);

/** These fields are a public contract. The envelope follows Standard Webhooks. */
export function webhookBody(message: AlertMessage): object {
  const { state, severity, since, hint, more = 0 } = message;
  return {
    type: `alert.${state}`,
    timestamp: moment(message.at),
    data: {
      cluster: name(message.cluster),
      server: name(message.server),
      code: name(message.code),
      subject: name(message.subject ?? ''),
      severity,
      applications: message.applications.slice(0, 100).map(name),
      title: name(message.title),
      text: cleanText(message.text, 4_000),
      hint: hint === undefined ? null : cleanLine(hint, 1_000),
      story: alertStory(message) ?? null,
      affected: message.affected.slice(0, 100).map(name),
      since: since === undefined ? null : moment(since),
      lastLines: newestLines(message.lastLines, 6_000),
      more,
    },
  };
}

/** ntfy shows emoji tags before the title. At these priorities, warnings make a sound and resolved alerts do not. */
const ntfyTones = {
  error: { tag: 'rotating_light', priorityMax: 5 },
  warning: { tag: 'warning', priorityMax: 3 },
  resolved: { tag: 'white_check_mark', priorityMax: 2 },
  test: { tag: 'bell', priorityMax: 5 },
};

/** ntfy turns a 4,096-byte message into an attachment, and push services truncate the whole payload at 4,000 bytes. */
const ntfyMaxBytes = 3_500;

const bytesOf = (text: string): number => encodeURIComponent(text).replace(/%../g, '.').length;

export function ntfyBody(message: AlertMessage, { topic, priority = 4, tags }: NtfySettings): object {
  const { tag, priorityMax } = ntfyTones[toneOf(message)];
  const form = (parts: Parts) => ({ title: parts.title, message: plainBody(parts) });
  return {
    topic,
    ...fitted(message, form, (made) => bytesOf(JSON.stringify(made)) <= ntfyMaxBytes),
    priority: Math.min(priority, priorityMax),
    tags: [tag, ...tags],
  };
}

const gotifyPriorities = { error: 8, warning: 5, resolved: 2, test: 8 };

export function gotifyBody(message: AlertMessage): object {
  const parts = partsOf(message);
  return { title: parts.title, message: plainBody(parts), priority: gotifyPriorities[toneOf(message)] };
}

export function mailBody(message: AlertMessage): { readonly subject: string; readonly text: string } {
  const parts = partsOf(message);
  return { subject: `[Skep] ${parts.title}`, text: `${parts.title}\n\n${plainBody(parts)}\n` };
}
