/** Gets one page of stored lines for a logs page. */
import { lineText } from '../api/cells/stream-frames.ts';
import { isMark, logName } from '../api/logs/log-filter.ts';
import type { FoundLine, FoundLog, MissingLogs } from '../api/logs/log-search.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Client } from '../client/client.ts';
import { searchLogs } from '../client/log-search.ts';
import type { LogLine } from './core/log-buffer.ts';
import type { StoredAnswer, StoredAsk } from './core/logs/stored-part.ts';

/** Caps a page's size, so it has fewer lines if they are very long. */
const charsMax = 8 * 1024 * 1024;

/** Fetches one page of stored logs. Never throws. */
export async function storedPage(
  client: Client,
  { query, count }: StoredAsk,
  signal: AbortSignal,
): Promise<StoredAnswer> {
  const logs = new Map<number, FoundLog>();
  const [lines, missing]: [LogLine[], MissingLogs[]] = [[], []];
  let [isCut, found, chars] = [false, 0, 0];
  try {
    for await (const message of searchLogs({ client, signal }, query)) {
      if (message.type === 'logs') for (const log of message.logs) logs.set(log.id, log);
      if (message.type === 'missing') missing.push(message.missing);
      if (message.type !== 'lines') continue;
      for (const line of message.lines) {
        lines.push(lineOf(line, logs.get(line.log)));
        found += Number(!isMark(line));
        chars += line.text.length;
      }
      if (query.tail === undefined && (found >= count || chars > charsMax))
        return { lines, missing, isWhole: false };
      for (; chars > charsMax; isCut = true) chars -= lines.shift()?.text.length ?? chars;
    }
  } catch (error) {
    return { lines: [], missing: [], isWhole: false, problem: messageOf(error) };
  }
  return { lines, missing, isWhole: !isCut && found < count };
}

function lineOf(line: FoundLine, log: FoundLog | undefined): LogLine {
  const { at, stream } = line;
  const from = { at, source: log === undefined ? '' : logName(log), cell: log?.cellId ?? '' };
  const isOutput = stream === 'stdout' || stream === 'stderr';
  return isOutput
    ? { ...from, stream, text: lineText(line) }
    : { ...from, stream: 'note', text: `-- ${line.text} --` };
}
