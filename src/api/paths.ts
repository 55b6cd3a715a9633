/**
 * The method, path and required permission of every endpoint. Kept apart from the schemas in endpoints.ts, so that
 * commands start without loading those.
 */
import type { Right } from '../model/identity.ts';

export interface Path {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly right: Right;
  /** If omitted, application users cannot call the route. */
  readonly limit?: Limit;
  /** Only Skep's own hosts and CLI should call the route. All other routes are public and stable across releases. */
  readonly isInternal?: true;
}

/**
 * How a route restricts an application user to their application. Paths under `/v1/applications/` and `/v1/volumes/`
 * must name that application.
 * `caller`: the route concerns only the caller.
 * `narrowed`: the handler gets state filtered to the application.
 * `checked`: the handler gets the full state and enforces `call.caller.application` itself.
 */
export type Limit = 'caller' | 'narrowed' | 'checked';

export const paths = {
  version: { method: 'GET', path: '/v1/version', right: 'none', limit: 'caller' },
  status: { method: 'GET', path: '/v1/status', right: 'read' },
  listLrps: { method: 'GET', path: '/v1/lrps', right: 'read', limit: 'narrowed' },
  desireLrp: { method: 'POST', path: '/v1/lrps', right: 'change' },
  getLrp: { method: 'GET', path: '/v1/lrps/:guid', right: 'read', limit: 'narrowed' },
  updateLrp: { method: 'PATCH', path: '/v1/lrps/:guid', right: 'change' },
  startUpdate: { method: 'POST', path: '/v1/lrps/:guid/update', right: 'change' },
  planUndo: { method: 'GET', path: '/v1/lrps/:guid/undo', right: 'read' },
  startUndo: { method: 'POST', path: '/v1/lrps/:guid/undo', right: 'change' },
  steerUpdate: { method: 'POST', path: '/v1/lrps/:guid/update/:order', right: 'change' },
  listDefinitions: { method: 'GET', path: '/v1/lrps/:guid/definitions', right: 'read', limit: 'narrowed' },
  removeLrp: { method: 'DELETE', path: '/v1/lrps/:guid', right: 'change' },
  listInstances: { method: 'GET', path: '/v1/instances', right: 'read', limit: 'narrowed' },
  retireInstance: { method: 'POST', path: '/v1/lrps/:guid/instances/:index/retire', right: 'change' },
  restart: { method: 'POST', path: '/v1/restarts', right: 'change' },
  stopRestart: { method: 'DELETE', path: '/v1/restarts/:guid', right: 'change' },
  why: { method: 'GET', path: '/v1/why/:guid', right: 'read', limit: 'narrowed' },
  story: { method: 'GET', path: '/v1/story/:name', right: 'read' },
  plan: { method: 'POST', path: '/v1/plan', right: 'read' },
  rebalance: { method: 'POST', path: '/v1/rebalance', right: 'change' },
  stopRebalance: { method: 'DELETE', path: '/v1/rebalance', right: 'change' },
  setVolumeBackup: {
    method: 'PATCH',
    path: '/v1/volumes/:domain/:name/backup',
    right: 'change',
    limit: 'checked',
  },
  removeVolumeBackup: { method: 'DELETE', path: '/v1/volumes/:domain/:name/backup', right: 'change' },
  coverVolume: { method: 'PUT', path: '/v1/volumes/:domain/:name/cover', right: 'change', limit: 'checked' },
  startVolumeBackup: { method: 'POST', path: '/v1/volumes/:domain/:name/backups', right: 'change' },
  listVolumeBackups: { method: 'POST', path: '/v1/volumes/:domain/:name/backups/list', right: 'change' },
  planVolumeRestore: { method: 'POST', path: '/v1/volumes/:domain/:name/restore-plan', right: 'change' },
  listRestorePoints: { method: 'GET', path: '/v1/applications/:name/restore-points', right: 'read' },
  listRestoreSources: { method: 'GET', path: '/v1/restore-sources', right: 'read' },
  planAppRestore: {
    method: 'POST',
    path: '/v1/applications/:name/restore-plan',
    right: 'admin',
    isInternal: true,
  },
  restoreAppData: {
    method: 'POST',
    path: '/v1/applications/:name/restore-data',
    right: 'admin',
    isInternal: true,
  },
  deployRestoredApp: {
    method: 'POST',
    path: '/v1/applications/:name/restore-deploy',
    right: 'admin',
    isInternal: true,
  },
  // The handler enforces the permission and scope of the request being checked.
  checkRequest: {
    method: 'POST',
    path: '/v1/check-request',
    right: 'change',
    limit: 'caller',
    isInternal: true,
  },
  listVolumeFiles: { method: 'POST', path: '/v1/volumes/:domain/:name/files', right: 'console' },
  restoreVolume: { method: 'POST', path: '/v1/volumes/:domain/:name/restore', right: 'change' },
  listApplications: { method: 'GET', path: '/v1/applications', right: 'read', limit: 'narrowed' },
  getApplication: { method: 'GET', path: '/v1/applications/:name', right: 'read', limit: 'narrowed' },
  // Requires `change` because the spec contains variable values and password hashes.
  getApplicationSpec: {
    method: 'GET',
    path: '/v1/applications/:name/spec',
    right: 'change',
    limit: 'narrowed',
  },
  // Requires `change` because a plan reveals whether a guessed secret value is correct.
  planApplication: { method: 'POST', path: '/v1/applications/:name/plan', right: 'change', limit: 'checked' },
  applyApplication: {
    method: 'POST',
    path: '/v1/applications/:name/apply',
    right: 'change',
    limit: 'checked',
  },
  removeApplication: { method: 'DELETE', path: '/v1/applications/:name', right: 'change' },
  saveMigration: {
    method: 'PUT',
    path: '/v1/applications/:name/migration',
    right: 'change',
    isInternal: true,
  },
  getMigration: {
    method: 'GET',
    path: '/v1/applications/:name/migration',
    right: 'change',
    isInternal: true,
  },
  releaseVolumes: {
    method: 'POST',
    path: '/v1/applications/:name/release-volumes',
    right: 'change',
    isInternal: true,
  },
  advanceHandBack: {
    method: 'POST',
    path: '/v1/applications/:name/hand-back',
    right: 'change',
    isInternal: true,
  },
  planApplicationMove: { method: 'GET', path: '/v1/applications/:name/move', right: 'change' },
  moveApplication: { method: 'POST', path: '/v1/applications/:name/move', right: 'change' },
  listRehearsals: { method: 'GET', path: '/v1/rehearsals', right: 'read', limit: 'narrowed' },
  planRehearsal: {
    method: 'POST',
    path: '/v1/applications/:name/rehearsal-plan',
    right: 'change',
    limit: 'checked',
  },
  startRehearsal: {
    method: 'POST',
    path: '/v1/applications/:name/rehearsals',
    right: 'change',
    limit: 'checked',
  },
  getRehearsal: {
    method: 'GET',
    path: '/v1/applications/:name/rehearsals/:id',
    right: 'read',
    limit: 'checked',
  },
  endRehearsal: {
    method: 'DELETE',
    path: '/v1/applications/:name/rehearsals/:id',
    right: 'change',
    limit: 'checked',
  },
  planDrill: { method: 'POST', path: '/v1/volumes/:domain/:name/drill-plan', right: 'change' },
  startDrill: { method: 'POST', path: '/v1/volumes/:domain/:name/drills', right: 'change' },
  planFailoverDrill: { method: 'POST', path: '/v1/applications/:name/drill-plan', right: 'change' },
  startFailoverDrill: { method: 'POST', path: '/v1/applications/:name/drills', right: 'change' },
  setDrill: { method: 'PUT', path: '/v1/volumes/:domain/:name/drill-schedule', right: 'change' },
  listTasks: { method: 'GET', path: '/v1/tasks', right: 'read', limit: 'narrowed' },
  desireTask: { method: 'POST', path: '/v1/tasks', right: 'change' },
  desireTaskLike: { method: 'POST', path: '/v1/lrps/:guid/tasks', right: 'change' },
  getTask: { method: 'GET', path: '/v1/tasks/:guid', right: 'read', limit: 'narrowed' },
  cancelTask: { method: 'POST', path: '/v1/tasks/:guid/cancel', right: 'change' },
  deleteTask: { method: 'DELETE', path: '/v1/tasks/:guid', right: 'change' },
  listSchedules: { method: 'GET', path: '/v1/schedules', right: 'read', limit: 'narrowed' },
  getSchedule: { method: 'GET', path: '/v1/schedules/:name', right: 'read', limit: 'narrowed' },
  setSchedule: { method: 'PUT', path: '/v1/schedules/:name', right: 'change' },
  pauseSchedule: { method: 'POST', path: '/v1/schedules/:name/pause', right: 'change' },
  resumeSchedule: { method: 'POST', path: '/v1/schedules/:name/resume', right: 'change' },
  runSchedule: { method: 'POST', path: '/v1/schedules/:name/runs', right: 'change' },
  removeSchedule: { method: 'DELETE', path: '/v1/schedules/:name', right: 'change' },
  surveyEngines: { method: 'POST', path: '/v1/engine-survey', right: 'change', isInternal: true },
  prepareApplication: {
    method: 'POST',
    path: '/v1/applications/:name/preparation',
    right: 'change',
    isInternal: true,
  },
  // The handlers of these three also require `console`.
  inspectComposeProject: {
    method: 'POST',
    path: '/v1/cells/:id/compose/:project/inspect',
    right: 'admin',
    isInternal: true,
  },
  setComposeContainers: {
    method: 'POST',
    path: '/v1/cells/:id/compose/:project/containers',
    right: 'admin',
    isInternal: true,
  },
  pushComposeImage: {
    method: 'POST',
    path: '/v1/cells/:id/compose/:project/images',
    right: 'admin',
    isInternal: true,
  },
  // Requires `console` because it reads from a container. The handler also requires `change`.
  importSecret: { method: 'POST', path: '/v1/secrets/:name/import', right: 'console', isInternal: true },
  listSecrets: { method: 'GET', path: '/v1/secrets', right: 'read', limit: 'narrowed' },
  getSecret: { method: 'GET', path: '/v1/secrets/:name', right: 'read' },
  setSecret: { method: 'PUT', path: '/v1/secrets/:name', right: 'change' },
  removeSecret: { method: 'DELETE', path: '/v1/secrets/:name', right: 'change' },
  // Requires `change` because configuration files may contain passwords.
  readFile: { method: 'GET', path: '/v1/files/:name', right: 'change' },
  listVolumes: { method: 'GET', path: '/v1/volumes', right: 'read', limit: 'narrowed' },
  listVolumeSets: { method: 'GET', path: '/v1/volumes/:domain/:name/sets', right: 'read' },
  useVolumeSet: { method: 'POST', path: '/v1/volumes/:domain/:name/use', right: 'change' },
  getVolume: { method: 'GET', path: '/v1/volumes/:domain/:name', right: 'read', limit: 'narrowed' },
  createVolume: { method: 'PUT', path: '/v1/volumes/:domain/:name', right: 'change' },
  removeVolume: { method: 'DELETE', path: '/v1/volumes/:domain/:name', right: 'change' },
  renameVolume: { method: 'POST', path: '/v1/volumes/:domain/:name/rename', right: 'change' },
  listDataBeside: { method: 'GET', path: '/v1/volumes/:domain/:name/beside', right: 'read' },
  moveVolume: { method: 'POST', path: '/v1/volumes/:domain/:name/move', right: 'change' },
  cancelVolumeJob: { method: 'DELETE', path: '/v1/volumes/:domain/:name/job', right: 'change' },
  planStandby: { method: 'POST', path: '/v1/plan/standby', right: 'read' },
  setStandby: { method: 'PATCH', path: '/v1/volumes/:domain/:name/standby', right: 'change' },
  removeStandby: { method: 'DELETE', path: '/v1/volumes/:domain/:name/standby', right: 'change' },
  planFailover: { method: 'POST', path: '/v1/volumes/:domain/:name/failover/plan', right: 'change' },
  setFailover: { method: 'PUT', path: '/v1/volumes/:domain/:name/failover', right: 'change' },
  removeFailover: { method: 'DELETE', path: '/v1/volumes/:domain/:name/failover', right: 'change' },
  compareVolumeCopy: { method: 'GET', path: '/v1/volumes/:domain/:name/compare', right: 'change' },
  getTakeover: { method: 'GET', path: '/v1/volumes/:domain/:name/takeover', right: 'read' },
  takeOverVolume: { method: 'POST', path: '/v1/volumes/:domain/:name/takeover', right: 'change' },
  setLrpStandby: { method: 'PUT', path: '/v1/lrps/:guid/standby', right: 'change' },
  listKeptData: { method: 'GET', path: '/v1/kept-data', right: 'read' },
  recoverKeptData: { method: 'POST', path: '/v1/kept-data/:cell/:id/volume', right: 'change' },
  removeKeptData: { method: 'DELETE', path: '/v1/kept-data/:cell/:id', right: 'change' },
  listCells: { method: 'GET', path: '/v1/cells', right: 'read', limit: 'narrowed' },
  getCell: { method: 'GET', path: '/v1/cells/:id', right: 'read', limit: 'narrowed' },
  forgetCell: { method: 'DELETE', path: '/v1/cells/:id', right: 'change' },
  cordonCell: { method: 'POST', path: '/v1/cells/:id/cordon', right: 'change' },
  labelCell: { method: 'POST', path: '/v1/cells/:id/labels', right: 'change' },
  uncordonCell: { method: 'POST', path: '/v1/cells/:id/uncordon', right: 'change' },
  drainCell: { method: 'POST', path: '/v1/cells/:id/drain', right: 'change' },
  undrainCell: { method: 'POST', path: '/v1/cells/:id/undrain', right: 'change' },
  listPaths: { method: 'GET', path: '/v1/mesh/paths', right: 'read' },
  getDrain: { method: 'GET', path: '/v1/cells/:id/drain', right: 'read' },
  listComposeProjects: { method: 'GET', path: '/v1/cells/:id/compose', right: 'read' },
  getHostDisks: { method: 'GET', path: '/v1/cells/:id/disks', right: 'read' },
  listHostProcesses: { method: 'GET', path: '/v1/cells/:id/processes', right: 'read' },
  getHostHealth: { method: 'GET', path: '/v1/hosts/:id/health', right: 'read', isInternal: true },
  planReboot: { method: 'GET', path: '/v1/hosts/:id/reboot', right: 'admin' },
  rebootHost: { method: 'POST', path: '/v1/hosts/:id/reboot', right: 'admin', isInternal: true },
  listPeers: { method: 'GET', path: '/v1/peers', right: 'host', isInternal: true },
  planHostRemoval: { method: 'GET', path: '/v1/hosts/:id/removal', right: 'admin' },
  drainForRemoval: { method: 'POST', path: '/v1/hosts/:id/removal', right: 'admin', isInternal: true },
  showRecovery: { method: 'GET', path: '/v1/recovery', right: 'admin', isInternal: true },
  continueRecovery: { method: 'POST', path: '/v1/recovery', right: 'admin', isInternal: true },
  getSettings: { method: 'GET', path: '/v1/brain/settings', right: 'read' },
  updateSettings: { method: 'PATCH', path: '/v1/brain/settings', right: 'change' },
  listRoutes: { method: 'GET', path: '/v1/routes', right: 'read', limit: 'narrowed' },
  addRoute: { method: 'POST', path: '/v1/routes', right: 'change' },
  changeRoute: { method: 'PATCH', path: '/v1/routes', right: 'change' },
  removeRoute: { method: 'DELETE', path: '/v1/routes', right: 'change' },
  checkRoute: { method: 'GET', path: '/v1/routes/check', right: 'change', isInternal: true },
  traceRoute: { method: 'GET', path: '/v1/routes/trace', right: 'read' },
  // Requires `admin` because edge hosts receive the keys of all routes.
  setEdge: { method: 'PATCH', path: '/v1/edge', right: 'admin' },
  upsertDomain: { method: 'PUT', path: '/v1/domains/:name', right: 'change' },
  listDomains: { method: 'GET', path: '/v1/domains', right: 'read' },
  listAddresses: { method: 'GET', path: '/v1/addresses', right: 'read' },
  addAddress: { method: 'PUT', path: '/v1/addresses/:address', right: 'change' },
  removeAddress: { method: 'DELETE', path: '/v1/addresses/:address', right: 'change' },
  listImages: { method: 'GET', path: '/v1/images', right: 'read' },
  listWatchedImages: { method: 'GET', path: '/v1/images/watched', right: 'read' },
  getPushedImage: { method: 'GET', path: '/v1/images/pushed', right: 'read', limit: 'checked' },
  listUnusedImages: { method: 'GET', path: '/v1/images/unused', right: 'change' },
  pruneImages: { method: 'POST', path: '/v1/images/prune', right: 'change' },
  removeImage: { method: 'POST', path: '/v1/images/remove', right: 'change' },
  listRouteCertificates: { method: 'GET', path: '/v1/https/certificates', right: 'read' },
  addRouteCertificate: { method: 'POST', path: '/v1/https/certificates', right: 'change' },
  renewRouteCertificate: { method: 'POST', path: '/v1/https/certificates/:name/renew', right: 'change' },
  removeRouteCertificate: { method: 'DELETE', path: '/v1/https/certificates/:name', right: 'change' },
  getHttpsSettings: { method: 'GET', path: '/v1/https/settings', right: 'read' },
  setHttpsSettings: { method: 'PATCH', path: '/v1/https/settings', right: 'admin' },
  listAlerts: { method: 'GET', path: '/v1/alerts', right: 'read' },
  // Requires `admin` because a channel makes a server connect to an arbitrary address.
  addAlertChannel: { method: 'POST', path: '/v1/alerts/channels', right: 'admin' },
  testAlertChannel: { method: 'POST', path: '/v1/alerts/channels/:name/test', right: 'admin' },
  removeAlertChannel: { method: 'DELETE', path: '/v1/alerts/channels/:name', right: 'admin' },
  muteAlerts: { method: 'POST', path: '/v1/alerts/mutes', right: 'change' },
  unmuteAlerts: { method: 'DELETE', path: '/v1/alerts/mutes', right: 'change' },
  listFollows: { method: 'GET', path: '/v1/follows', right: 'read', limit: 'narrowed' },
  // These two require `admin` because they make a server connect to an arbitrary address.
  scanGitHost: { method: 'POST', path: '/v1/follows/host-keys', right: 'admin' },
  setFollow: { method: 'PUT', path: '/v1/applications/:name/follow', right: 'admin' },
  planFollow: {
    method: 'POST',
    path: '/v1/applications/:name/follow/plan',
    right: 'change',
    limit: 'checked',
  },
  approveFollow: {
    method: 'POST',
    path: '/v1/applications/:name/follow/approve',
    right: 'change',
    limit: 'checked',
  },
  steerFollow: {
    method: 'POST',
    path: '/v1/applications/:name/follow/steer',
    right: 'change',
    limit: 'checked',
  },
  removeFollow: { method: 'DELETE', path: '/v1/applications/:name/follow', right: 'admin' },
  listSinks: { method: 'GET', path: '/v1/sinks', right: 'read' },
  // Requires `admin` because a sink makes every host send logs to an arbitrary address.
  addSink: { method: 'POST', path: '/v1/sinks', right: 'admin' },
  testSink: { method: 'POST', path: '/v1/sinks/:name/test', right: 'admin' },
  removeSink: { method: 'DELETE', path: '/v1/sinks/:name', right: 'admin' },
  listMeshHosts: { method: 'GET', path: '/v1/mesh/hosts', right: 'read' },
  rekeyMeshHost: { method: 'POST', path: '/v1/mesh/hosts/:name/rekey', right: 'admin' },
  setMeshHost: { method: 'PUT', path: '/v1/mesh/self', right: 'host', isInternal: true },
  syncMesh: { method: 'POST', path: '/v1/mesh/sync', right: 'host', isInternal: true },
  listRegistries: { method: 'GET', path: '/v1/registries', right: 'read' },
  setRegistry: { method: 'PATCH', path: '/v1/registries/:host', right: 'change' },
  logoutRegistry: { method: 'DELETE', path: '/v1/registries/:host/login', right: 'change' },
  listServices: { method: 'GET', path: '/v1/services', right: 'read', limit: 'narrowed' },
  traceConnection: { method: 'GET', path: '/v1/services/trace', right: 'read' },
  listEvents: { method: 'GET', path: '/v1/events', right: 'read', limit: 'narrowed' },
  view: { method: 'GET', path: '/v1/view', right: 'read' },
  getUsage: { method: 'GET', path: '/v1/usage', right: 'read' },
  getMetricHistory: { method: 'GET', path: '/v1/metric-history', right: 'read' },
  debugState: { method: 'GET', path: '/v1/debug/state', right: 'read', isInternal: true },
  doctor: { method: 'GET', path: '/v1/doctor', right: 'read' },
  tryPorts: { method: 'GET', path: '/v1/doctor/ports', right: 'read' },
  storeFigures: { method: 'GET', path: '/v1/store', right: 'read', isInternal: true },
  listBackups: { method: 'GET', path: '/v1/backups', right: 'admin' },
  saveBackup: { method: 'POST', path: '/v1/backups', right: 'admin' },
  setBackupPassphrase: { method: 'PUT', path: '/v1/backup-passphrase', right: 'admin', isInternal: true },
  getClusterBackup: { method: 'GET', path: '/v1/backup-target', right: 'read' },
  planClusterBackup: { method: 'POST', path: '/v1/backup-target/plan', right: 'admin' },
  setClusterBackup: { method: 'PUT', path: '/v1/backup-target', right: 'admin' },
  removeClusterBackup: { method: 'DELETE', path: '/v1/backup-target', right: 'admin' },
  startClusterBackup: { method: 'POST', path: '/v1/backup-target/backups', right: 'admin' },
  listClusterBackups: { method: 'GET', path: '/v1/backup-target/backups', right: 'admin' },
  restoreDirectory: { method: 'POST', path: '/v1/backup-target/directory-restores', right: 'admin' },
  removeBackup: { method: 'DELETE', path: '/v1/backups/:name', right: 'admin' },
  joinServer: { method: 'POST', path: '/v1/servers', right: 'server', isInternal: true },
  listNewerRecords: { method: 'GET', path: '/v1/debug/newer-than', right: 'read', isInternal: true },
  listServers: { method: 'GET', path: '/v1/servers', right: 'read' },
  addServer: { method: 'POST', path: '/v1/servers/:server/add', right: 'admin' },
  removeServer: { method: 'POST', path: '/v1/servers/:server/remove', right: 'admin' },
  defragServer: { method: 'POST', path: '/v1/servers/:server/defrag', right: 'admin' },
  setAutoServers: { method: 'PATCH', path: '/v1/servers', right: 'admin' },
  promoteServer: { method: 'POST', path: '/v1/servers/:server/promote', right: 'server', isInternal: true },
  probePeers: { method: 'GET', path: '/v1/server-peers', right: 'server', isInternal: true },
  challenge: { method: 'POST', path: '/v1/auth/challenge', right: 'none' },
  whoAmI: { method: 'GET', path: '/v1/auth/me', right: 'read', limit: 'caller' },
  join: { method: 'POST', path: '/v1/auth/join', right: 'none', isInternal: true },
  renewCertificate: { method: 'POST', path: '/v1/auth/renew', right: 'host', isInternal: true },
  returnHost: { method: 'POST', path: '/v1/auth/return', right: 'none', isInternal: true },
  createToken: { method: 'POST', path: '/v1/auth/tokens', right: 'admin' },
  listTokens: { method: 'GET', path: '/v1/auth/tokens', right: 'admin' },
  revokeToken: { method: 'DELETE', path: '/v1/auth/tokens/:id', right: 'admin' },
  enter: { method: 'POST', path: '/v1/auth/enter', right: 'read', isInternal: true },
  addUser: { method: 'POST', path: '/v1/auth/users', right: 'admin' },
  listUsers: { method: 'GET', path: '/v1/auth/users', right: 'admin' },
  revokeUser: { method: 'DELETE', path: '/v1/auth/users/:name', right: 'admin' },
  getGrants: { method: 'GET', path: '/v1/applications/:name/grants', right: 'read', limit: 'narrowed' },
  changeGrants: { method: 'PATCH', path: '/v1/applications/:name/grants', right: 'admin' },
  listCertificates: { method: 'GET', path: '/v1/auth/certificates', right: 'admin' },
  renewUser: { method: 'POST', path: '/v1/auth/users/renew', right: 'read', limit: 'caller' },
  confirmTrust: { method: 'POST', path: '/v1/auth/trust', right: 'host', isInternal: true },
  getRotation: { method: 'GET', path: '/v1/auth/rotation', right: 'admin' },
  startRotation: { method: 'POST', path: '/v1/auth/rotation', right: 'admin' },
  finishRotation: { method: 'POST', path: '/v1/auth/rotation/finish', right: 'admin' },
  abortRotation: { method: 'DELETE', path: '/v1/auth/rotation', right: 'admin' },
  revokeCertificates: { method: 'DELETE', path: '/v1/auth/certificates/:which', right: 'admin' },
} as const satisfies Record<string, Path>;

export const limitOf = (name: keyof typeof paths): Limit | undefined => (paths[name] as Path).limit;

/**
 * The paths of WebSockets for clients.
 *
 * `watch`: all rows of one kind, then changes. `events`: events as they happen. `view`: a part of a sorted
 * list. `streams`: logs, exec, consoles and more, of one instance or task. `push`: sends an image to cells.
 * `volumeExport`, `volumeImport`: the data of a volume as a tar. `logs`: a search in the logs that cells keep.
 * `volumeDownload`: a file or directory from a restore point.
 */
export const socketPaths = {
  watch: '/v1/watch',
  events: '/v1/events/stream',
  streams: '/v1/streams',
  logs: '/v1/logs',
  view: '/v1/view',
  push: '/v1/push',
  volumeExport: '/v1/volume-export',
  volumeImport: '/v1/volume-import',
  volumeDownload: '/v1/volume-download',
} as const;

/** Marks a response that may be stale. The value is the percent-encoded reason. */
export const staleHeader = 'skep-stale';

/** Header with the trust epoch of the cluster, once it is above 0. A client with an older certificate renews it. */
export const trustHeader = 'skep-trust';

/** Header with the comma-separated addresses of all servers. Clients use it to update their contexts. */
export const serversHeader = 'skep-servers';

/** Header with the request ID. Optional in requests, and present in every response. */
export const requestIdHeader = 'skep-request-id';
/** The client's release, such as `0.6`. Optional. */
export const releaseHeader = 'skep-release';

/** Header with the ticket that authenticates a user on the local socket. */
export const ticketHeader = 'skep-ticket';

/** Metrics for Prometheus. */
export const metricsPath = '/metrics';

/** Streams a new backup. On failure, the last line is missing or contains the error. */
export const backupPath = '/v1/backup';
export const backupMime = 'application/x-skep-backup';

/** The OpenAPI document of this API. */
export const openApiPath = '/v1/openapi.json';
