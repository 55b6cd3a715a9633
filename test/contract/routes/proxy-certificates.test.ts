/** Tests adding, replacing and removing certificates in a running HAProxy. */
import { expect, test } from 'vitest';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';
import { ask, curl, reason, route, sh, status, take } from './proxy-fixture.ts';

const it = test.skipIf(because(reason));
const routes = ['one.test', 'two.test', 'three.test', '*.wild.test'].map((host) => route(host, 'a'));

/**
 * Issues a certificate with the serial as its organisation. The blank lines in the PEM must not terminate HAProxy's
 * payload.
 */
async function issue(name: string, serial: string) {
  await sh(
    `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj '/O=${serial}/CN=${name}' -keyout key -out crt 2>&1
    { cat crt; echo; echo; cat key; } >'${name}.pem'`,
  );
  return { name, hosts: [name], serial };
}

async function serve(...certificates: object[]): Promise<void> {
  await take(routes, { certificates });
  await eventually(async () => expect((await ask('state')).gaps).toEqual([]));
}

/** Returns each name's certificate serial and its plain HTTP status. */
const met = (...labels: string[]) =>
  Promise.all(
    labels.map(async (label) => {
      const serial = /subject: O=(\w+)/.exec(await curl(`-v https://${label}.test/ 2>&1`))?.[1] ?? 'none';
      return `${serial} ${await status(`${label}.test`)}`;
    }),
  );
const pid = async () => (await ask('state')).pid;

it('adds, replaces and removes certificates without a reload, and keeps them after a restart', async () => {
  await serve();
  const worker = await pid();
  expect(await met('one', 'x.wild')).toEqual(['none 200', 'none 200']);
  const [one, two, wild] = [
    await issue('one.test', 'a1'),
    await issue('two.test', 'b1'),
    await issue('*.wild.test', 'w1'),
  ];
  await serve(one, two, wild);
  expect(await met('one', 'two', 'three', 'x.wild')).toEqual(['a1 308', 'b1 308', 'none 200', 'w1 308']);
  await serve(await issue('two.test', 'b2'), wild);
  const last = ['none 200', 'b2 308', 'w1 308'];
  expect(await met('one', 'two', 'x.wild')).toEqual(last);
  expect(await pid()).toBe(worker);
  expect(await sh('ls proxy/certificates | wc -l')).toBe('2');
  await ask('endAll');
  await ask('start');
  await eventually(async () => expect(await met('one', 'two', 'x.wild')).toEqual(last));
});

it('re-adds a removed certificate without a reload, even after an agent restart', async () => {
  await ask('agent', 30_000);
  const two = await issue('two.test', 'b3');
  await serve(await issue('one.test', 'a2'), two);
  const worker = await pid();
  await serve(two);
  await ask('agent', 30_000);
  await serve(await issue('one.test', 'a3'), await issue('two.test', 'b4'));
  expect([await met('one', 'two'), await pid()]).toEqual([['a3 308', 'b4 308'], worker]);
});

it('reloads when a command fails, and only then', async () => {
  const one = await issue('one.test', 'a4');
  await serve(one);
  const worker = await pid();
  // Leave a transaction open. HAProxy allows only one at a time.
  await ask('tell', 'new ssl cert other.pem');
  expect(await ask('tell', `set ssl cert other.pem <<\n${await sh('cat crt key')}\n`)).toContain('created');
  const two = await issue('two.test', 'b5');
  await serve(one, two);
  expect(await met('one', 'two')).toEqual(['a4 308', 'b5 308']);
  const next = await pid();
  expect(next).not.toBe(worker);
  await serve(one, two, await issue('three.test', 'c1'));
  expect([await met('three'), await pid()]).toEqual([['c1 308'], next]);
});

it('an invalid certificate does not block others in the same update', async () => {
  const certificates = [
    await issue('one.test', 'a6'),
    await issue('two.test', 'b6'),
    await issue('three.test', 'c6'),
  ];
  await serve();
  await sh('cp key two.test.pem');
  await take(routes, { certificates: certificates.map((one) => ({ ...one, serial: `${one.serial}x` })) });
  await eventually(async () =>
    expect((await ask('state')).gaps).toEqual([
      { certificate: 'two.test', reason: expect.stringContaining('HAProxy rejected it'), isUnderWay: false },
    ]),
  );
  expect(await met('one', 'two', 'three')).toEqual(['a6 308', 'none 200', 'c6 308']);
});
