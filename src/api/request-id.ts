/**
 * Request IDs, the equivalent of Diego's trace IDs. They appear in logs and events on every host that a request
 * reaches.
 */
import { SkepError } from '../base/core/errors.ts';

const requestIdMaxChars = 64;

/** @param source the header or environment variable that the ID came from */
export function checkedRequestId(text: string, source: string): string {
  if (/^[a-z\d][\w.:-]*$/i.test(text) && text.length <= requestIdMaxChars) return text;
  const message = `${source} must be 1 to ${requestIdMaxChars} letters, digits, "_", "-", "." or ":", and start with a letter or digit`;
  throw new SkepError('InvalidRequest', message, {
    field: source,
    hint: 'omit the value to generate a request ID automatically',
  });
}
