/** Path rewrite rules for routes. Only HAProxy executes the regular expressions. */
import { z } from 'zod';

const escaped = String.raw`\\[dDwWsS!-/:-@[-\x60{-~]`;
const set = String.raw`\[(?!\^\])\^?(?:${escaped}|[^[\]\\])+\]`;
const repeat = String.raw`(?:[*+?]|\{\d{1,3}(?:,\d{0,3})?\})\??`;
/** The syntax common to PCRE, Go and JavaScript. None of it can raise the edge's match limit. */
const piece = new RegExp(
  String.raw`\(\?:|\((?![?*])|\\[bB]|[|^$]|(?:${escaped}|${set}|[^[({*+?\\])(?:${repeat})?`,
  'gy',
);

/** HAProxy supports nine capture groups, and the edge uses two. */
const mostGroups = 7;
export const ignoresCase = '(?i)';

/** Returns the number of capture groups, or an error message. */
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

/** Adds a percent-encoding hint, because edge hosts match the undecoded path. */
function withEscape(message: string, text: unknown): string {
  const [sign] = /[^!-~]/u.exec(String(text)) ?? [];
  return sign === undefined || /\p{C}/u.test(sign)
    ? message
    : `${message}. Encode ${sign === ' ' ? 'a space' : sign} as ${encodeURI(sign)}`;
}

export const rewriteSchema = z
  .strictObject({
    /** A regular expression, matched against the undecoded path without the query string. */
    from: z
      .string()
      .max(256)
      .regex(/^[!-~]+$/, {
        error: ({ input }) => withEscape('may only contain printable ASCII without spaces', input),
      }),
    /** Replaces the first match. `$1` to `$7` refer to capture groups. */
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
