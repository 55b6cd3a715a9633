/** Lets a command wait until the cluster has said what its names mean. */

import { type NameQuestion, partsOfName } from '../../../api/names.ts';
import { isEscape, notePage, waiting } from '../dialogs/ask-first.ts';
import { warn } from '../keys.ts';
import type { Effect, Page, PageEvent } from '../page.ts';
import { lrpsOf, sidecarThing, type Thing, thingNamed } from '../things/thing.ts';
import { type AppModel, pageOf } from './app-model.ts';

/** Its services, volumes and schedules need only their short names. */
function applicationHere(model: AppModel): string | undefined {
  const { thing, crumb } = pageOf(model).page;
  if (thing?.kind === 'application') return thing.name;
  if (thing?.kind === 'volume') return thing.volume.domain;
  const domain = thing && 'values' in thing ? thing.values['domain'] : undefined;
  const [guid = ''] = thing ? lrpsOf(thing) : [];
  return typeof domain === 'string' ? domain : (/^app\((.+)\)$/.exec(crumb) ?? /^([^_]+)_/.exec(guid))?.[1];
}

/** Cuts `web:proxy` and `web/0:proxy`, but neither `task:night` nor the route `db.test:5432`. */
function withoutSidecar(typed: string): readonly [name: string, sidecar?: string | undefined] {
  const [, name, sidecar] = partsOfName(typed).kind ? [] : (/^([\w/-]+):([a-z][\w.-]*)$/i.exec(typed) ?? []);
  return [name ?? typed, sidecar];
}

/** For what has been removed, but still has logs, metrics or events. */
function asTyped(typed: string): Thing {
  const { kind = 'lrp', lrp, index } = partsOfName(typed);
  return thingNamed({ kind, name: lrp, index });
}

export function withThings(
  typed: readonly string[],
  model: AppModel,
  { mayBeGone, ...more }: Pick<NameQuestion, 'kinds'> & { readonly mayBeGone?: boolean },
  use: (first: Thing, all: readonly Thing[]) => readonly Effect[],
): readonly Effect[] {
  const parts = typed.map(withoutSidecar);
  const names = parts.map(([name]) => name);
  const question = { ...more, application: applicationHere(model), isWhole: true };
  const found = (things: readonly Thing[]): readonly Effect[] => {
    const all = things.map((thing, at) => {
      const sidecar = parts[at]?.[1];
      return sidecar && 'subject' in thing ? sidecarThing(thing.subject, sidecar) : thing;
    });
    return all[0] ? use(all[0], all) : [];
  };
  const effectsOf = (event: PageEvent): readonly Effect[] => {
    if (event.kind === 'shown') return [{ do: 'find', id: 'names', names, question }];
    if (event.kind === 'answer') return [{ do: 'close' }, ...found(event.value as Thing[])];
    if (event.kind !== 'failed') return isEscape(event) ? [{ do: 'close' }] : [];
    const { code, message, hint } = event.error;
    return [
      { do: 'close' },
      ...(mayBeGone && code === 'ResourceNotFound' ? found(names.map(asTyped)) : warn(message, hint)),
    ];
  };
  const dialog: Page = notePage(typed.join(' '), waiting, (event) => ({
    page: dialog,
    effects: effectsOf(event),
  }));
  return [{ do: 'dialog', dialog }];
}
