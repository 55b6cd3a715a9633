/** Explains YAML errors. The parser's own messages are hard to read and may quote a line with a password. */
import type { ErrorCode, YAMLError } from 'yaml';
import { checkPastedYaml } from './pasted.ts';
import { GivenUp, Report } from './report.ts';

export const maxDepth = 64;
export const tooDeep = `Values are nested more than ${maxDepth} levels deep here.`;
export const quoteIt = 'If the character is part of a value, put the value in quotes.';

const reasons: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: 'This line is indented with a tab. YAML requires spaces.',
  BAD_INDENT: 'This line is not aligned with the lines above it, or a bracket is not closed.',
  BAD_DQ_ESCAPE: 'Invalid escape sequence. Use \\\\ for a backslash, or use single quotes.',
  BAD_SCALAR_START: `An unquoted value cannot start with this character. ${quoteIt}`,
  BLOCK_AS_IMPLICIT_KEY: `This line has a second ": ", or the next line is indented too far. ${quoteIt}`,
  DUPLICATE_KEY: 'Duplicate key. Remove one of them.',
  MISSING_CHAR: 'Missing closing quote, closing bracket, comma, "-", or ": " after a key.',
  MULTILINE_IMPLICIT_KEY: 'A key must be followed by ": ". Check the colon, space and indentation.',
  MULTIPLE_DOCS: 'A second YAML document starts here. Remove the "---" separator.',
  RESOURCE_EXHAUSTION: tooDeep,
};

export function reasonOf({ code, pos: [at] }: Pick<YAMLError, 'code' | 'pos'>, source: string): string {
  // Cron expressions often start with `*`.
  const line = source.slice(source.lastIndexOf('\n', at) + 1, at + 2);
  if (code !== 'TAB_AS_INDENT' && /^[^'"#]*[:-] +\*[/ ,.]/.test(line))
    return `"*" starts an alias in YAML. ${quoteIt}`;
  return reasons[code] ?? 'Invalid YAML syntax. Check the indentation, quotes and brackets.';
}

/** Finds the first character substituted by a chat app or word processor. The parser would only fail further on. */
export function pastedIn(source: string): { readonly line: number; readonly text: string } | undefined {
  const report = new Report();
  try {
    checkPastedYaml(source, '', report);
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
  }
  return report.findings.find(({ severity }) => severity === 'refused');
}
