/**
 * The columns of every list in the terminal UI. The server fills and sorts them, the terminal shows them, and `-o wide`
 * and the docs use them too.
 */
import type { ViewKind } from './view-shapes.ts';

export interface ViewColumn {
  readonly id: string;
  readonly title: string;
  /**
   * How a value is shown. `mb`: mebibytes. `age`: time since a moment in ms since 1970. `until`: time until one.
   * `percent`: 0 to 100, or more for several cores. `health`: a `Severity`; sorted by it, what is broken comes first.
   */
  readonly format: 'text' | 'count' | 'mb' | 'age' | 'until' | 'percent' | 'yesno' | 'state' | 'health';
  /**
   * Priority 1 is always shown, and higher numbers are dropped first on narrow screens. Priority 9 is shown only on
   * request.
   */
  readonly priority: number;
  /** Smallest and largest width in characters. */
  readonly width: readonly [number, number];
  /** The column that holds the total, for display as `2/3`. */
  readonly of?: string;
  /** Thresholds at which the value is highlighted as a warning or an error. */
  readonly alarm?: { readonly warn: number; readonly bad?: number };
  /** Draws the percentage as a bar if there is enough space. */
  readonly bar?: true;
  /** The minimum list width at which the column is shown. */
  readonly from?: number;
  /** An unhealthy row's reason may cover this column, as it does metrics. */
  readonly givesWay?: true;
  /** Shows the timestamp as a time of day. */
  readonly isMoment?: true;
}

const column = (
  id: string,
  title: string,
  format: ViewColumn['format'],
  priority: number,
  min: number,
  max = min,
): ViewColumn => ({ id, title, format, priority, width: [min, max] });

/** Current usage as measured by the cell, or null if not reported. Memory excludes the page cache. */
const used = [
  /** CPU usage, where 100 is one core. */
  column('cpu', 'CPU%', 'percent', 9, 4, 5),
  column('memoryUsedMb', 'MEM', 'mb', 9, 5),
  /** Relative to the memory limit. For several instances, the highest value. */
  { ...column('memoryLimitPercent', 'MEM%', 'percent', 9, 4), alarm: { warn: 90 } },
] as const;

export const usedColumns: ReadonlySet<string> = new Set(used.map(({ id }) => id));

/** Columns whose values change constantly, even when no record does. */
export const metricColumns: ReadonlySet<string> = new Set([
  ...usedColumns,
  'hostCpuPercent',
  'hostMemoryPercent',
  'hostDiskPercent',
  'health',
  'why',
]);

/**
 * `health` determines the status icon and sort order. `why` is a short reason, cause first, or empty. A normal start is
 * `ok` but still has a reason. `reasonWithTimes` in row-health.ts adds the times.
 */
const verdict = [
  column('health', 'HEALTH', 'health', 9, 6),
  column('why', 'WHY', 'text', 9, 16, 200),
] as const;

/** When a crashed instance will next be restarted. */
const retryAt = column('retryAt', 'RETRY', 'until', 9, 5);

/**
 * All available columns. The first one names the row. Order matters: if two columns share a title, filters and sorting
 * use the first, as in earlier releases.
 */
export const viewColumns: Readonly<Record<ViewKind, readonly ViewColumn[]>> = {
  cells: [
    column('cell', 'CELL', 'text', 1, 10, 40),
    column('state', 'STATE', 'state', 1, 11),
    column('zone', 'ZONE', 'text', 3, 6, 16),
    column('instances', 'INST', 'count', 1, 5),
    column('tasks', 'TASKS', 'count', 4, 5),
    column('evacuating', 'LEAVING', 'count', 5, 7),
    column('memoryPercent', 'MEM%', 'percent', 2, 5),
    column('memoryUsedMb', 'MEM', 'mb', 5, 7),
    column('memoryMb', 'MEM-CAP', 'mb', 6, 7),
    column('diskPercent', 'DISK%', 'percent', 6, 5),
    column('containersPercent', 'SLOTS%', 'percent', 6, 6),
    column('address', 'ADDRESS', 'text', 4, 9, 24),
    column('engine', 'ENGINE', 'text', 6, 8, 20),
    column('version', 'VERSION', 'text', 7, 7, 12),
    column('platform', 'PLATFORM', 'text', 8, 11, 16),
    column('labels', 'LABELS', 'text', 8, 8, 40),
    column('reason', 'REASON', 'text', 3, 8, 80),
    column('since', 'AGE', 'age', 2, 4, 5),
    ...verdict,
    // Actual host usage, as opposed to reservations. CPU is across all cores.
    column('hostCpuPercent', 'HOST-CPU', 'percent', 9, 8),
    column('hostMemoryPercent', 'HOST-MEM', 'percent', 9, 8),
    { ...column('hostDiskPercent', 'HOST-DISK', 'percent', 9, 9), alarm: { warn: 85, bad: 95 } },
  ],
  lrps: [
    column('lrp', 'LRP', 'text', 1, 10, 48),
    column('state', 'STATE', 'state', 1, 9),
    column('running', 'RUN', 'count', 1, 5, 7),
    column('desired', 'WANT', 'count', 1, 5, 7),
    { ...column('ready', 'READY', 'count', 4, 5, 11), of: 'desired' },
    column('claimed', 'STARTING', 'count', 4, 8),
    column('unclaimed', 'UNPLACED', 'count', 3, 8),
    column('crashed', 'CRASHED', 'count', 2, 7),
    column('suspect', 'SUSPECT', 'count', 5, 7),
    column('leaving', 'LEAVING', 'count', 6, 7),
    column('memoryMb', 'MEM', 'mb', 5, 7),
    column('image', 'IMAGE', 'text', 4, 10, 48),
    column('domain', 'APP', 'text', 6, 6, 20),
    column('labels', 'LABELS', 'text', 8, 8, 40),
    column('since', 'AGE', 'age', 2, 4, 5),
    column('crashes', 'CRASH', 'count', 9, 5),
    ...used,
    ...verdict,
    retryAt,
  ],
  instances: [
    column('instance', 'INSTANCE', 'text', 1, 12, 52),
    column('state', 'STATE', 'state', 1, 10),
    column('ready', 'READY', 'yesno', 3, 5),
    column('cell', 'CELL', 'text', 1, 8, 32),
    column('crashes', 'CRASHES', 'count', 3, 7),
    column('ports', 'PORTS', 'text', 4, 10, 40),
    column('reason', 'REASON', 'text', 2, 10, 120),
    column('zone', 'ZONE', 'text', 6, 6, 16),
    column('domain', 'APP', 'text', 8, 6, 20),
    column('instanceGuid', 'GUID', 'text', 9, 12, 40),
    /** The number of the definition that the instance runs. */
    column('definition', 'DEF', 'count', 9, 3, 5),
    column('since', 'AGE', 'age', 2, 4, 5),
    ...used,
    ...verdict,
    retryAt,
  ],
  tasks: [
    column('task', 'TASK', 'text', 1, 10, 48),
    column('state', 'STATE', 'state', 1, 9),
    column('result', 'RESULT', 'text', 2, 7, 40),
    column('cell', 'CELL', 'text', 2, 8, 32),
    column('memoryMb', 'MEM', 'mb', 5, 7),
    column('image', 'IMAGE', 'text', 4, 10, 48),
    column('reason', 'REASON', 'text', 3, 10, 120),
    column('domain', 'APP', 'text', 6, 6, 20),
    column('since', 'AGE', 'age', 2, 4, 5),
    ...used,
    ...verdict,
  ],
  routes: [
    column('route', 'ROUTE', 'text', 1, 12, 60),
    column('lrp', 'LRP', 'text', 1, 10, 48),
    column('port', 'PORT', 'count', 2, 5),
    { ...column('ready', 'BACKENDS', 'count', 1, 8), of: 'desired' },
    column('desired', 'WANT', 'count', 3, 5),
  ],
  services: [
    column('service', 'SERVICE', 'text', 1, 8, 40),
    column('application', 'APP', 'text', 2, 7, 20),
    column('address', 'ADDRESS', 'text', 1, 10, 15),
    { ...column('ready', 'READY', 'count', 1, 5, 11), of: 'desired' },
    column('desired', 'WANT', 'count', 4, 5, 7),
    /** `8080->80` is published on port 8080 of every host. */
    { ...column('ports', 'PORTS', 'text', 3, 8, 30), givesWay: true },
    /** The address that other services in the application connect to. */
    column('connect', 'CONNECT', 'text', 9, 8, 40),
    column('lrp', 'LRP', 'text', 9, 10, 48),
    column('state', 'STATE', 'state', 9, 9),
    ...verdict,
    retryAt,
  ],
  events: [
    column('at', 'AGE', 'age', 1, 5),
    column('type', 'TYPE', 'text', 1, 18, 20),
    column('subject', 'SUBJECT', 'text', 1, 12, 40),
    column('message', 'MESSAGE', 'text', 1, 20, 400),
    column('cell', 'CELL', 'text', 3, 8, 32),
    column('actor', 'WHO', 'text', 4, 8, 32),
    /** An alert's subject, such as `lrp:web` or `cell:host-a`. */
    column('about', 'ABOUT', 'text', 9, 8, 40),
    column('why', 'WHY', 'text', 9, 16, 200),
  ],
};

type Shown = readonly [id: string, priority: number, change?: Partial<ViewColumn>];

/**
 * Every list shows the name, metrics and reason in that order. Higher priority numbers are dropped first on narrow
 * screens.
 */
const metricsAndReason: readonly Shown[] = [
  ['cpu', 4],
  ['memoryUsedMb', 6],
  ['memoryLimitPercent', 5],
  ['why', 1],
];
const roomy = { from: 120 };
const share = { bar: true, width: [4, 16] } as const;

const shown: Readonly<Record<ViewKind, readonly Shown[]>> = {
  cells: [
    ['cell', 1],
    ['zone', 3],
    ['hostCpuPercent', 4, { title: 'CPU', ...share }],
    ['hostMemoryPercent', 4, { title: 'MEMORY', ...share }],
    ['hostDiskPercent', 2, { title: 'DISK', ...share }],
    ['instances', 5, { title: 'RUNS' }],
    ['why', 1],
    ['since', 8, roomy],
  ],
  lrps: [
    ['lrp', 1, { width: [12, 48] }],
    ['ready', 1],
    ['crashes', 3],
    ...metricsAndReason,
    ['image', 7, roomy],
    ['since', 8, roomy],
  ],
  instances: [
    ['instance', 1],
    ['cell', 2],
    ['crashes', 3, { title: 'CRASH', width: [5, 5] }],
    ...metricsAndReason,
    ['ports', 7, roomy],
    ['since', 8, roomy],
  ],
  tasks: [
    ['task', 1],
    ['cell', 3],
    ...metricsAndReason,
    ['result', 6, { from: 100 }],
    ['image', 7, roomy],
    ['since', 2],
  ],
  routes: [
    ['route', 1],
    ['lrp', 1],
    ['port', 2],
    ['ready', 1, { title: 'READY' }],
  ],
  services: [
    ['service', 1],
    ['application', 2],
    ['address', 1],
    ['ready', 1],
    ['ports', 3],
    ['why', 1],
  ],
  events: [
    ['at', 1, { title: 'TIME', isMoment: true, width: [8, 8] }],
    ['type', 1],
    ['subject', 1],
    ['message', 1],
    ['actor', 4, { from: 100 }],
    ['cell', 5, roomy],
  ],
};

/** Display titles for older columns that show reservations instead of usage. */
const renamed: Readonly<Partial<Record<ViewKind, Readonly<Record<string, string>>>>> = {
  cells: { memoryPercent: 'RESERVED%', memoryUsedMb: 'RESERVED', diskPercent: 'DISK-RES%' },
  lrps: { memoryMb: 'RESERVED' },
  tasks: { memoryMb: 'RESERVED' },
};

/** The columns as shown in the terminal UI. Those with a priority below 9 come first and are visible by default. */
export const listColumns: Readonly<Record<ViewKind, readonly ViewColumn[]>> = {
  cells: arranged('cells'),
  lrps: arranged('lrps'),
  instances: arranged('instances'),
  tasks: arranged('tasks'),
  routes: arranged('routes'),
  services: arranged('services'),
  events: arranged('events'),
};

function arranged(kind: ViewKind): readonly ViewColumn[] {
  const all = viewColumns[kind];
  const first = shown[kind].flatMap(([id, priority, change]) =>
    all.filter((each) => each.id === id).map((each) => ({ ...each, priority, ...change })),
  );
  const rest = all.filter(({ id }) => !first.some((each) => each.id === id));
  return [
    ...first,
    ...rest.map((each) => ({ ...each, priority: 9, title: renamed[kind]?.[each.id] ?? each.title })),
  ];
}

/** `bad` needs attention, `warn` is in progress, and `idle` is intentionally inactive. */
export type Severity = 'ok' | 'warn' | 'bad' | 'idle';

const lrpStates = {
  ok: 'ok',
  starting: 'warn',
  degraded: 'bad',
  stopping: 'warn',
  stopped: 'idle',
  asleep: 'idle',
  completed: 'idle',
} as const;

/**
 * The possible states of each list. `faults` shows rows that are `warn` or `bad`. Lists without a state column have
 * none.
 */
export const stateSeverity: Readonly<Record<ViewKind, Readonly<Record<string, Severity>>>> = {
  cells: {
    ready: 'ok',
    cordoned: 'idle',
    draining: 'warn',
    drained: 'idle',
    'engine down': 'bad',
    lost: 'bad',
    'too old': 'bad',
  },
  lrps: lrpStates,
  instances: {
    RUNNING: 'ok',
    'NOT READY': 'warn',
    CLAIMED: 'warn',
    UNCLAIMED: 'warn',
    UNPLACED: 'bad',
    CRASHED: 'bad',
    COMPLETED: 'idle',
    SUSPECT: 'bad',
    EVACUATING: 'warn',
    STOPPING: 'warn',
  },
  tasks: { PENDING: 'warn', RUNNING: 'ok', SUCCEEDED: 'idle', FAILED: 'bad', RESOLVING: 'warn' },
  routes: {},
  services: lrpStates,
  events: {},
};
