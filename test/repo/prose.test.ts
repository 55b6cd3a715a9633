/**
 * Causes are data (model/crash-cause.ts, refusal-cause.ts, move-cause.ts): nothing looks for words in a sentence that another
 * part of this program wrote, for then whoever rewords it changes what that does. To find a sentence one looks for two of its
 * words in a row, so that is what this refuses. Code that takes a sentence apart in another way is for a reviewer to find.
 */
import { expect, test } from 'vitest';
import { isTest, type Source, sources, withoutComments } from './sources.ts';

/** Who may, because there is nothing but words to go by. */
const readers: Readonly<Record<string, string>> = {
  'src/model/last-words.ts': 'what programs write before they end',
  'src/model/old-reason.ts': 'records of older releases have only the sentence',
  'src/agent/docker/': 'what engines say',
  'src/agent/host/': 'files of the kernel, other programs',
  'src/agent/core/cgroup-files.ts': 'files of the kernel',
  'src/agent/steps/container-http.ts': 'what nc says',
  'src/agent/forward/relays.ts': 'what nc says',
  'src/agent/steps/core/unpack-error.ts': 'what mkdir and tar say',
  'src/agent/volumes/core/restic-text.ts': 'what restic and ssh say',
  'src/agent/volumes/core/tar-text.ts': 'what tar says',
  'src/router/kernel/': 'what iptables and conntrack say',
  'src/router/routes/proxy/haproxy-process.ts': 'what the master of HAProxy says',
  'src/store/etcd/': 'what etcd says',
  'src/store/core/etcd-': 'what etcd says',
  'src/cli/applications/build-docker.ts': 'what the docker command says',
  'src/cli/run/user-engine.ts': 'what the docker command says',
  'src/cli/copy/read-tar.ts': 'what tar-stream says',
  'src/cli/hosts/core/ssh-words.ts': 'what ssh says',
  'src/cli/hosts/core/tunnel-words.ts': 'what ssh says',
  'src/cli/usage.ts': 'what commander says of an option',
  'src/client/request.ts': 'a server of an older release has only a sentence for a route that it lacks',
  'src/agent/sinks/loki.ts': 'what Loki says about the lines that it refuses',
  'src/api/failure-text.ts': 'what OpenSSL says; nodemailer replaces its codes',
  'src/server/follow/core/git-errors.ts': 'what git, ssh and curl say',
  'src/server/follow/git/system-git.ts': 'what Node says when its memory runs out',
  'src/server/views/hub.ts': 'what re2 says of an expression',
  'src/api/status/event-text.ts':
    'it shortens what older servers say; a sentence that it does not know stays long',
  'src/tui/core/details/event-lines.ts':
    'whether to say the type of an event before it; either way reads well',
};

const twoWords = '[a-z]{2,} (?:\\((?:\\?:)?)?[a-z]{2,}';
const inText = new RegExp(
  `\\.(?:includes|startsWith|endsWith|indexOf|lastIndexOf|split|replace|replaceAll|match|search)\\(\\s*(['"\`])[^'"\`]*${twoWords}`,
);
const inPattern = new RegExp(
  `/(?:\\\\.|[^/\\\\\\n])*${twoWords}(?:\\\\.|[^/\\\\\\n])*/[a-z]*(?:\\.(?:test|exec)\\(|[,)\\]])`,
);

const readsProse = ({ path, text }: Source): string[] =>
  withoutComments(text)
    .split('\n')
    .flatMap((line, index) =>
      inText.test(line) || inPattern.test(line) ? [`${path}:${index + 1} looks for words in a sentence`] : [],
    );

const code = sources('src').filter(({ path }) => !isTest(path));
const mayRead = (path: string): boolean => Object.keys(readers).some((reader) => path.startsWith(reader));

test('no part of the program looks for words in the sentences of another', () => {
  expect(code.filter(({ path }) => !mayRead(path)).flatMap(readsProse)).toEqual([]);
});

test('whoever may does', () => {
  const reading = code.filter((file) => readsProse(file).length > 0).map(({ path }) => path);
  const idle = Object.keys(readers).filter((reader) => !reading.some((path) => path.startsWith(reader)));
  expect(idle).toEqual([]);
});

test.each([
  'if (/^failed to (create|run) container/.test(reason)) return;',
  "if (reason.includes('(out of memory)')) return;",
  "const short = message.replace(/^insufficient resources: /, '');",
  'const byItself = /^Exited with status 0\\b/.exec(reason);',
  'return lrp.crashReason?.startsWith(`cannot pull ${image}, no such host`);',
])('bites on %s', (text) => expect(readsProse({ path: 'x', text })).toHaveLength(1));

test.each([
  "const words = line.split(' ');",
  "return 'failed to create container';",
  "if (cause.code === 'out-of-memory') return `it ran out of memory`;",
  '// never reason.includes("out of memory")',
])('lets %s be', (text) => expect(readsProse({ path: 'x', text })).toEqual([]));
