/** Synchronous replication over TLS between two plain Docker containers. */

import { postgresImage } from '../../test/kit/mirror/database.ts';
import { ledgerPassword } from '../../test/kit/mirror/ledger.ts';
import type { Rig } from '../../test/kit/rig.ts';
import { eventually } from '../../test/kit/wait.ts';

export const manualPort = 5440;

/** Returns a function that removes both containers. */
export async function replicateByHand(
  rig: Rig,
  primary: string,
  standby: string,
): Promise<() => Promise<void>> {
  // The data is on the same file system as Skep's volumes.
  const start =
    'install -d -o 999 -m 700 /srv/manual; docker run -d --name manual -v /srv/manual:/var/lib/postgresql/data';
  const psql = 'docker exec manual psql -U postgres -Atc';

  await rig.must(
    primary,
    `set -e; mkdir /srv/tls; cd /srv/tls; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout key -out crt
    printf 'local all all trust\\nhost all all all scram-sha-256\\nhostssl replication all all scram-sha-256\\n' >hba; chown -R 999 .
    ${start} -v /srv/tls:/tls -p ${manualPort}:5432 -e POSTGRES_PASSWORD=${ledgerPassword} ${postgresImage} postgres \
      -c ssl=on -c ssl_key_file=/tls/key -c ssl_cert_file=/tls/crt -c hba_file=/tls/hba -c 'synchronous_standby_names=*'`,
  );
  await eventually('the primary starts', () => rig.must(primary, `${psql} 'select 1'`));

  const source = `postgresql://postgres:${ledgerPassword}@${rig.addressOf(primary)}:${manualPort}?sslmode=require`;
  await rig.must(
    standby,
    `${start} -u 999 ${postgresImage} sh -c 'pg_basebackup -R -c fast -D $PGDATA -d "${source}" && exec postgres'`,
  );
  await eventually('the standby is synchronous', () =>
    rig.must(primary, `${psql} 'select sync_state from pg_stat_replication' | grep -x sync`),
  );

  return async () => {
    for (const host of [primary, standby]) await rig.must(host, 'docker rm -f manual');
  };
}
