/** Removes container output from an alert, for channels that did not ask for log lines. */
import type { AlertMessage } from '../../../api/alerts/alert-message.ts';

/** The reason for a crash or a failed check ends with what the container printed. */
const output =
  /(?:; last output|(?<=\bexit \d+|\bexited|killed by \w+|health check (?:never passed|failed)|never healthy after [\d.]+s|became unhealthy)): .*/s;

const withoutQuote = (text: string): string => text.replace(output, '');

export const withoutOutput = (message: AlertMessage): AlertMessage => ({
  ...message,
  title: withoutQuote(message.title),
  text: withoutQuote(message.text),
  affected: message.affected.map(withoutQuote),
  lastLines: [],
});
