/** Tests editing an LRP's definition: how the saved text is applied, and that edits are never lost. */

import { describe, expect, test } from 'vitest';
import { buildDesired } from '../../../../test/kit/builders.ts';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { updatePlan } from '../../../../test/kit/tui/tui-update.ts';
import { parse, stringify } from '../../../cli/session/yaml.ts';
import type { Target } from '../actions/subject.ts';
import type { Effect } from '../page.ts';
import { editDialog } from './edit-dialog.ts';

const web: Target = { subject: { kind: 'lrp', guid: 'web' }, values: { desired: 3, running: 3 } };
const env = [{ name: 'MODE', value: 'a' }];

function begin() {
  const driver = drivePage(editDialog(web, stubPages, { parse, stringify }));
  const desired = buildDesired({ guid: 'web', instances: 3, image: 'web:1', env, entrypoint: ['/run'] });
  const [edit] = driver.send({ kind: 'data', want: 'lrp', data: { kind: 'answer', value: { desired } } });
  return { driver, text: textIn(edit) };
}
function textIn(effect: Effect | undefined): string {
  if (effect?.do !== 'edit') throw new Error('the editor was not opened');
  return effect.text;
}
const saved = (value: string) => ({ kind: 'answer', id: 'edit', value }) as const;

describe('editing a definition', () => {
  test('opens the full definition with instructions', () => {
    const { text } = begin();
    expect(text).toMatch(/^# Save and exit to review the changes and the plan\./);
    expect(parse(text)).toMatchObject({ image: 'web:1', instances: 3, memoryMb: 128, env, routes: {} });
    expect(text).not.toMatch(/guid|generation|epoch/);
  });

  test('plans the changes and applies them after confirmation', () => {
    const { driver, text } = begin();
    driver.send(saved(text.replace('web:1', 'web:2').replace('value: a', 'value: b')));
    expect(driver.send({ kind: 'shown' })).toMatchObject([
      {
        route: 'plan',
        input: { body: { kind: 'update', change: { image: 'web:2', env: [{ value: 'b' }] } } },
      },
    ]);
    driver.send({ kind: 'answer', id: 'plan', value: updatePlan });
    driver.press('right');
    expect(driver.press('enter')).toMatchObject([
      { route: 'startUpdate', input: { body: { change: { image: 'web:2' }, ifDefinition: 3 } } },
    ]);
  });

  test('resets a removed field to its default', () => {
    const { driver, text } = begin();
    driver.send(saved(text.replace(/entrypoint:\n.*\n/, '').replace('instances: 3\n', '')));
    const [plan] = driver.send({ kind: 'shown' });
    expect(plan).toMatchObject({ input: { body: { change: { entrypoint: null } } } });
  });

  test('applies a change that replaces no instances without starting an update', () => {
    const { driver, text } = begin();
    driver.send(saved(text.replace('instances: 3', 'instances: 4')));
    expect(driver.screen()).toContain('- instances: 3');
    expect(driver.screen()).toContain('+ instances: 4');
    driver.press('right');
    expect(driver.press('enter')).toMatchObject([
      { route: 'updateLrp', input: { params: { guid: 'web' }, body: { instances: 4 } } },
    ]);
  });

  test('applies image, scale and annotation changes together', () => {
    const { driver, text } = begin();
    const changed = text.replace('web:1', 'web:2').replace('instances: 3', 'instances: 4');
    driver.send(saved(changed.replace('annotation: ""', 'annotation: for Monday')));
    driver.send({ kind: 'shown' });
    driver.send({ kind: 'answer', id: 'plan', value: updatePlan });
    expect(driver.screen()).toContain('+ annotation: "for Monday"');
    driver.press('right');
    expect(driver.press('enter')).toMatchObject([
      { route: 'updateLrp', input: { body: { annotation: 'for Monday' } } },
      { route: 'startUpdate', input: { body: { change: { image: 'web:2' }, instances: 4 } } },
    ]);
  });

  test('omits the instance count for an everyCell LRP', () => {
    const driver = drivePage(editDialog(web, stubPages, { parse, stringify }));
    const desired = buildDesired({ guid: 'web', everyCell: true, instances: 5 });
    const [edit] = driver.send({ kind: 'data', want: 'lrp', data: { kind: 'answer', value: { desired } } });
    expect(textIn(edit)).not.toMatch(/instances/);
    expect(driver.send(saved(textIn(edit)))).toMatchObject([
      { do: 'close' },
      { text: 'nothing was changed' },
    ]);
  });

  test('switches to everyCell without opening the update page', () => {
    const { driver, text } = begin();
    driver.send(saved(text.replace('everyCell: false', 'everyCell: true')));
    driver.send({ kind: 'shown' });
    driver.send({ kind: 'answer', id: 'plan', value: updatePlan });
    driver.press('right');
    const [start] = driver.press('enter');
    expect(start).toHaveProperty('input.body', { change: {}, everyCell: true, ifDefinition: 3 });
    const after = driver.send({ kind: 'answer', id: 'update', value: {} });
    expect(after).toMatchObject([{ do: 'close' }, { text: 'updated web' }]);
  });

  test('switches back to a fixed count, and rejects a count combined with everyCell', () => {
    const driver = drivePage(editDialog(web, stubPages, { parse, stringify }));
    const desired = buildDesired({ everyCell: true, instances: 5, init: true });
    const [edit] = driver.send({ kind: 'data', want: 'lrp', data: { kind: 'answer', value: { desired } } });
    const both = `${textIn(edit)}instances: 2\n`;
    expect(textIn(driver.send(saved(both))[0])).toContain(
      '# PROBLEM: instances: cannot be set together with everyCell',
    );
    driver.send(saved(both.replace('everyCell: true', '').replace('init: true', 'gpus: 1')));
    expect(driver.send({ kind: 'shown' })).toMatchObject([
      { input: { body: { everyCell: false, instances: 2, change: { init: null, gpus: 1 } } } },
    ]);
  });

  test.each([undefined, '# another comment'])(
    'does nothing if the definition is unchanged: %s',
    (comment) => {
      const { driver, text } = begin();
      const value = comment === undefined ? undefined : `${comment}\n${text}`;
      expect(driver.send({ kind: 'answer', id: 'edit', value })).toMatchObject([
        { do: 'close' },
        { text: 'nothing was changed' },
      ]);
    },
  );
});

describe('invalid input', () => {
  test.each([
    ['instances: 3', 'instances: many', 'instances: '],
    ['value: a', 'valeu: a', 'env.0.value: '],
    ['kind: run', 'kind: walk', 'action.kind: is not a known kind'],
    ['labels: {}', 'labels: ~', 'labels: must be an object'],
    ['memoryMb: 128', 'memroyMb: 128', 'unknown field "memroyMb"'],
    ['maxPids: 1024', 'maxPids: [1, }', 'invalid YAML: '],
  ])('changing %s to %s reopens the editor with the error above the line', (right, wrong, said) => {
    const { driver, text } = begin();
    const [edit] = driver.send(saved(text.replace(right, wrong)));
    const lines = textIn(edit).split('\n');
    const at = lines.findIndex((line) => line.startsWith(`# PROBLEM: ${said}`));
    expect(at).toBeGreaterThan(0);
    const around = right === 'value: a' ? lines.slice(at + 1, at + 3).join('\n') : lines[at + 1];
    expect(around).toContain(wrong);
    // Once fixed, the text is accepted.
    const [next] = driver.send(saved(textIn(edit).replace(wrong, right).replace('web:1', 'web:2')));
    expect(next).toBeUndefined();
    expect(driver.page.title).toBe('Update web');
  });

  test('does not reopen the editor automatically after the same error twice', () => {
    const { driver, text } = begin();
    const broken = text.replace('instances: 3', 'instances: many');
    driver.send(saved(broken));
    expect(driver.send(saved(broken))).toEqual([]);
    expect(driver.screen()).toContain('Enter: edit again');
    expect(textIn(driver.press('enter')[0])).toContain('instances: many');
  });

  test('keeps the edits if the reopened editor exits without saving', () => {
    const { driver, text } = begin();
    driver.send(saved(text.replace('instances: 3', 'instances: many')));
    expect(driver.send({ kind: 'answer', id: 'edit', value: undefined })).toEqual([]);
    expect(textIn(driver.press('enter')[0])).toContain('instances: many');
  });

  test.each(['', '- a\n', 'nonsense'])('rejects %j, which is not a YAML mapping', (value) => {
    const { driver } = begin();
    expect(textIn(driver.send(saved(value))[0])).toContain('expected a YAML mapping');
  });
});

test('keeps the edits when the plan is cancelled', () => {
  const { driver, text } = begin();
  const value = text.replace('web:1', 'web:2');
  driver.send(saved(value));
  const [back] = driver.press('escape');
  if (back?.do !== 'replace') throw new Error('the text is lost');
  const again = drivePage(back.page);
  expect(again.screen()).toContain('Your edits have been kept');
  expect(textIn(again.press('enter')[0])).toBe(value);
});

test('does not reopen the editor after :cq', () => {
  const { driver } = begin();
  const error = {
    code: 'Cancelled',
    message: 'the editor exited with status 1: nothing was changed',
  } as const;
  expect(driver.send({ kind: 'failed', id: 'edit', error })).toMatchObject([
    { do: 'close' },
    { do: 'flash' },
  ]);
});

describe('when the external editor fails to start', () => {
  const builtIn = () => {
    const { driver } = begin();
    const error = { code: 'InvalidConfig', message: 'the editor "vi": failed to start' } as const;
    driver.send({ kind: 'failed', id: 'edit', error });
    return driver;
  };
  test('opens the text in the built-in editor', () => {
    const driver = builtIn();
    driver.press('down', 'down', 'down', 'end', 'backspace');
    driver.type('2');
    expect(driver.screen()).toContain('image: web:2');
    driver.press('ctrl-s');
    expect(driver.page.title).toBe('Update web');
  });
  test('warns before discarding unsaved changes', () => {
    const driver = builtIn();
    expect(driver.press('escape')).toMatchObject([{ do: 'close' }, { do: 'flash' }]);
    const typed = builtIn();
    typed.type('x');
    expect(typed.press('escape')).toMatchObject([{ do: 'flash', text: 'you have unsaved changes' }]);
    expect(typed.press('escape')).toMatchObject([{ do: 'close' }, { do: 'flash' }]);
  });
});
