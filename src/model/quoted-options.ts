/**
 * The engine quotes the options of a volume or a log driver when it cannot use them, and they may hold a password. A
 * cell hides them by their values. But older cells do not, and records keep what they reported, even after the volume
 * is gone. So servers hide them by the engine's words whenever they read such text. The same holds for the arguments of
 * a check that has failed.
 */
import { shownLine, shownPath } from './shown-command.ts';

const ofDriver =
  /mount(?:ing| local) volume|VolumeDriver\.|logging driver|-address should be|read the log of/;

/** Up to the error of the kernel, or to the end of a text that was cut. */
const mountCall =
  /(?<=failed to mount local volume): mount .*?(?=: (?:no|not|bad|permission|invalid|connection|host|operation|protocol|network|input\/output|key|required|device|resource|stale) |$)/gs;
/** Of a URL only the host stays. Some log services take their token in the path. */
const url = /(?<=:\/\/)(?:[^\s/@]{1,512}@)?([^\s/"]*)[^\s"]*/g;
const pair = /(?<=(?:pass|token|secret|key)\w{0,16}[=:])[^\s,]+/gi;

export const withoutQuotedOptions = (text: string): string =>
  ofDriver.test(text) ? text.replace(mountCall, '').replace(url, '$1').replace(pair, '(hidden)') : text;

const ofCheck = /command '|HTTP request to '/;
/** The second form is that of a text that was cut. */
const checkCommand =
  /(?<=command ').{1,4096}?(?=' (?:exited with status|failed: ))|(?<=(?:unsuccessful|last): command ').+/gs;
const checkPath = /(?<=failed to make HTTP request to ').*?(?=' on port |$)/gs;

const withoutCheckArguments = (text: string): string =>
  text
    .replace(checkCommand, (line) => shownLine(line.split(' ')))
    .replace(checkPath, (path) => shownPath(path));

/** The fields in which records and cells keep a reason, or a sentence around it. */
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

/** `JSON.parse` for what may hold the reason of a failed start. */
export const parseReasons = (json: string): unknown =>
  ofDriver.test(json) || ofCheck.test(json) ? JSON.parse(json, revive) : JSON.parse(json);
