"""Keeps ledgers in MariaDB and SQLite on a test host, and prints one "NAME VALUE" line for each event.

  ledgers.py create DIRECTORY
  ledgers.py recover POOL          reports the last entry of each ledger
  ledgers.py write POOL STRESS     recovers, then writes and clones until the power is cut
  ledgers.py time DIRECTORY...     reports the mean commit time in each directory, in turns
"""
import itertools
import os
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time

import pymysql

ACCOUNTS = 2000
MB = 1 << 20
MARIADB_FLAGS = ['--user=root', '--innodb-log-file-size=16M', '--innodb-flush-log-at-trx-commit=1']


def report(name, value=0):
    os.write(1, f'{name} {value}\n'.encode())


def shell(command, check=True):
    subprocess.run(command, shell=True, check=check, stdout=sys.stderr)


class Ledger:
    """Each transaction appends an entry and credits an account, so the two tables must agree."""

    def query(self, sql):
        cursor = self.connection.cursor()
        cursor.execute(sql)
        return cursor.fetchall()

    def create(self):
        self.query('create table ledger (n integer primary key)')
        self.query('create table account (id integer primary key, balance integer, padding blob)')
        self.query(f'insert into account {self.accounts}')

    def append(self, n):
        self.query('begin')
        self.query(f'insert into ledger values ({n})')
        self.query(f'update account set balance = balance + 1 where id = {n * 77 % ACCOUNTS + 1}')
        self.query('commit')

    def verify(self):
        findings = self.query(self.integrity_check)
        assert all(row[-1].lower() == 'ok' for row in findings), findings

        [(count, last)] = self.query('select count(*), coalesce(max(n), 0) from ledger')
        [(total,)] = self.query('select sum(balance) from account')
        assert count == last == total, f'{self.name}: {count} entries up to {last}, but a balance of {total}'
        return last


class Sqlite(Ledger):
    name = 'SQLite'
    integrity_check = 'pragma integrity_check'
    accounts = f'''with recursive s(i) as (select 1 union all select i + 1 from s where i < {ACCOUNTS})
        select i, 0, randomblob(1500) from s'''

    def __init__(self, directory):
        self.connection = sqlite3.connect(f'{directory}/sqlite.db', isolation_level=None)
        self.connection.executescript('pragma journal_mode=wal; pragma synchronous=full')

    def close(self):
        self.connection.close()


class Mariadb(Ledger):
    name = 'MariaDB'
    integrity_check = 'check table ledger, account'
    accounts = f"select seq, 0, repeat('x', 1500) from seq_1_to_{ACCOUNTS}"

    def __init__(self, directory):
        socket = tempfile.mkdtemp(dir='/run') + '/socket'
        self.server = subprocess.Popen([
            'mariadbd', '--no-defaults', *MARIADB_FLAGS, f'--datadir={directory}/mariadb', f'--socket={socket}',
            '--skip-networking', '--skip-grant-tables'], stdout=sys.stderr)

        while True:
            assert self.server.poll() is None, f'MariaDB did not start in {directory}'
            try:
                self.connection = pymysql.connect(unix_socket=socket, user='root', database='bank', autocommit=True)
                return
            except pymysql.OperationalError:
                time.sleep(0.1)

    def close(self):
        self.server.terminate()
        self.server.wait()


KINDS = Mariadb, Sqlite


def create(directory):
    os.makedirs(f'{directory}/mariadb/bank')
    for kind in KINDS:
        ledger = kind(directory)
        ledger.create()
        ledger.close()
    shell(f'sync -f {directory}')


def verify_all(directory, event):
    for kind in KINDS:
        ledger = kind(directory)
        report(f'{event}.{kind.name}', ledger.verify())
        ledger.close()


def recover_clone(pool):
    """Verifies the newest complete clone, and deletes everything but the live data."""
    shell(f'rm -rf {pool}/filler* {pool}/partial')
    clones = sorted(name for name in os.listdir(pool) if name.startswith('clone-'))
    if clones:
        verify_all(f'{pool}/{clones[-1]}', 'clone')
    shell(f'rm -rf {pool}/clone-* && sync -f {pool}')


def recover(pool):
    recover_clone(pool)
    verify_all(f'{pool}/live', 'recovered')


def start_writer(kind, directory):
    """Returns the writer's process group once it has recovered its ledger."""
    ready, notify = os.pipe()
    if pid := os.fork():
        os.close(notify)
        assert os.read(ready, 1), f'{kind.name} did not recover'
        return pid

    os.setpgid(0, 0)
    ledger = kind(directory)
    last = ledger.verify()
    report(f'recovered.{kind.name}', last)
    os.write(notify, b'.')
    try:
        for n in itertools.count(last + 1):
            ledger.append(n)
            report(f'confirmed.{kind.name}', n)
            time.sleep(0.005)
    finally:
        report('failed')


def clone(pool, writers, number):
    for group in writers:
        os.killpg(group, signal.SIGSTOP)
    report('paused')
    shell(f'cp -a --reflink=always {pool}/live {pool}/partial')
    for group in writers:
        os.killpg(group, signal.SIGCONT)

    shell(f'sync -f {pool} && mv {pool}/partial {pool}/clone-{number:06} && sync {pool}')
    report('cloned', number)
    shutil.rmtree(f'{pool}/clone-{number - 2:06}', ignore_errors=True)


def fill(directory):
    """Allocates ever smaller pieces until not even one block is left."""
    file = os.open(f'{directory}/filler', os.O_WRONLY | os.O_CREAT)
    for size in 64 * MB, MB, 4096:
        try:
            while True:
                os.posix_fallocate(file, os.fstat(file).st_size, size)
        except OSError:
            pass
    os.close(file)
    assert shutil.disk_usage(directory).free < 4 * MB, f'{directory} is not full'


def write(pool, stress):
    recover_clone(pool)
    writers = [start_writer(kind, f'{pool}/live') for kind in KINDS]
    clone(pool, writers, 1)

    if stress == 'full-pool':
        # XFS frees its speculative allocations when it runs out, so keep taking them.
        for turn in itertools.count():
            fill(pool)
            time.sleep(0.2)
            if turn == 10:
                report('ready')

    if stress == 'full-disk':
        shell('fstrim -av', check=False)
        fill(os.path.dirname(pool))
    # With the file below, this exceeds the host's 1 GB of memory.
    _ballast = b'x' * (500 * MB if stress == 'low-memory' else 0)
    if stress != 'none':
        shell(f'dd if=/dev/zero of={pool}/filler bs=1M count=600 conv=fsync')

    for number in itertools.count(2):
        time.sleep(0.3)
        clone(pool, writers, number)
        report('ready')


def time_commits(*directories):
    for kind in KINDS:
        turns = [(os.path.basename(directory), kind(directory), itertools.count(1)) for directory in directories]
        for _ in range(20):
            turns.reverse()
            for name, ledger, numbers in turns:
                began, commits = time.monotonic(), 0
                while time.monotonic() - began < 0.4:
                    ledger.append(next(numbers))
                    commits += 1
                report(f'{name}.{kind.name}', (time.monotonic() - began) * 1000 / commits)

        for _, ledger, _ in turns:
            ledger.close()


{'create': create, 'recover': recover, 'write': write, 'time': time_commits}[sys.argv[1]](*sys.argv[2:])
