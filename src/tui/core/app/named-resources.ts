/** Defers a command until the cluster has resolved its names. */

import { type NameQuestion, partsOfName } from '../../../api/names.ts';
import { isEscape, notePage, waiting } from '../dialogs/ask-first.ts';
import { warn } from '../keys.ts';
import type { Effect, Page, PageEvent } from '../page.ts';
import { lrpsOf, type Resource, resourceNamed, sidecarResource } from '../resource.ts';
import { type AppModel, pageOf } from './app-model.ts';

/** The current page's application, whose services, volumes and schedules can use short names. */
function applicationHere(model: AppModel): string | undefined {
  const { resource, crumb } = pageOf(model).page;
  if (resource?.kind === 'application') return resource.name;
  if (resource?.kind === 'volume') return resource.volume.domain;
  const domain = resource && 'values' in resource ? resource.values['domain'] : undefined;
  const [guid = ''] = resource ? lrpsOf(resource) : [];
  return typeof domain === 'string' ? domain : (/^app\((.+)\)$/.exec(crumb) ?? /^([^_]+)_/.exec(guid))?.[1];
}

/**
 * Splits the sidecar from `web:proxy` and `web/0:proxy`, but leaves `task:night` and the route `db.test:5432` intact.
 */
function withoutSidecar(typed: string): readonly [name: string, sidecar?: string | undefined] {
  const [, name, sidecar] = partsOfName(typed).kind ? [] : (/^([\w/-]+):([a-z][\w.-]*)$/i.exec(typed) ?? []);
  return [name ?? typed, sidecar];
}

/** For removed resources that still have logs, metrics or events. */
function asTyped(typed: string): Resource {
  const { kind = 'lrp', lrp, index } = partsOfName(typed);
  return resourceNamed({ kind, name: lrp, index });
}

export function withResources(
  typed: readonly string[],
  model: AppModel,
  { mayBeGone, ...more }: Pick<NameQuestion, 'kinds'> & { readonly mayBeGone?: boolean },
  use: (first: Resource, all: readonly Resource[]) => readonly Effect[],
): readonly Effect[] {
  const parts = typed.map(withoutSidecar);
  const names = parts.map(([name]) => name);
  const question = { ...more, application: applicationHere(model), isWhole: true };
  const found = (resources: readonly Resource[]): readonly Effect[] => {
    const all = resources.map((resource, at) => {
      const sidecar = parts[at]?.[1];
      return sidecar && 'subject' in resource ? sidecarResource(resource.subject, sidecar) : resource;
    });
    return all[0] ? use(all[0], all) : [];
  };
  const effectsOf = (event: PageEvent): readonly Effect[] => {
    if (event.kind === 'shown') return [{ do: 'find', id: 'names', names, question }];
    if (event.kind === 'answer') return [{ do: 'close' }, ...found(event.value as Resource[])];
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
