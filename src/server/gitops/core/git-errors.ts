/** Turns git, ssh and curl errors into one-line messages with a suggested fix. */
import { cleanLine } from '../../../base/core/clean-text.ts';

export const movedText = (url = 'its new URL'): string =>
  `the repository has moved. Run 'skep app follow' again with ${url}`;

/** GitLab redirects a URL without `.git`, though nothing has moved. */
export const redirectText = (url: string, target: string | undefined): string =>
  target === `${url.replace(/\/$/, '')}.git`
    ? `the Git server requires the URL to end in .git. Run 'skep app follow' again with ${target}`
    : movedText(target);

const known: readonly (readonly [RegExp, string])[] = [
  [
    /Host key verification failed|HOST IDENTIFICATION HAS CHANGED/,
    "the Git server's host key has changed. If this is expected, run 'skep app follow' again with --host-key FINGERPRINT",
  ],
  [
    /Permission denied \(/,
    "the Git server rejected the SSH key. Run 'skep app status' to see the public key, and add it to the repository as a deploy key",
  ],
  [
    /could not read Username|Authentication failed|returned error: 40[13]/,
    "the Git server requires a valid token. Run 'skep app follow' again with --token-stdin",
  ],
  [/returned error: 30\d/, movedText()],
  [
    /not appear to be a git repository|repository.* not found|could not be found/i,
    'the repository does not exist, or these credentials cannot access it',
  ],
  [
    /certificate (verification|problem)/i,
    "the Git server's certificate is not trusted. If it is signed by a private CA, run 'skep app follow' again with --ca FILE",
  ],
  [/exec: git: not found|command .git.: No such/, 'git is not installed. To install it: apt-get install git'],
  [
    /ssh: not found|command .ssh-key\w+.: No such/,
    'ssh is not installed. To install it: apt-get install openssh-client',
  ],
];

export function gitReason(stderr: string): string {
  const first =
    stderr.split('\n').find((line) => line.trim() !== '') ?? 'git failed without an error message';
  return (
    known.find(([form]) => form.test(stderr))?.[1] ??
    cleanLine(first.replace(/^(fatal|error): /, '').trim(), 300)
  );
}

/** Matches the errors that git prints when it hits the file size or memory limit. */
export const isOverLimit = (stderr: string): boolean =>
  /File too large|died of signal 25|out of memory|Cannot allocate memory/i.test(stderr);
