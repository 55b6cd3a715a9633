/** `logs -f`: follows the logs of an LRP's instances and reports when one starts or exits. */

import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { rangeAfter } from '../../client/log-source.ts';
import { followLrpLogs, type LrpLogs } from '../../client/lrp-logs.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import type { Target } from '../core/target.ts';
import { listLrps } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';
import { retryOptionsOf } from '../session/feeds.ts';
import { endNote } from './end-note.ts';
import type { LogPrinter } from './log-printer.ts';
import type { StoredLogs } from './stored-logs.ts';

/** Per LRP. A cell serves up to 256 streams, and consoles need some too. */
const streamsMax = 200;

interface Following extends Pick<LrpLogs, 'range' | 'isAsked' | 'sidecar'> {
  readonly stored: StoredLogs;
}

/** Picks up after the stored lines and runs until Ctrl-C. */
export const printLrpLogs = (
  cli: Cli,
  printer: LogPrinter,
  { name: guid, index }: Partial<Target>,
  { range, stored, isAsked, sidecar }: Following,
): Promise<void> =>
  followLrpLogs(
    { ...retryOptionsOf(cli), hasAnswered: true },
    {
      guid,
      range,
      sidecar,
      streamsMax,
      rangeOf(id, name) {
        const present = stored.presentOf(id, name);
        return present && rangeAfter(present.last, range.since);
      },
      isAsked: (instance) => (index === undefined || instance.index === index) && isAsked(instance),
      onAway: (text) => cli.warn(`-- ${text} --`),
      onCrowd: (shown, waiting) =>
        cli.warn(
          `-- showing ${shown} instances; to follow one of the other ${waiting}: skep logs -f ${guid ?? 'NAME'}/INDEX --`,
        ),
      open(origin, isNew) {
        if (isNew) cli.note(`-- new instance: ${origin.name} on ${origin.cellId} --`);
        const name = withSidecarName(origin.name, origin.sidecar);
        return {
          ...printer.add(origin, stored.isSearched(origin.cellId), true),
          ended(end, record) {
            printer.end(origin);
            cli.note(endNote(cli, { ...origin, name }, end, record));
          },
          failed(error) {
            printer.end(origin);
            cli.warn(`-- ${name}: ${messageOf(error)} --`);
          },
        };
      },
    },
  );

const servicesPollMs = 2_000;

/** Calls `print` for each service that is added to the application, until Ctrl-C. */
export async function followNewServices(
  cli: Cli,
  application: string,
  known: readonly Target[],
  print: (lrp: Partial<Target>) => Promise<void>,
): Promise<void> {
  const followed = new Set(known.map(({ name }) => name));
  const printing: Promise<void>[] = [];
  while (await pause(cli.io.clock, servicesPollMs, cli.signal)) {
    // The other streams already report an unreachable server.
    const listed = await listLrps(cli, application).catch(() => []);
    for (const name of listed.map(({ desired }) => desired.guid).filter((one) => !followed.has(one))) {
      followed.add(name);
      cli.note(`-- new service: ${name} --`);
      printing.push(
        print({ name }).catch((error: unknown) => {
          if (!cli.signal.aborted) cli.warn(`-- ${name}: ${messageOf(error)} --`);
        }),
      );
    }
  }
  await Promise.all(printing);
}
