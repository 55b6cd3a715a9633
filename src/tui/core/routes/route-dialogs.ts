/** Dialogs for adding, retargeting and removing a route. */
import type { RouteView } from '../../../api/routes/edge-routes.ts';
import { withPort } from '../../../model/address.ts';
import { parseRouteTarget, settingsOf, targetsText, typedName } from '../../../wording/routes/route-text.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import type { Field } from '../dialogs/action-spec.ts';
import { say } from '../dialogs/plan-lines.ts';
import { call, type Page } from '../page.ts';

const targetsOf = (text: string) => text.split(/ +/).flatMap((word) => parseRouteTarget(word) ?? []);

const targetsField = (initial: string): Field => ({
  id: 'to',
  label: 'services',
  initial,
  problem: (text) =>
    text.split(/ +/).every(parseRouteTarget)
      ? undefined
      : 'enter a target such as "web", "web:8080" or "blue=90 green=10"',
});

const asTyped = ({ targets }: RouteView): string =>
  targets
    .map(({ guid, port, weight }) => `${withPort(guid, port)}${targets.length > 1 ? `=${weight}` : ''}`)
    .join(' ');

export const addRouteDialog = (guids: readonly string[]): Page =>
  actionDialog({
    title: 'Add a route',
    verb: 'Add',
    danger: false,
    fields: [
      {
        id: 'name',
        label: 'route',
        initial: '',
        problem: (text) =>
          /^\S+$/.test(text) ? undefined : 'enter a hostname (shop.example.com) or a TCP port (:5432)',
      },
      targetsField(guids.join(' ')),
    ],
    parts: ({ name, to }) => ({
      changes: say(`anyone who can reach an edge host can access ${to || 'the service'}`),
      keeps: say('all instances'),
      undo: say(`skep route rm ${typedName(name || 'ROUTE')}`),
    }),
    act: ({ name = '', to = '' }) => [
      call('add', 'addRoute', { body: { name, targets: targetsOf(to) } }, true),
    ],
    command: ({ name, to }) => `skep route add ${typedName(name || 'ROUTE')} ${to || 'SERVICE'}`,
    done: ({ name, to }) => `${name} routes to ${to}`,
  });

export function targetsDialog(route: RouteView): Page {
  const { name } = route;
  return actionDialog({
    title: `Change ${name}`,
    verb: 'Change',
    danger: false,
    fields: [targetsField(asTyped(route))],
    parts: ({ to }) => ({
      changes: say(`new requests go to ${to}. Currently: ${targetsText(route)}`),
      keeps: say("open connections and the route's options"),
      undo: say(`skep route set ${typedName(name)} ${asTyped(route)}`),
    }),
    act: ({ to = '' }) => [call('change', 'changeRoute', { body: { name, targets: targetsOf(to) } }, true)],
    command: ({ to }) => `skep route set ${typedName(name)} ${to}`,
    done: ({ to }) => `${name} routes to ${to}`,
  });
}

export function removeRouteDialog(route: RouteView): Page {
  const { name } = route;
  const options = settingsOf(route).join('; ');
  return actionDialog({
    title: `Remove route ${name}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    parts: () => ({
      changes: say(`${name} no longer routes to ${targetsText(route)}`),
      keeps: say('all instances'),
      undo: say(
        `skep route add ${typedName(name)} ${asTyped(route)}${options && `, with its options: ${options}`}`,
      ),
    }),
    act: () => [call('remove', 'removeRoute', { query: { name } }, true)],
    command: () => `skep route rm ${typedName(name)}`,
    done: () => `removed route ${name}`,
  });
}
