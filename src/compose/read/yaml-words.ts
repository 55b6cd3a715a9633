/** Why a text is no valid YAML. The parser's own messages are hard to read, and may repeat a line with a password. */
import type { ErrorCode, YAMLError } from 'yaml';
import { checkPastedYaml } from './pasted.ts';
import { GivenUp, Report } from './report.ts';

export const maxDepth = 64;
export const tooDeep = `Values are nested more than ${maxDepth} levels deep here.`;
export const quoteIt = 'If it belongs to a value, put the value in quotes.';

const reasons: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: 'This line is indented with a tab. YAML allows only spaces there.',
  BAD_INDENT: 'This line does not line up with the lines above it, or a bracket is not closed.',
  BAD_DQ_ESCAPE: 'YAML does not know this backslash sequence. Write \\\\, or use single quotes.',
  BAD_SCALAR_START: `A value may not start with this character. ${quoteIt}`,
  BLOCK_AS_IMPLICIT_KEY: `This line has a second ": ", or the next line is indented too far. ${quoteIt}`,
  DUPLICATE_KEY: 'This key is there twice. Keep one of the two.',
  MISSING_CHAR: 'A closing quote or bracket, a comma, a "-" or the ": " after a key is missing here.',
  MULTILINE_IMPLICIT_KEY: 'A key needs ": " after it. Check the colon, the space and the indentation.',
  MULTIPLE_DOCS: 'A second document begins here. Remove the line with "---".',
  RESOURCE_EXHAUSTION: tooDeep,
};

export function reasonOf({ code, pos: [at] }: Pick<YAMLError, 'code' | 'pos'>, source: string): string {
  // The times of cron often begin with a star.
  const line = source.slice(source.lastIndexOf('\n', at) + 1, at + 2);
  if (code !== 'TAB_AS_INDENT' && /^[^'"#]*[:-] +\*[/ ,.]/.test(line))
    return `"*" starts an alias in YAML. ${quoteIt}`;
  return (
    reasons[code] ?? 'YAML does not expect this here. Check the indentation, the quotes and the brackets.'
  );
}

/** The first thing that a chat or a word processor has put into the text. The parser stumbles over it only later. */
export function pastedIn(source: string): { readonly line: number; readonly text: string } | undefined {
  const report = new Report();
  try {
    checkPastedYaml(source, '', report);
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
  }
  return report.findings.find(({ severity }) => severity === 'refused');
}
