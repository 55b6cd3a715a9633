/** What git, ssh and curl say, as one line with what to do. */
import { cleanLine } from '../../../base/core/clean-text.ts';

export const movedText = (url = 'its new URL'): string =>
  `the repository has moved. Repeat \`skep app follow\` with ${url}`;

/** GitLab redirects a URL without `.git`, though nothing has moved. */
export const redirectText = (url: string, target: string | undefined): string =>
  target === `${url.replace(/\/$/, '')}.git`
    ? `the git server wants .git at the end of the URL. Repeat \`skep app follow\` with ${target}`
    : movedText(target);

const known: readonly (readonly [RegExp, string])[] = [
  [
    /Host key verification failed|HOST IDENTIFICATION HAS CHANGED/,
    'the git server shows another host key than Skep knows. If that is right, repeat `skep app follow` with --host-key FINGERPRINT',
  ],
  [
    /Permission denied \(/,
    'the git server does not accept the key. Add it to the repository as a deploy key: `skep app status` shows it',
  ],
  [
    /could not read Username|Authentication failed|returned error: 40[13]/,
    'the git server wants a valid token. Repeat `skep app follow` with --token-stdin',
  ],
  [/returned error: 30\d/, movedText()],
  [
    /not appear to be a git repository|repository.* not found|could not be found/i,
    'the git server has no such repository, or hides it from this login',
  ],
  [
    /certificate (verification|problem)/i,
    'the certificate of the git server is not trusted. For a private CA, repeat `skep app follow` with --ca FILE, which must hold the CA that signed it',
  ],
  [/exec: git: not found|command .git.: No such/, 'git is not installed: apt-get install git'],
  [/ssh: not found|command .ssh-key\w+.: No such/, 'ssh is not installed: apt-get install openssh-client'],
];

export function gitReason(stderr: string): string {
  const first = stderr.split('\n').find((line) => line.trim() !== '') ?? 'git gave no reason';
  return (
    known.find(([form]) => form.test(stderr))?.[1] ??
    cleanLine(first.replace(/^(fatal|error): /, '').trim(), 300)
  );
}

/** The limits on the size of a file and on memory end a program of git in these ways. */
export const isOverLimit = (stderr: string): boolean =>
  /File too large|died of signal 25|out of memory|Cannot allocate memory/i.test(stderr);
