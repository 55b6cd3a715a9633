/** What the keys do with a secret or file. `skep secret set` asks for a value in a pane, so no page ever holds one. */
import type { SecretView } from '../../../api/secrets/secret-routes.ts';
import { inUse } from '../../../api/secrets/secret-text.ts';
import { secretText } from '../../../model/secret-use.ts';
import type { ActionId } from '../actions.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import { say } from '../dialogs/plan-lines.ts';
import { call, type Effect, type Page } from '../page.ts';

/** @param version the selected one */
export function secretEffect(action: ActionId, secret: SecretView, version: number): Effect | undefined {
  const { kind, name } = secret;
  switch (action) {
    case 'setSecret':
      // At a prompt people would type the value, and the history of commands would keep it.
      if (kind === 'secret') return { do: 'command', line: `secret set ${name}` };
      return { do: 'prompt', text: `file set ${name} --from-file ` };
    case 'showFile':
      return { do: 'command', line: `file cat ${name} ${version}` };
    case 'returnSecret':
      if (version !== secret.versions[0].number)
        return { do: 'dialog', dialog: returnDialog(secret, version) };
      return {
        do: 'flash',
        level: 'info',
        text: `version ${version} is the newest`,
        hint: 'select another one',
      };
    case 'delete': {
      const refusal = inUse(secret);
      if (refusal === undefined) return { do: 'dialog', dialog: removeDialog(secret) };
      return { do: 'flash', level: 'warn', text: refusal.message, hint: refusal.hint };
    }
    case 'copy':
      return { do: 'copy', text: name, what: name };
    default:
      return undefined;
  }
}

function returnDialog(secret: SecretView, from: number): Page {
  const { kind, name, users, versions } = secret;
  const lrps = users.filter(({ state }) => state !== 'task');
  return actionDialog({
    title: `Return ${secretText(secret)} to version ${from}`,
    verb: 'Roll back',
    danger: false,
    fields: [],
    parts: () => ({
      changes: say(
        `a new version gets the value of version ${from}`,
        ...lrps.map(
          ({ guid, state }) =>
            `${guid} gets ${state === 'signal' ? 'its signal' : 'an update, unless that deletes data'}`,
        ),
        ...lrps.flatMap(({ warning }) => warning ?? []),
      ),
      undo: say(`skep ${kind} rollback ${name} ${versions[0].number}`),
    }),
    act: () => [call('set', 'setSecret', { params: { name }, query: { kind }, body: { from } }, true)],
    command: () => `skep ${kind} rollback ${name} ${from}`,
    done: () => `${secretText(secret)} has the value of version ${from}`,
  });
}

function removeDialog(secret: SecretView): Page {
  const { kind, name } = secret;
  return actionDialog({
    title: `Remove ${secretText(secret)}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    typed: () => name,
    parts: () => ({
      changes: say('all its versions are deleted', 'no LRP can return to a definition that names it'),
      undo: say('not possible'),
    }),
    act: () => [call('remove', 'removeSecret', { params: { name }, query: { kind } }, true)],
    command: () => `skep ${kind} rm ${name}`,
    done: () => `${secretText(secret)} is removed`,
  });
}
