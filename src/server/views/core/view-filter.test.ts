import { describe, expect, test } from 'vitest';
import { type ViewKind, viewKinds } from '../../../api/views/view-shapes.ts';
import { columnNamed, type FilterRow, parseFilter } from './view-filter.ts';

const now = 1_700_000_000_000;
const minutes = 60_000;

const instance: FilterRow = {
  values: {
    instance: 'web/12',
    state: 'CRASHED',
    ready: false,
    cell: 'cell-3',
    crashes: 4,
    ports: '127.0.0.1:61001→8080',
    reason: 'exited with status 137',
    zone: '',
    domain: 'default',
    instanceGuid: 'hidden-guid',
    since: now - 5 * minutes,
  },
  labels: { app: 'shop', tier: '' },
};
const cell: FilterRow = {
  values: {
    cell: 'host-a',
    state: 'ready',
    memoryPercent: 81,
    memoryUsedMb: 2_048,
    memoryMb: null,
    since: null,
  },
  labels: {},
};

const compile = (source: string) => {
  const regex = new RegExp(source, 'i');
  return (text: string): boolean => regex.test(text);
};

function matches(text: string, row: FilterRow, kind: ViewKind): boolean {
  const parsed = parseFilter(kind, text, compile);
  if (!parsed.ok) throw new Error(parsed.refusal.message);
  return parsed.filter.matches(row, now);
}

describe('matching filters', () => {
  test.each([
    '',
    '   ',
    'web',
    'WEB/1',
    'status 137',
    '^web/\\d+$',
    'cell-[23]$',
    '!running',
    '!^eb',
    '-f wb12',
    '-f ex137',
    '-l app=shop',
    '-l app==shop,tier',
    '-l app!=other,owner!=me',
    '-l app = shop',
    '-l app IN (shop)',
    '-l app in (other, shop),tier',
    '-l tier,app notin (a,b),owner notin (me)',
    'state:crashed',
    'STATE:=crashed',
    'state:!running',
    'cell:cell-3',
    'crashes:>3',
    'crashes:>=4',
    'crashes:<5',
    'crashes:<=4',
    'crashes:=4',
    'crashes:4',
    'cra:>3',
    'age:<10m',
    'age:>4m',
    'age:<1h',
    'since:>299s',
    'ready:no',
    'zone:=',
    'web & crashes:>3 & !running & -l app=shop',
    // No column has this name, so it is treated as plain text.
    '127.0.0.1:61001',
  ])('%s', (text) => expect(matches(text, instance, 'instances')).toBe(true));

  test.each(['mem%:>80', 'mem:>1g', 'mem:=2g', 'mem:>=2048m', 'memoryPercent:<=81', 'mem%:>80%'])(
    '%s',
    (text) => expect(matches(text, cell, 'cells')).toBe(true),
  );
});

describe('non-matching filters', () => {
  test.each([
    'running',
    'eb$',
    '!web',
    '-f 21bew',
    '-l app=other',
    '-l app!=shop',
    '-l owner',
    '-l toString',
    '-l app in (a,b)',
    '-l app notin (shop)',
    '-l owner in (me)',
    'state:=crash',
    'crashes:>4',
    'crashes:<4',
    'age:>10m',
    'ready:yes',
    'hidden-guid',
    'web & running',
    'instance:cell-3',
  ])('%s', (text) => expect(matches(text, instance, 'instances')).toBe(false));

  test.each(['mem-cap:>0', 'mem-cap:<1', 'age:<100w', 'mem%:>81'])(
    '%s does not match a cell with missing or lower values',
    (text) => expect(matches(text, cell, 'cells')).toBe(false),
  );
});

describe('invalid filters report the error and its position', () => {
  test.each<[ViewKind, string, RegExp]>([
    ['instances', 'web(', /^"web\(" at character 1 of the filter: /],
    ['instances', 'web & cell[', /^"cell\[" at character 7 of the filter: /],
    ['instances', 'web &  & cell', /at character 7 of the filter: empty term next to "&"/],
    ['instances', '!', /missing search text/],
    ['instances', '-f', /missing search text/],
    ['instances', '-f ', /missing search text/],
    ['instances', '-l', /missing label/],
    ['instances', '-l a=b,,c', /missing label/],
    ['instances', '-l =b', /invalid label "=b"/],
    ['instances', '-l app exists', /invalid label "app exists"/],
    ['instances', '-l a in b', /put the values in parentheses: -l a in \(a,b\)/],
    ['events', '-l a=b', /events have no labels/],
    ['instances', 'crashs:>3', /unknown column "crashs" \(did you mean "crashes"\?\)/],
    ['instances', 'size:>3', /unknown column "size" \(columns: instance, state/],
    ['instances', 'crashes:many', /"many" is not a number/],
    ['instances', 'crashes:>', /">" is not a number/],
    ['instances', 'age:<10', /"<10" is not an age such as/],
    ['instances', 'age:<10y', /is not an age/],
    ['instances', 'ready:maybe', /expected yes or no/],
    ['instances', 'cell:>3', /cannot compare a text column/],
    ['instances', 'cell:', /missing search text/],
    ['cells', 'mem:>1x', /is not a size/],
    ['instances', Array.from({ length: 17 }, () => 'a').join(' & '), /17 terms, but the maximum is 16/],
  ])('the %s view rejects the filter %s', (kind, text, message) => {
    const parsed = parseFilter(kind, text, compile);
    expect(parsed).toMatchObject({ ok: false });
    if (!parsed.ok) expect(parsed.refusal.message).toMatch(message);
  });
});

test('a filter reports whether it is empty and whether it depends on time', () => {
  const filterOf = (text: string) => {
    const parsed = parseFilter('instances', text, compile);
    return parsed.ok ? { isEmpty: parsed.filter.isEmpty, usesTime: parsed.filter.usesTime } : undefined;
  };
  expect(filterOf(' ')).toEqual({ isEmpty: true, usesTime: false });
  expect(filterOf('web & age:<10m')).toEqual({ isEmpty: false, usesTime: true });
});

test('finds columns by ID, title or prefix, preferring an exact match', () => {
  expect(columnNamed('cells', 'mem')?.id).toBe('memoryUsedMb');
  expect(columnNamed('cells', 'MEM%')?.id).toBe('memoryPercent');
  expect(columnNamed('cells', 'memory')?.id).toBe('memoryPercent');
  expect(columnNamed('lrps', 'want')?.id).toBe('desired');
  expect(columnNamed('lrps', 'nothing')).toBeUndefined();
});

/** Column IDs and titles from release 0.1.0, which scripts filter and sort by. */
const released: Readonly<Partial<Record<ViewKind, string>>> = {
  cells:
    'cell=CELL state=STATE zone=ZONE instances=INST tasks=TASKS evacuating=LEAVING memoryPercent=MEM% memoryUsedMb=MEM memoryMb=MEM-CAP diskPercent=DISK% containersPercent=SLOTS% address=ADDRESS engine=ENGINE version=VERSION platform=PLATFORM labels=LABELS reason=REASON since=AGE',
  lrps: 'lrp=LRP state=STATE running=RUN desired=WANT ready=READY claimed=STARTING unclaimed=UNPLACED crashed=CRASHED suspect=SUSPECT leaving=LEAVING memoryMb=MEM image=IMAGE domain=APP labels=LABELS since=AGE',
  instances:
    'instance=INSTANCE state=STATE ready=READY cell=CELL crashes=CRASHES ports=PORTS reason=REASON zone=ZONE domain=APP instanceGuid=GUID since=AGE',
  tasks:
    'task=TASK state=STATE result=RESULT cell=CELL memoryMb=MEM image=IMAGE reason=REASON domain=APP since=AGE',
  routes: 'route=ROUTE lrp=LRP port=PORT ready=BACKENDS desired=WANT',
  events: 'at=AGE type=TYPE subject=SUBJECT message=MESSAGE cell=CELL actor=WHO',
};

test.each(viewKinds.filter((kind) => released[kind] !== undefined))(
  'released column names of %s still resolve to the same columns',
  (kind) => {
    for (const column of released[kind]?.split(' ') ?? []) {
      const [id = '', title = ''] = column.split('=');
      expect([columnNamed(kind, id)?.id, columnNamed(kind, title)?.id]).toEqual([id, id]);
    }
  },
);

test.each(['completed', 'succeeded'])('finds a task by its displayed or API state: %s', (text) => {
  const task: FilterRow = { values: { task: 'dump', state: 'SUCCEEDED' }, labels: {} };
  expect(matches(text, task, 'tasks')).toBe(true);
});
