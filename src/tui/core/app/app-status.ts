/** Applies the latest cluster status and records the outcomes of finished updates. */

import { endedAfter, seenAt } from '../running-updates.ts';
import { type AppMessage, type AppModel, type AppParts, pageOf } from './app-model.ts';

export function withStatus(
  model: AppModel,
  { status, skewMs }: Extract<AppMessage, { kind: 'status' }>,
  parts: AppParts,
): AppModel {
  const { page } = pageOf(model);
  const ended = endedAfter(model.ended ?? [], model.status, status);
  const [name = ''] = page.kind === 'update' ? (page.names?.() ?? []) : [];
  const isFirst = model.status === undefined && status.applications !== undefined;
  return { ...(isFirst ? atApplications(model, parts) : model), status, skewMs, ended: seenAt(ended, name) };
}

/** Makes the applications list the home page, unless the operator has already interacted. */
function atApplications(model: AppModel, parts: AppParts): AppModel {
  const { page } = pageOf(model);
  const isUntouched =
    model.nextKey === 1 && model.prompt === undefined && page.crumb === 'lrps' && page.filter === '';
  const [effect] = isUntouched ? parts.runCommand('apps', model) : [];
  return effect?.do === 'open'
    ? { ...model, stack: [{ key: 'p1', page: effect.page, isHome: true }], nextKey: 2 }
    : model;
}
