import { expect, test } from 'vitest';
import { proposalFor, requirePassIn } from './dump-commands.ts';

test.each([
  ['mariadb', 'MYSQL_ROOT_PASSWORD_FILE', 'MYSQL_PWD="$(cat "$MYSQL_ROOT_PASSWORD_FILE")" mariadb-dump'],
  [
    'mysql',
    'MYSQL_RANDOM_ROOT_PASSWORD MYSQL_USER MYSQL_PASSWORD MYSQL_DATABASE',
    '-u"$MYSQL_USER" --databases "$MYSQL_DATABASE"',
  ],
  [
    'mongo',
    'MONGO_INITDB_ROOT_USERNAME MONGO_INITDB_ROOT_PASSWORD',
    '--password="$MONGO_INITDB_ROOT_PASSWORD"',
  ],
  ['redis', 'REDIS_PASSWORD', 'REDISCLI_AUTH="$REDIS_PASSWORD" redis-cli save'],
])('the command for %s logs in with %s', (image, variables, part) => {
  expect(proposalFor({ image, path: '/data', variables: variables.split(' '), args: [] })?.before).toContain(
    part,
  );
});

test.each([
  [['redis-server', '--requirepass', 'a b'], 'a b'],
  [['sh', '-c', 'redis-server --requirepass "a b" --save 60 1'], 'a b'],
  [['sh', '-c', 'redis-server --requirepass "$PASSWORD"'], undefined],
  [['sh', '-c', 'redis-server --requirepass pre$FIX'], undefined],
])('the literal password in %j is %s', (args, password) => expect(requirePassIn(args)).toBe(password));
