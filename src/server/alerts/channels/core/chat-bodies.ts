/** Formats alerts for Slack, Mattermost, Discord and Telegram, which take similar requests but different markup. */
import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import { fitted, type Paragraph, type Parts, partsOf, plainBody, toneOf } from './message-parts.ts';

const signs = { error: '🔴', warning: '🟡', resolved: '✅', test: '🔔' };

/** Slack markup cannot be escaped, but it is not parsed inside `rich_text` elements. */
export function slackBody(message: AlertMessage): object {
  const { title, body } = partsOf(message);
  const heading = `${signs[toneOf(message)]} ${title}`;
  const box = (kind: string, text: string, style?: object) => ({
    type: `rich_text_${kind}`,
    elements: [{ type: 'text', text, style }],
  });
  const boxes = body.flatMap(({ label, text }) =>
    label === undefined ? [box('section', text)] : [box('section', label), box('preformatted', text)],
  );
  return {
    // Only notifications show this text.
    text: defused(heading).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
    mrkdwn: false,
    unfurl_links: false,
    unfurl_media: false,
    blocks: [{ type: 'rich_text', elements: [box('section', heading, { bold: true }), ...boxes] }],
  };
}

/** For Mattermost and unknown chat services. Older Mattermost versions split posts at 4,000 characters. */
export const markdownBody = (message: AlertMessage): object => ({ text: markdown(message, 4_000) });

const suppressEmbeds = 4;

export const discordBody = (message: AlertMessage): object => ({
  content: markdown(message, 2_000),
  allowed_mentions: { parse: [] },
  flags: suppressEmbeds,
});

/** Without `parse_mode`, Telegram treats the message as plain text. */
export function telegramBody(message: AlertMessage): object {
  const form = (parts: Parts): string =>
    defused(`${signs[toneOf(message)]} ${parts.title}\n\n${plainBody(parts)}`);
  return {
    text: fitted(message, form, (text) => text.length <= 4_096),
    link_preview_options: { is_disabled: true },
  };
}

function markdown(message: AlertMessage, maxChars: number): string {
  const paragraph = ({ label, text }: Paragraph): string =>
    label === undefined ? escaped(text) : `${label}\n${fenced(text)}`;
  const form = ({ title, body }: Parts): string =>
    [`${signs[toneOf(message)]} **${escaped(title.trim())}**`, ...body.map(paragraph)].join('\n');
  return fitted(message, form, (text) => text.length <= maxChars);
}

const zeroWidthSpace = '\u200b';

/**
 * Breaks mentions with a zero-width space, since Mattermost cannot disable them and expands `<!here>` even in code.
 * `image@sha256` is left intact.
 */
const defused = (text: string): string =>
  text.replace(/(?<![\p{L}\p{N}])@|<(?=[!#])/gu, `$&${zeroWidthSpace}`);

/** Escapes anything that could start markup, an emoji, a link or a list. */
const escaped = (text: string): string =>
  defused(text)
    .replace(/^ +/gm, '')
    .replace(/[\\`*_~|[\]<>#&$]|:(?=\/\/|[\w+-]+:)|^[-+=]|(?<=^\d+)[.)]|(?<=www)\./gm, '\\$&');

/** Discord ends a block at three backticks anywhere, so a longer fence would not help. */
const fenced = (text: string): string =>
  ['```', defused(text).replace(/`(?=`)/g, `\`${zeroWidthSpace}`), '```'].join('\n');
