/**
 * The actions for each resource kind on any page, in hint order. Keys, hints, help, the menu, `:` and the reference all
 * use this table.
 */

import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { isHostMissing } from '../../../model/display-state.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { hostShellIsOff } from '../../../wording/cells/host-shell.ts';
import { volumeInUseError } from '../../../wording/volumes/volume-text.ts';
import { problemText, type Target } from '../actions/subject.ts';
import {
  downDialog,
  editApplicationDialog,
  restartAllDialog,
  wholeDialog,
} from '../applications/application-dialogs.ts';
import { drawingPage, revisionsPage } from '../applications/application-pages.ts';
import { refusalPage } from '../dialogs/ask-first.ts';
import { forwardDialog, forwardsPage } from '../forwards/forward-pages.ts';
import { asks, opens, prompts, runs } from '../keys.ts';
import type { Does, Page } from '../page.ts';
import {
  lrpsOf,
  type Resource,
  type ResourceKind,
  type Resources,
  type SubjectResource,
} from '../resource.ts';
import { removeRouteDialog, targetsDialog } from '../routes/route-dialogs.ts';
import { runsPage, scheduleDialog } from '../schedules/schedule-pages.ts';
import { applicationRollbackDialog, serviceRollbackDialog } from '../updates/quick-rollback.ts';
import { removeDialog, standbyOffDialog } from '../volumes/remove-dialogs.ts';
import {
  backUpDialog,
  cancelDialog,
  firstBackupDialog,
  moveDialog,
  refreshDialog,
  restoreDialog,
  standbyDialog,
  takeoverDialog,
} from '../volumes/volume-dialogs.ts';
import { offersTakeover } from '../volumes/volume-lines.ts';
import { volumePage } from '../volumes/volume-pages.ts';
import {
  cellOf,
  consoleOfService,
  consoles,
  copy,
  dialog,
  type Entries,
  events,
  logs,
  metrics,
  owner,
  page,
  plan,
  type ResourceEntry,
  reasons,
  routesTo,
  text,
} from './entries.ts';

const inPane = { kind: 'shell' } as const;
const onScreen = { kind: 'shell', full: true } as const;

const inspecting: Entries<SubjectResource> = {
  metrics,
  describe: text('describe'),
  events,
  raw: text('raw'),
};

const tree = page<Target>(({ subject }, pages) => pages.tree(subject));
const lrpOf = (resource: Resource): string => lrpsOf(resource)[0] ?? resource.name;

const updating: Entries<Resource> = {
  history: page((resource, pages) => pages.history(lrpOf(resource))),
  updateProgress: page((resource, pages) => pages.update(lrpOf(resource))),
};

const copying: Entries<Resource> = {
  copyFrom: ({ name }) => prompts(`cp ${name}:/`),
  copyTo: ({ name }) => prompts(`cp FILE ${name}:/tmp/`),
};

const forwarding: Entries<Target> = { forward: dialog(forwardDialog), forwards: () => opens(forwardsPage) };

type Application = Resources['application'];

const whileUp =
  (entry: ResourceEntry<Application>): ResourceEntry<Application> =>
  (resource, acting) =>
    resource.application.state === 'down'
      ? `${resource.name} is down: press H to choose a revision to redeploy`
      : entry(resource, acting);

const ofGit =
  (verb: string): ResourceEntry<Application> =>
  ({ name, application }) =>
    application.follow ? prompts(`app ${verb} ${name}`) : `${name} is not linked to a Git repository`;

const application: Entries<Application> = {
  logs: logs(false),
  restart: whileUp(dialog(({ name }) => restartAllDialog(name))),
  editApp: dialog(({ name }, pages) => editApplicationDialog(name, pages)),
  history: page(({ name }, pages) => revisionsPage(name, pages)),
  why: reasons,
  enter: page(({ name }, pages) => pages.application(name)),
  rollback: whileUp(dialog(({ name }, pages) => applicationRollbackDialog(name, pages))),
  drawApp: page(({ name }) => drawingPage(name)),
  stop: whileUp(dialog((one) => wholeDialog('stop', one.application))),
  start: whileUp(dialog((one) => wholeDialog('start', one.application))),
  approve: ofGit('approve'),
  sync: ofGit('sync'),
  applyFile: ({ name }) => prompts(`up ${name} -f `),
  moveApp: ({ name }) => prompts(`app move ${name} `),
  drillApp: ({ name }) => prompts(`app drill ${name}`),
  rehearse: ({ name }) => prompts(`up ${name} --rehearse -f `),
  shellFull: consoleOfService(onScreen),
  describe: page(({ name }, pages) => pages.application(name)),
  events,
  routes: whileUp(page((one, pages) => pages.routes(lrpsOf(one)))),
  appDown: whileUp(dialog((one) => downDialog(one.application))),
  copy,
};

const service: Entries<Resources['service']> = {
  logs: logs(false),
  scale: plan('scaleDialog'),
  shellFull: consoleOfService(onScreen),
  restart: plan('restartDialog'),
  why: text('why'),
  enter: page(({ name }, pages) => pages.list({ kind: 'instances', scope: { guid: name } })),
  rollback: dialog(({ name }, pages) => serviceRollbackDialog(name, pages)),
  edit: dialog((one, pages) => pages.editDialog(one)),
  setImage: dialog((one, pages) => pages.imageDialog(one)),
  stop: plan('stopDialog'),
  start: ({ name, values }) =>
    Number(values['desired']) > 0 ? `${name} is not stopped` : prompts(`start ${name}`),
  ...updating,
  setVariable: dialog((one, pages) => pages.variableDialog(one)),
  shell: consoleOfService(inPane),
  attach: consoleOfService({ kind: 'attach' }),
  ...copying,
  ...inspecting,
  tree,
  routes: routesTo,
  previousLogs: logs(true),
  ...forwarding,
  delete: plan('deleteDialog'),
  copy,
};

/** A console session reaches only the main container. */
const exec: ResourceEntry<Resource> = ({ name }) => runs('exec', name);

const sidecar: Entries<Resources['sidecar']> = {
  logs: logs(false),
  shellFull: exec,
  why: text('why'),
  enter: page((one, pages) => pages.list({ kind: 'instances', scope: { guid: lrpOf(one) } })),
  shell: exec,
  restart: (one) => `a sidecar restarts with its service: select ${lrpOf(one)}`,
  previousLogs: logs(true),
  ...inspecting,
  ...forwarding,
  owner,
  copy,
};

const container: Entries<SubjectResource> = {
  logs: logs(false),
  shellFull: consoles(onScreen),
  why: text('why'),
  cellOf,
  ...inspecting,
  attach: consoles({ kind: 'attach' }),
  shell: consoles(inPane),
  ...forwarding,
  delete: plan('deleteDialog'),
  copy,
};

const instance: Entries<Resources['instance']> = {
  enter: page(({ subject }, pages) =>
    subject.kind === 'instance' ? pages.instance(subject) : pages.describe(subject),
  ),
  ...container,
  restart: plan('restartDialog'),
  stop: plan('deleteDialog'),
  previousLogs: logs(true),
  owner,
  tree,
  ...updating,
  ...copying,
};

const task: Entries<Resources['task']> = { enter: page(({ name }, pages) => pages.task(name)), ...container };

type Host = Resources['host'];

/** The server and the cell check this again. */
const hostShell =
  (entry: ResourceEntry<Host>): ResourceEntry<Host> =>
  (resource, acting) => {
    const { name, values } = resource;
    if (isHostMissing(values['state']))
      return `${name} is ${values['state'] === 'lost' ? 'down' : 'too old'}: press W for suggested fixes`;
    return values['hostShell'] === false ? problemText(hostShellIsOff(name)) : entry(resource, acting);
  };

/** Shows a host's container logs. The logs page follows LRPs, not cells, so this runs the command in a pane. */
const hostLogs: ResourceEntry<Host> = ({ name }, { context: { settings } }) =>
  runs(
    'logs',
    '--host',
    name,
    ...(settings.at === undefined ? ['-f'] : ['--until', new Date(settings.at).toISOString()]),
  );

const host: Entries<Host> = {
  enter: page(({ name }, pages) => pages.cell(name)),
  why: text('why'),
  drain: plan('drainDialog'),
  cordon: plan('cordonDialog'),
  uncordon: plan('uncordonDialog'),
  drainProgress: page(({ name }, pages) => pages.drainProgress(name)),
  shellFull: hostShell(consoles(onScreen)),
  reboot: ({ name }) => prompts(`host reboot ${name}`),
  label: ({ name }) => prompts(`host label ${name} `),
  ...inspecting,
  tree,
  hostShell: hostShell(consoles(inPane)),
  logs: hostLogs,
  delete: ({ name }) => prompts(`host rm ${name}`),
  cellOf,
  copyCell: copy,
};

type Volume = Resources['volume'];

const atHome =
  (does: (volume: VolumeView) => Does): ResourceEntry<Volume> =>
  ({ name, volume: one }) => {
    if (one.home === undefined) return `${name} is not assigned to a host, so Skep stores no data for it`;
    return one.homeState === 'away' ? `the volume's host ${one.home} is down` : does(one);
  };

const noStandby = (one: VolumeView): string => `${one.text} has no standby copy`;

const volume: Entries<Volume> = {
  takeOver({ volume: one }) {
    if (offersTakeover(one)) return asks(() => takeoverDialog(one));
    if (!standbyCopyOf(one)) return noStandby(one);
    if (one.homeState === 'away') return one.problems[0]?.hint ?? `${one.home} is down`;
    return `cannot fail over while the volume's host ${one.home} is up. Move the volume instead`;
  },
  cancelJob: ({ name, volume: one }) =>
    one.job ? asks(() => cancelDialog(one)) : `no operation in progress on ${name}`,
  enter: page((one) => volumePage(one.volume)),
  backUp: atHome((one) => asks(() => (one.backup ? backUpDialog(one) : firstBackupDialog(one)))),
  restore: ({ name, volume: one }) =>
    one.backup ? asks(() => restoreDialog(one)) : `${name} has no backups`,
  standbyOn: atHome((one) => asks(() => standbyDialog(one))),
  moveVolume: atHome((one) => asks(() => moveDialog(one))),
  refreshCopy: atHome((one) => (one.standby ? asks(() => refreshDialog(one)) : noStandby(one))),
  standbyOff: ({ volume: one }) => (one.standby ? asks(() => standbyOffDialog(one)) : noStandby(one)),
  rehearse: ({ name, volume: one }) =>
    one.backup ? prompts(`volume drill ${name}`) : `${name} has no backups`,
  exportVolume: atHome((one) => prompts(`volume export ${one.text} ${one.name}.tar`)),
  why: reasons,
  volumeMetrics: metrics,
  logs: logs(false),
  shellFull: consoleOfService(onScreen),
  describe: page((one) => volumePage(one.volume)),
  events,
  owner,
  cellOf,
  delete: ({ name, volume: one }, { context }) =>
    asks(() => {
      const refusal = volumeInUseError(one, one.homeState === 'away');
      return refusal ? refusalPage(`Remove ${name}`, problemText(refusal)) : removeDialog(one, context.now);
    }),
  copy,
};

const route: Entries<Resources['route']> = {
  why: reasons,
  routeTargets: dialog((one) => targetsDialog(one.route)),
  metrics,
  logs: logs(false),
  enter: reasons,
  describe: reasons,
  shellFull: consoleOfService(onScreen),
  events,
  owner,
  delete: dialog((one) => removeRouteDialog(one.route)),
  copy,
};

const schedule: Entries<Resources['schedule']> = {
  enter: page(({ name }, pages) => runsPage(name, pages)),
  logs: logs(false),
  runJob: dialog((one) => scheduleDialog('run', one.schedule)),
  pauseJob: ({ name, schedule: one }) =>
    one.paused ? `${name} is already paused` : asks(() => scheduleDialog('pause', one)),
  resumeJob: ({ name, schedule: one }) =>
    one.paused ? asks(() => scheduleDialog('resume', one)) : `${name} is not paused`,
  why: reasons,
  describe: page(({ name }, pages) => runsPage(name, pages)),
  history: page(({ name }, pages) => runsPage(name, pages)),
  events,
  owner,
  delete: dialog((one) => scheduleDialog('rm', one.schedule)),
  copy,
};

export const resourceActions: { readonly [K in ResourceKind]: Entries<Resources[K]> } = {
  application,
  service,
  sidecar,
  instance,
  task,
  host,
  volume,
  route,
  schedule,
};

/** More specific hints for particular kinds. */
export const resourceHints: { readonly [K in ResourceKind]?: Page['hintWords'] } = {
  host: { enter: 'inspect', shellFull: 'host shell' },
  volume: { owner: 'services' },
  schedule: { enter: 'runs' },
};
