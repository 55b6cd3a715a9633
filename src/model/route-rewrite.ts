/** How a route changes the path of a request. Only HAProxy runs the expression. */
import { z } from 'zod';

const escaped = String.raw`\\[dDwWsS!-/:-@[-\x60{-~]`;
const set = String.raw`\[(?!\^\])\^?(?:${escaped}|[^[\]\\])+\]`;
const repeat = String.raw`(?:[*+?]|\{\d{1,3}(?:,\d{0,3})?\})\??`;
/** What PCRE, Go and JavaScript read alike. No part of it can raise the limit that the edge sets for a match. */
const piece = new RegExp(
  String.raw`\(\?:|\((?![?*])|\\[bB]|[|^$]|(?:${escaped}|${set}|[^[({*+?\\])(?:${repeat})?`,
  'gy',
);

/** HAProxy has nine, and the edge needs two. */
const mostGroups = 7;
export const ignoresCase = '(?i)';

/** The number of groups of the expression, or what is wrong with it. */
export function groupsOf(expression: string): number | string {
  const text = expression.startsWith(ignoresCase) ? expression.slice(ignoresCase.length) : expression;
  const pieces: string[] = text.match(piece) ?? [];
  const rest = text.slice(pieces.join('').length);
  if (rest !== '')
    return `has unsupported syntax at "${rest.slice(0, 12)}". Use literal characters, [sets], (groups), |, ^, $, and the quantifiers *, +, ? and {1,3}`;

  try {
    new RegExp(text);
  } catch (error) {
    return `is not a valid regular expression: ${String(error).split(': ').at(-1)?.toLowerCase()}`;
  }

  const groups = pieces.filter((piece) => piece === '(').length;
  return groups > mostGroups
    ? `has more than ${mostGroups} capture groups. Use non-capturing groups, (?:…), where the replacement does not refer to them`
    : groups;
}

/** Edge hosts see a path as it was sent. */
function withEscape(message: string, text: unknown): string {
  const [sign] = /[^!-~]/u.exec(String(text)) ?? [];
  return sign === undefined || /\p{C}/u.test(sign)
    ? message
    : `${message}. Encode ${sign === ' ' ? 'a space' : sign} as ${encodeURI(sign)}`;
}

export const rewriteSchema = z
  .strictObject({
    /** A regular expression. It sees the path as it was sent, without the query. */
    from: z
      .string()
      .max(256)
      .regex(/^[!-~]+$/, {
        error: ({ input }) => withEscape('may only contain printable ASCII without spaces', input),
      }),
    /** Replaces the first part of the path that matches. `$1` to `$7` stand for the groups. */
    to: z
      .string()
      .max(256)
      .regex(/^([\w/.~!&'()*+,;=:@-]|%[\dA-Fa-f]{2}|\$[1-9])*$/, {
        error: ({ input }) =>
          String(input).includes('?')
            ? 'contains ?, but only the path can be rewritten. The query string is passed on unchanged'
            : withEscape('must be a path, such as /new/$1', input),
      }),
  })
  .superRefine(({ from, to }, context) => {
    const refuse = (key: string, message: string) =>
      context.addIssue({ code: 'custom', path: [key], message });
    const groups = groupsOf(from.slice(0, 256));
    if (typeof groups === 'string') return refuse('from', groups);
    const missing = to.match(/\$\d/g)?.find((reference) => Number(reference[1]) > groups);
    if (missing !== undefined)
      refuse('to', `refers to ${missing}, but the regular expression has no such capture group`);
  });
export type Rewrite = Readonly<z.infer<typeof rewriteSchema>>;
