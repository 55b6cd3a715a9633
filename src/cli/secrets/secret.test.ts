import { expect, test } from 'vitest';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { readValue } from '../../server/secrets/values.ts';

const fixture = cliFixture();

async function skep(words: string, typed: readonly string[] = [], terminal = false) {
  const run = fixture.start(words.split(' '), { terminal });
  for (const text of [...typed, undefined]) run.stdin.type(text);
  return { code: await run.code, out: run.out.text, err: run.err.text, rawModes: run.stdin.rawModes };
}

const stored = async (version: number): Promise<string> => {
  const store = { bbs: fixture.api.bbs, vault: testVault() };
  return String(await readValue(store, { kind: 'secret', name: 'db' }, version, fixture.api.signal));
};
const web = () => fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value;

test.each(['\uFEFFa = 1\r\nb = 2\r\n', ' no end ', 'a\0b\n\n'])('%j is kept byte for byte', async (text) => {
  await skep('secret set db', [text]);
  await skep('file set db', [text]);
  expect(await stored(1)).toBe(text);
  expect((await skep('file cat db')).out).toBe(text);
});

test('creates a version for a rollback but not for an unchanged value', async () => {
  expect((await skep('secret set db', ['one\n'])).err).toContain('trailing newline');
  expect((await skep('secret set db', ['one\n'])).out).toContain('nothing was changed');
  await skep('secret set db', ['two']);
  await skep('secret rollback -y db');
  expect(await stored(3)).toBe('one\n');
  expect((await skep('secret history db')).out).toMatch(/\n3 \(same as 1\) .*\n2 .*\n1 /);
});

test('accepts a value of the maximum size', async () => {
  await skep('secret set db', ['x'.repeat(512_000)]);
  expect(await stored(1)).toHaveLength(512_000);
});

test.each([
  ['secret set db', 'is larger than 500 KiB', 'hunter2 '.repeat(250_000)],
  ['secret set db --from-file /dev/zero', 'is larger than 500 KiB', ''],
  ['secret set db --from-file /no/such', 'no such file', ''],
  ['secret set db', 'add --allow-empty', ''],
  ['secret set db hunter2', 'pass the value on standard input', ''],
  ['secret set db=hunter2', 'pass the value on standard input', ''],
  ['secret set ../db', 'may only contain', 'hunter2'],
  ['run web app --secret db=hunter2', 'expects the name of a stored secret', ''],
  ['run web app --secret db', 'skep secret set db < FILE', ''],
  ['run web app --secret db,mode=4755', '--secret mode', ''],
  ['run web app --secret db,owner=me', 'unknown option "owner"', ''],
  ['run web app --file db:/a:/b', '--file path', ''],
  ['run web app --file db:/a/../b', '--file path', ''],
  ['run web app --secret db,env=A,signal=HUP', 'env cannot be combined with path', ''],
  ['run web app --secret a:/x --file b:/x', 'secret a and file b both target /x', ''],
  ['run web app --secret a,env=A -e A=1', 'both target $A', ''],
  ['task run job app --secret db,signal=HUP', 'cannot set a signal', ''],
])('rejects %s: %s', async (words, reason, input) => {
  const { code, err } = await skep(words, [input]);
  expect(code).not.toBe(0);
  expect(err).toContain(reason);
  expect(err).not.toContain('hunter2');
  expect(fixture.api.replica.state.secrets.size).toBe(0);
});

test('prompts twice on a terminal without echoing', async () => {
  const run = fixture.start(['secret', 'set', 'db'], { terminal: true });
  run.stdin.type('wrong\x15hunterä\x7f2\r');
  await expect.poll(() => run.err.text).toContain('Confirm value');
  run.stdin.type('hunter2\r');
  expect(await run.code).toBe(0);
  expect(await stored(1)).toBe('hunter2');
  expect(run.err.text + run.out.text).not.toContain('hunter');
  expect(run.stdin.rawModes).toEqual([true, false]);
});

test.each([
  ['secret set db', 'abc\x03', 'nothing was changed'],
  ['secret set db', 'line 1\rline 2\r', 'a line break'],
  ['secret set db --no-input', '', 'from a terminal'],
  ['file set db', '', 'from a terminal'],
])('on a terminal, %s with %j stores nothing', async (words, typed, reason) => {
  const { err, rawModes } = await skep(words, [typed], true);
  expect(err).toContain(reason);
  expect(rawModes.at(-1)).not.toBe(true);
  expect(fixture.api.replica.state.secrets.size).toBe(0);
});

test('update, diff and rollback track secret versions', async () => {
  for (const name of ['db', 'key']) await skep(`secret set ${name}`, ['one']);
  const made = await skep('run -d -n 0 web app --secret db:/db,uid=70 --secret key,env=KEY');
  expect(made.err).toContain("'docker inspect' shows them");
  for (const name of ['db', 'key']) await skep(`secret set --no-update ${name}`, ['two']);
  expect((await skep('secret ls')).out).toContain('web (still on version 1)');
  await skep('update -dy web --secret db');
  const key = { name: 'key', version: 1, env: 'KEY' };
  expect(web()?.secrets).toEqual([{ name: 'db', version: 2, path: '/db', uid: 70 }, key]);
  expect((await skep('diff web')).out).toMatch(/secret db.*version 1 at \/db, uid 70.*version 2 at/s);
  await skep('rollback -dy --take-over web 1');
  expect(web()?.secrets?.[0]?.version).toBe(1);
  await skep('update -dy --take-over web --secret-rm db');
  expect(web()?.secrets).toEqual([key]);
  expect((await skep('secret rm -y db')).err).toContain('secret db is in use by web');
  await skep('update -dy --take-over web --no-secret');
  expect(web()).not.toHaveProperty('secrets');
});
