/** Tests service names with real DNS servers in a dedicated network namespace. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { checkDnsmasq } from '../../../src/daemon/program-doctor.ts';
import { copyPackage, doctorLimits } from '../../kit/networking/package-copy.ts';
import { because, noRoot } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const installed = copyPackage('dnsmasq', 'libnettle');
const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** Mirrors the production nftables rules for port 53. */
const rules = ['udp', 'tcp'].flatMap((protocol) => [
  `add map ip skep ${protocol}-endpoints { typeof ip daddr . ${protocol} dport . numgen random mod 65536 : ip daddr . ${protocol} dport; }`,
  ...[1, 2].map(
    (n) => `add element ip skep ${protocol}-endpoints { 198.19.0.${n} . 53 . 0 : 198.19.0.${n} . 7453 }`,
  ),
  `add rule ip skep out ${protocol} dport 53 dnat ip to ip daddr . ${protocol} dport . numgen random mod 1 map @${protocol}-endpoints`,
]);
const table = [
  'add table ip skep',
  'add chain ip skep out { type nat hook output priority -110; }',
  'add map ip skep name-ports { type ipv4_addr : inet_service; }',
  'add rule ip skep out udp dport 53 dnat ip to ip daddr : ip saddr map @name-ports',
  ...rules,
];

interface Program {
  ask(...deed: string[]): Promise<unknown>;
}

let folder: string;
let holder: ChildProcess;
let stranger: ChildProcess;
const holdPort = "require('dgram').createSocket('udp4').bind(31400, () => console.log())";
const inside = (): string[] => ['nsenter', `--net=/proc/${holder.pid}/ns/net`];

function startProgram(): Program {
  const [command = '', ...args] = inside();
  const words = [process.execPath, file('names-program.ts'), join(folder, 'network')];
  const all = [...args, ...words, file('../../../packaging/dns-steer.sh'), join(folder, 'host.conf')];
  const child = spawn(command, all, { stdio: ['pipe', 'pipe', 'inherit'] });
  child.stdin.on('error', () => undefined);
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async ask(...deed) {
      child.stdin.write(`${JSON.stringify(deed)}\n`);
      const { value, done } = await answers.next();
      if (done) throw new Error(`the program ended before it answered ${deed.join(' ')}`);
      return JSON.parse(value) as unknown;
    },
  };
}

function service(guid: string, last: number, more: object = {}): object {
  const names = [guid];
  return { guid, application: 'shop', address: `198.19.1.${last}`, names, instances: [], ...more };
}

const instance = { index: 0, instanceGuid: 'i', cell: 'a', ready: true, address: '198.19.1.9', ports: [] };
const services = [
  service('db', 1, { names: ['db', 'my_sql', 'bank.skep.internal'], instances: [instance] }),
  service('ledger', 2, { application: 'Bank' }),
  service('bank_sql', 3, { application: 'Bank', names: ['my_sql'] }),
];

let program: Program;

/** Queries the DNS server for a container's view. */
async function seenBy(
  container: string,
  type: string,
  name: string,
  server = '198.19.0.1',
): Promise<unknown> {
  return await program.ask('lookup', `${server}:${await program.ask('port', container)}`, type, name);
}

describe.skipIf(because(noRoot))('service DNS', () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skep-names-'));
    writeFileSync(join(folder, 'host.conf'), 'search corp.example\n');
    holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await once(holder.stdout as NodeJS.ReadableStream, 'data');
    const [command = '', ...args] = inside();
    const run = (script: string, input = ''): void => {
      execFileSync(command, [...args, 'sh', '-euc', script], {
        input,
        stdio: ['pipe', 'inherit', 'inherit'],
      });
    };
    run('ip link set lo up; for n in 1 2; do ip address add 198.19.0.$n/32 dev lo; done');
    run('nft -f -', `${table.join('\n')}\n`);
    // Occupy the first view port with another program.
    stranger = spawn(command, [...args, process.execPath, '-e', holdPort], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(stranger.stdout as NodeJS.ReadableStream, 'data');
    program = startProgram();
    execFileSync('mkdir', ['-p', join(folder, 'network')]);
    writeFileSync(join(folder, 'network/range'), '198.19.0.0/16 198.19.0.1 198.19.0.2\n');
    expect(await program.ask('serve', JSON.stringify(services))).toEqual([]);
    for (const server of ['198.19.0.1', '198.19.0.2']) {
      await eventually(async () => {
        const answer = await program.ask('lookup', server, 'A', 'db.shop.skep.internal');
        expect(answer, `${await program.ask('log')}`).toEqual(['198.19.1.1']);
      });
    }
  });

  afterAll(async () => {
    await program.ask('leave');
    for (const name of readdirSync(join(folder, 'network/dns')).filter((one) => one.endsWith('.pid')))
      process.kill(Number(readFileSync(join(folder, 'network/dns', name), 'utf8')), 'SIGKILL');
    stranger.kill();
    holder.stdin?.end();
    rmSync(folder, { recursive: true, force: true });
  });

  it.each([
    ['A', 'db.shop.skep.internal', ['198.19.1.1']],
    ['A', 'my_sql.shop.skep.internal', ['198.19.1.1']],
    ['A', '0.db.shop.skep.internal', ['198.19.1.9']],
    ['A', 'ledger.bank.skep.internal', ['198.19.1.2']],
    ['A', 'DB.Shop.Skep.Internal', ['198.19.1.1']],
    ['AAAA', 'db.shop.skep.internal', 'ENODATA'],
    ['A', 'typo.shop.skep.internal', 'ENOTFOUND'],
    ['A', 'db.bank.skep.internal', 'ENOTFOUND'],
  ])('resolves %s %s to %j', async (type, name, expected) => {
    for (const server of ['198.19.0.1', '198.19.0.2']) {
      expect(await program.ask('lookup', server, type, name)).toEqual(expected);
    }
  });

  it('skips a port that another program is using', async () => {
    for (const name of ['shop', 'bank', 'own'])
      expect(await program.ask('port', name)).toBeGreaterThan(31_400);
    expect(`${await program.ask('log')}`).not.toContain('names.view_failed');
  });

  // There is no upstream server here, so a forwarded name returns neither ENODATA nor ENOTFOUND.
  it.each([
    ['shop', 'A', 'my_sql', ['198.19.1.1']],
    ['bank', 'A', 'my_sql', ['198.19.1.3']],
    ['shop', 'A', '0.DB', ['198.19.1.9']],
    ['shop', 'AAAA', 'db', 'ENODATA'],
    ['shop', 'AAAA', 'tasks.db', 'ENODATA'],
    ['shop', 'A', 'ledger', 'ENOTFOUND'],
    ['shop', 'AAAA', 'typo', 'ENOTFOUND'],
    ['bank', 'A', 'db.shop.skep.internal', ['198.19.1.1']],
    // This is a subdomain of a name in the view.
    ['shop', 'A', 'ledger.bank.skep.internal', ['198.19.1.2']],
    ['own', 'A', 'db', ['198.19.1.1']],
    ['own', 'AAAA', 'db', 'ENODATA'],
    ['own', 'A', 'printer', 'EREFUSED'],
    ['own', 'A', 'printer.db', 'EREFUSED'],
    ['own', 'A', 'typo.shop.skep.internal', 'ENOTFOUND'],
  ])('for the container %s, resolves %s %s to %j', async (container, type, name, expected) => {
    for (const server of ['198.19.0.1', '198.19.0.2'])
      expect(await seenBy(container, type, name, server)).toEqual(expected);
  });

  it('resolves short names through libc, only within their application', async () => {
    expect(await program.ask('getent', 'shop', 'db')).toBe('198.19.1.1');
    expect(await program.ask('getent', 'shop', '0.db')).toBe('198.19.1.9');
    expect(await program.ask('getent', 'bank', 'db')).toBe('');
    expect(await program.ask('getent', 'bank', 'db.shop.skep.internal')).toBe('198.19.1.1');
  });

  it('writes world-readable files', () => {
    for (const path of ['names/shop', 'containers/shop', 'dns/1.conf']) {
      expect(statSync(join(folder, 'network', path)).mode & 0o777).toBe(0o644);
    }
    expect(readFileSync(join(folder, 'network/containers/shop'), 'utf8')).toContain(
      'search shop.skep.internal corp.example\n',
    );
  });

  it('keeps resolving while dnsmasq is updated', async () => {
    const dns = join(folder, 'network/dns');
    const doctor = async () => (await checkDnsmasq(dns, doctorLimits))[0];
    await program.ask('port', 'shop');
    await program.ask('startLoad');

    // All five servers keep running while the installed program is broken.
    installed.breakProgram();
    await program.ask('skipToUpdateCheck');
    await eventually(async () =>
      expect(`${await program.ask('log')}`.match(/program\.update_failed/g)).toHaveLength(5),
    );
    expect((await doctor())?.value).toMatch(/^2\.\d+ is still running/);

    for (const update of [installed.replaceProgram, installed.replaceLibrary]) {
      update();
      expect((await doctor())?.verdict).toBe('warn');
      await program.ask('skipToUpdateCheck');
      await eventually(async () => {
        expect(readdirSync(dns).filter((name) => name.endsWith('.pid'))).toHaveLength(5);
        expect((await doctor())?.verdict).toBe('ok');
      });
    }

    expect(await program.ask('stopLoad')).toEqual(Array(4).fill(['198.19.1.1']));
    expect(await program.ask('troubles')).toEqual([]);
  });

  it('picks up service changes without restarting the servers', async () => {
    const pids = [await program.ask('pid', '1'), await program.ask('pid', '2')];
    await program.ask('serve', JSON.stringify([service('db', 7)]));
    for (const server of ['198.19.0.1', '198.19.0.2']) {
      await eventually(async () => {
        const ask = (name: string): Promise<unknown> => program.ask('lookup', server, 'A', name);
        expect(await ask('db.shop.skep.internal')).toEqual(['198.19.1.7']);
        expect(await ask('my_sql.shop.skep.internal')).toBe('ENOTFOUND');
        expect(await ask('ledger.bank.skep.internal')).toBe('ENOTFOUND');
      });
    }
    await eventually(async () => {
      expect([await seenBy('shop', 'A', 'db'), await seenBy('bank', 'A', 'ledger')]).toEqual([
        ['198.19.1.7'],
        'ENOTFOUND',
      ]);
    });
    expect(readdirSync(join(folder, 'network/names'))).toEqual(['shop']);
    expect([await program.ask('pid', '1'), await program.ask('pid', '2')]).toEqual(pids);
  });

  it('keeps resolving when one server is killed, and when both restart with new settings', async () => {
    const before = [await program.ask('pid', '1'), await program.ask('pid', '2')];
    const lookups = async (isOver: () => Promise<boolean>): Promise<unknown[]> => {
      const wrong: unknown[] = [];
      do {
        const found = await program.ask('lookup', 'both', 'A', 'db.shop.skep.internal');
        if (JSON.stringify(found) !== '["198.19.1.7"]') wrong.push(found);
      } while (!(await isOver()));
      return wrong;
    };
    await program.ask('kill', '1');
    expect(await lookups(async () => (await program.ask('pid', '1')) !== before[0])).toEqual([]);
    // Simulate an upgrade, where both servers still have an older release's settings.
    for (const which of [1, 2]) writeFileSync(join(folder, `network/dns/${which}.used`), 'older');
    expect(await lookups(async () => (await program.ask('pid', '2')) !== before[1])).toEqual([]);
  });

  it("resolves short names again after a view's server is killed", async () => {
    const port = `${await program.ask('port', 'shop')}`;
    const before = await program.ask('pid', port);
    await program.ask('kill', port);
    await eventually(async () => {
      expect(await program.ask('pid', port)).not.toBe(before);
      expect(await seenBy('shop', 'A', 'db')).toEqual(['198.19.1.7']);
    });
  });

  it('recovers after the names directory is deleted', async () => {
    rmSync(join(folder, 'network/names'), { recursive: true });
    await program.ask('serve', JSON.stringify([service('db', 7), service('web', 3)]));
    // Query each server directly, because on port 53 the other one answers during a restart.
    for (const server of ['198.19.0.1:7453', '198.19.0.2:7453']) {
      await eventually(async () =>
        expect(await program.ask('lookup', server, 'A', 'web.shop.skep.internal')).toEqual(['198.19.1.3']),
      );
    }
    await eventually(async () => expect(await program.ask('troubles')).toEqual([]));
  });

  it('keeps the same servers running across an agent restart', async () => {
    const settled = async (): Promise<void> => {
      for (const which of [1, 2]) {
        const texts = ['conf', 'used'].map((end) =>
          readFileSync(join(folder, 'network/dns', `${which}.${end}`), 'utf8'),
        );
        expect(texts[1]).toBe(texts[0]);
        // A server may answer before its pid is written.
        process.kill(Number(await program.ask('pid', `${which}`)) || Number.NaN, 0);
      }
    };
    await eventually(settled);
    const pids = [await program.ask('pid', '1'), await program.ask('pid', '2')];
    const port = await program.ask('port', 'shop');
    const pid = await program.ask('pid', `${port}`);
    await program.ask('leave');
    program = startProgram();
    expect(await program.ask('port', 'shop', 'now')).toBe(port);
    await program.ask('serve', JSON.stringify([service('db', 8)]));
    await eventually(async () =>
      expect(await program.ask('lookup', 'both', 'A', 'db.shop.skep.internal')).toEqual(['198.19.1.8']),
    );
    expect([await program.ask('pid', '1'), await program.ask('pid', '2')]).toEqual(pids);
    await eventually(async () => expect(await seenBy('shop', 'A', 'db')).toEqual(['198.19.1.8']));
    expect(await program.ask('pid', `${port}`)).toBe(pid);
    expect(await program.ask('troubles')).toEqual([]);
  });
});
