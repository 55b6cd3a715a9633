/**
 * Engine errors can quote volume or log driver options, including passwords. Cells redact them by value, but older
 * cells do not, and their reports stay in records even after the volume is gone. So servers also redact by pattern
 * whenever they read such text. The same applies to the arguments of a failed check.
 */
import { shownLine, shownPath } from './shown-command.ts';

const ofDriver =
  /mount(?:ing| local) volume|VolumeDriver\.|logging driver|-address should be|read the log of/;

/** Matches up to the kernel's error, or to the end of truncated text. */
const mountCall =
  /(?<=failed to mount local volume): mount .*?(?=: (?:no|not|bad|permission|invalid|connection|host|operation|protocol|network|input\/output|key|required|device|resource|stale) |$)/gs;
/** Keep only a URL's host, because some log services put their token in the path. */
const url = /(?<=:\/\/)(?:[^\s/@]{1,512}@)?([^\s/"]*)[^\s"]*/g;
const pair = /(?<=(?:pass|token|secret|key)\w{0,16}[=:])[^\s,]+/gi;

export const withoutQuotedOptions = (text: string): string =>
  ofDriver.test(text) ? text.replace(mountCall, '').replace(url, '$1').replace(pair, '(hidden)') : text;

const ofCheck = /command '|HTTP request to '/;
/** The second alternative matches truncated text. */
const checkCommand =
  /(?<=command ').{1,4096}?(?=' (?:exited with status|failed: ))|(?<=(?:unsuccessful|last): command ').+/gs;
const checkPath = /(?<=failed to make HTTP request to ').*?(?=' on port |$)/gs;

const withoutCheckArguments = (text: string): string =>
  text
    .replace(checkCommand, (line) => shownLine(line.split(' ')))
    .replace(checkPath, (path) => shownPath(path));

/** Fields in records and cell reports that may contain a failure reason. */
const reasons: ReadonlySet<string> = new Set([
  'crashReason',
  'failureReason',
  'rejectionReason',
  'reason',
  'said',
  'message',
  'text',
]);

const revive = (field: string, value: unknown): unknown =>
  typeof value === 'string' && reasons.has(field)
    ? withoutCheckArguments(withoutQuotedOptions(value))
    : value;

/** Like `JSON.parse`, but redacts credentials in failure reasons. */
export const parseReasons = (json: string): unknown =>
  ofDriver.test(json) || ofCheck.test(json) ? JSON.parse(json, revive) : JSON.parse(json);
