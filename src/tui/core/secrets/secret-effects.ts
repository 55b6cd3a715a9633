/** Key handlers for secrets and files. `skep secret set` prompts for the value in a pane, so no page ever holds it. */

import type { SecretView } from '../../../api/secrets/secret-routes.ts';
import { secretText } from '../../../model/secret-use.ts';
import { secretInUseError } from '../../../wording/secrets/secret-text.ts';
import { problemText } from '../actions/subject.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import { say } from '../dialogs/plan-lines.ts';
import { asks, copies, prompts, runs } from '../keys.ts';
import { call, type Keys, type Page } from '../page.ts';

/** @param version the selected version */
export function secretKeys(secret: SecretView, version: number): Keys {
  const { kind, name, versions } = secret;
  const refusal = secretInUseError(secret);
  return {
    returnSecret:
      version === versions[0].number
        ? `version ${version} is already the latest: select another one`
        : asks(() => returnDialog(secret, version)),
    // Use a pane for secrets: a value typed at the prompt would end up in the command history.
    setSecret: kind === 'secret' ? runs('secret', 'set', name) : prompts(`file set ${name} --from-file `),
    showFile:
      kind === 'file' ? runs('file', 'cat', name, String(version)) : 'secret values cannot be displayed',
    delete: refusal ? problemText(refusal) : asks(() => removeDialog(secret)),
    copy: copies(name),
  };
}

function returnDialog(secret: SecretView, from: number): Page {
  const { kind, name, users, versions } = secret;
  const lrps = users.filter(({ state }) => state !== 'task');
  return actionDialog({
    title: `Roll back ${secretText(secret)} to version ${from}`,
    verb: 'Roll back',
    danger: false,
    fields: [],
    parts: () => ({
      changes: say(
        `creates a new version with the value of version ${from}`,
        ...lrps.map(
          ({ guid, state }) =>
            `${guid} is ${state === 'signal' ? 'sent its reload signal' : 'updated, unless that would delete data'}`,
        ),
        ...lrps.flatMap(({ warning }) => warning ?? []),
      ),
      undo: say(`skep ${kind} rollback ${name} ${versions[0].number}`),
    }),
    act: () => [call('set', 'setSecret', { params: { name }, query: { kind }, body: { from } }, true)],
    command: () => `skep ${kind} rollback ${name} ${from}`,
    done: () => `rolled back ${secretText(secret)} to version ${from}`,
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
      changes: say(
        'deletes all its versions',
        'services can no longer roll back to a configuration that uses it',
      ),
      undo: say('not possible'),
    }),
    act: () => [call('remove', 'removeSecret', { params: { name }, query: { kind } }, true)],
    command: () => `skep ${kind} rm ${name}`,
    done: () => `removed ${secretText(secret)}`,
  });
}
