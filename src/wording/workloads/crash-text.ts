/** Short crash descriptions. The CLI imports this module, so it must not load the schemas. */

import type { CrashCause, CrashCode } from '../../model/crash-cause.ts';
import { killedStatus } from '../../model/exit-status.ts';
import { lastWords } from '../../model/last-words.ts';
import type { Task } from '../../model/task.ts';

/**
 * Returns text such as `exit 3: cannot open /etc/mailer.conf`.
 * @param count the number of crashes
 */
export function crashText(cause: CrashCause | undefined, count = 1): string {
  if (cause === undefined) return 'crashed';
  const say = Object.hasOwn(crashes, cause.code) ? crashes[cause.code as CrashCode] : crashes.exited;
  return `${cause.sidecar === undefined ? '' : `sidecar ${cause.sidecar}: `}${say(cause, count)}`;
}

const andSaid = (what: string, said: string): string => (said === '' ? what : `${what}: ${said}`);
const wordsOf = ({ said = '', line }: CrashCause): string => line ?? lastWords(said.split('\n'));

function exitedText(cause: CrashCause): string {
  const { status, signal } = cause;
  const how =
    signal === undefined ? (status === undefined ? 'exited' : `exit ${status}`) : `killed by ${signal}`;
  return andSaid(how, wordsOf(cause));
}

/** The kernel may have killed only a child process, in which case the main process exits with its own status. */
function outOfMemoryText(cause: CrashCause, count: number): string {
  const text = `out of memory${count < 2 ? '' : ` ${often(count)}`}${cause.step === undefined ? '' : ` in ${cause.step}`}`;
  if (cause.status === undefined || cause.status === killedStatus) return text;
  return `${text}, then ${exitedText(cause)}`;
}

/**
 * Shortens `Get "https://registry.example.com/v2/": dial tcp: lookup …: no such host` to `registry.example.com: no such
 * host`.
 */
function registryText(said: string): string {
  const [, host, chain] = /^(?:Get|Head) "?https?:\/\/([^/"\s]+)[^"\s]*?"?: (.+)$/.exec(said) ?? [];
  return host === undefined || chain === undefined ? said : `${host}: ${chain.split(': ').at(-1)}`;
}

const crashes: Readonly<Record<CrashCode, (cause: CrashCause, count: number) => string>> = {
  exited: exitedText,
  'out-of-memory': outOfMemoryText,
  vanished: () => 'container was removed unexpectedly',
  'start-timeout': (cause) => andSaid('health check never passed', wordsOf(cause)),
  'check-failed': (cause) => andSaid('health check failed', wordsOf(cause)),
  'step-failed': (cause) => wordsOf(cause) || 'a step failed',
  'no-result': ({ said = '' }) => andSaid('failed to fetch result', said),
  'image-not-found': ({ line }) => line ?? 'image not found',
  'image-login': ({ line }) => line ?? 'image requires registry credentials',
  'image-platform': ({ line }) => line ?? 'image was built for another CPU architecture',
  'image-unreachable': (cause) => andSaid('failed to pull image', registryText(wordsOf(cause))),
  'image-name': () => 'invalid image name',
  'port-taken': ({ port }) => `${port === undefined ? 'a host port' : `host port ${port}`} is in use`,
  command: (cause) => andSaid('command not found in the image', wordsOf(cause)),
  user: (cause) => andSaid('user not found in the image', wordsOf(cause)),
  'disk-full': () => 'host disk is full',
  refused: (cause) => wordsOf(cause) || 'the container engine refused to start it',
};

const often = (count: number): string => (count === 2 ? 'twice' : `${count} times`);

interface Crashed {
  readonly crashCause?: CrashCause | undefined;
  readonly crashReason?: string | undefined;
}

/** Describes a record's last crash. Older cells store only a plain-text reason. */
export const lastCrashText = ({ crashCause, crashReason = 'unknown reason' }: Crashed): string =>
  crashCause === undefined ? crashReason : crashText(crashCause);

/** Adds the image name to image-related failures, because it is not shown next to a task's failure reason. */
export function taskFailureText({ crashCause, failureReason: crashReason, image }: Task): string {
  const text = lastCrashText({ crashCause, crashReason });
  const [name = image] = image.split('@');
  return crashCause?.code.startsWith('image-') && !text.includes(name) ? `${text} (${name})` : text;
}
