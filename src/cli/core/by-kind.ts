/** Maps commands that accept any name to an action for each kind of resource. */
import { kindWord, type Named, type NameKind } from '../../api/names.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord, someOf } from '../../base/core/text.ts';

/**
 * The command to run, or the hint to show with an error. `LRP` stands for the only LRP using a volume or route, and
 * `LRPS` for all of them.
 */
type Deed = string | { readonly hint: string };

/** Changes only ever apply to resources that the operator named explicitly. */
const change = (verb: string) => ({
  lrp: `${verb} NAME`,
  app: `-p NAME ${verb} .`,
  volume: { hint: `specify the services that mount the volume: skep ${verb} LRPS` },
  route: { hint: `specify the route's backend services: skep ${verb} LRPS` },
});

const deeds = {
  show: {
    task: 'task show NAME',
    schedule: 'schedule show NAME',
    host: 'host show NAME',
    app: 'app show NAME',
    volume: 'volume show NAME',
    route: 'route show NAME',
    lrp: 'ps NAME',
  },
  ps: {
    lrp: 'ps NAME',
    task: 'task show NAME',
    schedule: 'schedule show NAME',
    host: 'ps --host NAME',
    app: 'ps --app NAME',
    volume: 'ps LRP',
    route: 'ps LRP',
  },
  logs: {
    lrp: 'logs NAME',
    task: 'task logs NAME',
    schedule: 'schedule logs NAME',
    host: 'logs --host NAME',
    app: 'logs --app NAME',
    volume: 'logs LRPS',
    route: 'logs LRPS',
  },
  history: {
    lrp: 'history --lrp NAME',
    task: 'events NAME',
    schedule: 'schedule show NAME',
    host: 'events --host NAME',
    app: 'history --app NAME',
    volume: 'events NAME',
    route: 'events NAME',
  },
  edit: {
    lrp: 'edit lrp:NAME',
    app: 'edit app:NAME',
    schedule: { hint: 'to change a schedule, see: skep schedule set -h' },
    host: { hint: "to change the host's labels: skep host label NAME KEY=VALUE" },
    volume: { hint: 'specify a service that mounts the volume: skep edit LRPS' },
    route: { hint: 'to change a route, see: skep route set -h' },
  },
  shell: {
    lrp: 'console NAME',
    task: 'console task:NAME',
    host: 'host shell NAME',
    app: { hint: "specify one of the application's services; to list them: skep ps --app NAME" },
    volume: 'console LRP',
    route: 'console LRP',
  },
  restart: {
    ...change('restart'),
    host: { hint: 'to reboot the host: skep host reboot NAME' },
    schedule: { hint: 'to run the job now: skep schedule run NAME' },
  },
  stop: {
    ...change('stop'),
    task: { hint: 'to cancel the task: skep cancel task:NAME' },
    host: { hint: "to move the host's workloads to other hosts: skep host drain NAME" },
    schedule: { hint: 'to suspend future runs: skep pause schedule:NAME' },
  },
  start: {
    ...change('start'),
    host: { hint: 'to return the host to service: skep host undrain NAME' },
    schedule: {
      hint: 'to run the job now: skep schedule run NAME. To resume the schedule: skep resume schedule:NAME',
    },
  },
  pause: {
    lrp: 'pause lrp:NAME',
    schedule: 'schedule pause NAME',
    app: 'app pause NAME',
    host: { hint: 'to mark the host as unschedulable: skep host cordon NAME' },
  },
  resume: {
    lrp: 'resume lrp:NAME',
    schedule: 'schedule resume NAME',
    app: 'app resume NAME',
    host: { hint: 'to mark the host as schedulable: skep host uncordon NAME' },
  },
  cancel: {
    lrp: 'cancel lrp:NAME',
    task: 'task cancel NAME',
    host: 'host undrain NAME',
    volume: 'volume cancel NAME',
    schedule: { hint: 'cancel the running task instead; to find it: skep schedule show NAME' },
    app: { hint: 'to roll back to the previous revision: skep rollback --app NAME' },
  },
} satisfies Record<string, Partial<Record<NameKind, Deed>>>;

export type AnyNameVerb = keyof typeof deeds;

export const takesAnyName = (verb: string): verb is AnyNameVerb => Object.hasOwn(deeds, verb);

export const kindsOfVerb = (verb: AnyNameVerb): NameKind[] =>
  Object.entries(deeds[verb]).flatMap(([kind, deed]) => (typeof deed === 'string' ? (kind as NameKind) : []));

/** Throws `ResourceNotFound`, suggesting another command, if the verb does not apply to this kind of resource. */
export function commandFor(verb: AnyNameVerb, { kind, name, index, lrps = [] }: Named): string[] {
  const ofVerb: Partial<Record<NameKind, Deed>> = deeds[verb];
  const show = `for details: skep show ${shellWord(`${kind}:${name}`)}`;
  const deed = ofVerb[kind] ?? { hint: show };
  const text = typeof deed === 'string' ? deed : deed.hint;
  const thing = `the ${kindWord(kind)} ${name}`;
  if (/ LRPS?$/.test(text) && lrps.length === 0)
    throw new SkepError('ResourceNotFound', `no service uses ${thing}`, { hint: show });
  if (text.endsWith(' LRP') && lrps.length > 1)
    throw new SkepError('InvalidRequest', `${thing} is used by several services: ${someOf(lrps, 10)}`, {
      hint: `specify one: skep ${verb} ${lrps[0]}`,
    });
  const whole = index === undefined ? name : `${name}/${index}`;
  const words = text
    .split(' ')
    .flatMap((word) => (/^LRPS?$/.test(word) ? lrps : word.replace('NAME', () => whole)));
  if (typeof deed === 'string') return words;
  throw new SkepError('ResourceNotFound', `'skep ${verb}' does not apply to ${thing}`, {
    hint: words.join(' '),
  });
}
