/** Method and path of every route. They are not in routes.ts, because a short command should not load all schemas. */

export const paths = {
  version: { method: 'GET', path: '/v1/version' },
  status: { method: 'GET', path: '/v1/status' },
  listLrps: { method: 'GET', path: '/v1/lrps' },
  desireLrp: { method: 'POST', path: '/v1/lrps' },
  getLrp: { method: 'GET', path: '/v1/lrps/:guid' },
  updateLrp: { method: 'PATCH', path: '/v1/lrps/:guid' },
  startUpdate: { method: 'POST', path: '/v1/lrps/:guid/update' },
  steerUpdate: { method: 'POST', path: '/v1/lrps/:guid/update/:order' },
  listDefinitions: { method: 'GET', path: '/v1/lrps/:guid/definitions' },
  removeLrp: { method: 'DELETE', path: '/v1/lrps/:guid' },
  listInstances: { method: 'GET', path: '/v1/instances' },
  retireInstance: { method: 'POST', path: '/v1/lrps/:guid/instances/:index/retire' },
  restart: { method: 'POST', path: '/v1/restarts' },
  stopRestart: { method: 'DELETE', path: '/v1/restarts/:guid' },
  why: { method: 'GET', path: '/v1/why/:guid' },
  plan: { method: 'POST', path: '/v1/plan' },
  rebalance: { method: 'POST', path: '/v1/rebalance' },
  stopRebalance: { method: 'DELETE', path: '/v1/rebalance' },
  setVolumeBackup: { method: 'PATCH', path: '/v1/volumes/:domain/:name/backup' },
  removeVolumeBackup: { method: 'DELETE', path: '/v1/volumes/:domain/:name/backup' },
  startVolumeBackup: { method: 'POST', path: '/v1/volumes/:domain/:name/backups' },
  listVolumeBackups: { method: 'POST', path: '/v1/volumes/:domain/:name/backups/list' },
  restoreVolume: { method: 'POST', path: '/v1/volumes/:domain/:name/restore' },
  listTasks: { method: 'GET', path: '/v1/tasks' },
  desireTask: { method: 'POST', path: '/v1/tasks' },
  getTask: { method: 'GET', path: '/v1/tasks/:guid' },
  cancelTask: { method: 'POST', path: '/v1/tasks/:guid/cancel' },
  deleteTask: { method: 'DELETE', path: '/v1/tasks/:guid' },
  listSecrets: { method: 'GET', path: '/v1/secrets' },
  getSecret: { method: 'GET', path: '/v1/secrets/:name' },
  setSecret: { method: 'PUT', path: '/v1/secrets/:name' },
  removeSecret: { method: 'DELETE', path: '/v1/secrets/:name' },
  readFile: { method: 'GET', path: '/v1/files/:name' },
  listVolumes: { method: 'GET', path: '/v1/volumes' },
  getVolume: { method: 'GET', path: '/v1/volumes/:domain/:name' },
  createVolume: { method: 'PUT', path: '/v1/volumes/:domain/:name' },
  removeVolume: { method: 'DELETE', path: '/v1/volumes/:domain/:name' },
  listCells: { method: 'GET', path: '/v1/cells' },
  getCell: { method: 'GET', path: '/v1/cells/:id' },
  forgetCell: { method: 'DELETE', path: '/v1/cells/:id' },
  cordonCell: { method: 'POST', path: '/v1/cells/:id/cordon' },
  labelCell: { method: 'POST', path: '/v1/cells/:id/labels' },
  uncordonCell: { method: 'POST', path: '/v1/cells/:id/uncordon' },
  drainCell: { method: 'POST', path: '/v1/cells/:id/drain' },
  undrainCell: { method: 'POST', path: '/v1/cells/:id/undrain' },
  getDrain: { method: 'GET', path: '/v1/cells/:id/drain' },
  getSettings: { method: 'GET', path: '/v1/brain/settings' },
  updateSettings: { method: 'PATCH', path: '/v1/brain/settings' },
  listRoutes: { method: 'GET', path: '/v1/routes' },
  addRoute: { method: 'POST', path: '/v1/routes' },
  changeRoute: { method: 'PATCH', path: '/v1/routes' },
  removeRoute: { method: 'DELETE', path: '/v1/routes' },
  checkRoute: { method: 'GET', path: '/v1/routes/check' },
  traceRoute: { method: 'GET', path: '/v1/routes/trace' },
  setEdge: { method: 'PATCH', path: '/v1/edge' },
  upsertDomain: { method: 'PUT', path: '/v1/domains/:name' },
  listDomains: { method: 'GET', path: '/v1/domains' },
  listAddresses: { method: 'GET', path: '/v1/addresses' },
  addAddress: { method: 'PUT', path: '/v1/addresses/:address' },
  removeAddress: { method: 'DELETE', path: '/v1/addresses/:address' },
  listImages: { method: 'GET', path: '/v1/images' },
  removeImage: { method: 'POST', path: '/v1/images/remove' },
  listRouteCertificates: { method: 'GET', path: '/v1/https/certificates' },
  addRouteCertificate: { method: 'POST', path: '/v1/https/certificates' },
  renewRouteCertificate: { method: 'POST', path: '/v1/https/certificates/:name/renew' },
  removeRouteCertificate: { method: 'DELETE', path: '/v1/https/certificates/:name' },
  getHttpsSettings: { method: 'GET', path: '/v1/https/settings' },
  setHttpsSettings: { method: 'PATCH', path: '/v1/https/settings' },
  listRegistries: { method: 'GET', path: '/v1/registries' },
  setRegistry: { method: 'PATCH', path: '/v1/registries/:host' },
  logoutRegistry: { method: 'DELETE', path: '/v1/registries/:host/login' },
  listServices: { method: 'GET', path: '/v1/services' },
  traceConnection: { method: 'GET', path: '/v1/services/trace' },
  listEvents: { method: 'GET', path: '/v1/events' },
  view: { method: 'GET', path: '/v1/view' },
  getUsage: { method: 'GET', path: '/v1/usage' },
  debugState: { method: 'GET', path: '/v1/debug/state' },
  doctor: { method: 'GET', path: '/v1/doctor' },
  storeFigures: { method: 'GET', path: '/v1/store' },
  listBackups: { method: 'GET', path: '/v1/backups' },
  saveBackup: { method: 'POST', path: '/v1/backups' },
  setBackupPassphrase: { method: 'PUT', path: '/v1/backup-passphrase' },
  removeBackup: { method: 'DELETE', path: '/v1/backups/:name' },
  joinServer: { method: 'POST', path: '/v1/servers' },
  listServers: { method: 'GET', path: '/v1/servers' },
  addServer: { method: 'POST', path: '/v1/servers/:server/add' },
  removeServer: { method: 'POST', path: '/v1/servers/:server/remove' },
  defragServer: { method: 'POST', path: '/v1/servers/:server/defrag' },
  setAutoServers: { method: 'PATCH', path: '/v1/servers' },
  promoteServer: { method: 'POST', path: '/v1/servers/:server/promote' },
  challenge: { method: 'POST', path: '/v1/auth/challenge' },
  whoAmI: { method: 'GET', path: '/v1/auth/me' },
  join: { method: 'POST', path: '/v1/auth/join' },
  renewCertificate: { method: 'POST', path: '/v1/auth/renew' },
  createToken: { method: 'POST', path: '/v1/auth/tokens' },
  listTokens: { method: 'GET', path: '/v1/auth/tokens' },
  revokeToken: { method: 'DELETE', path: '/v1/auth/tokens/:id' },
  enter: { method: 'POST', path: '/v1/auth/enter' },
  addUser: { method: 'POST', path: '/v1/auth/users' },
  listUsers: { method: 'GET', path: '/v1/auth/users' },
  revokeUser: { method: 'DELETE', path: '/v1/auth/users/:name' },
  listCertificates: { method: 'GET', path: '/v1/auth/certificates' },
  renewUser: { method: 'POST', path: '/v1/auth/users/renew' },
  confirmTrust: { method: 'POST', path: '/v1/auth/trust' },
  getRotation: { method: 'GET', path: '/v1/auth/rotation' },
  startRotation: { method: 'POST', path: '/v1/auth/rotation' },
  finishRotation: { method: 'POST', path: '/v1/auth/rotation/finish' },
  abortRotation: { method: 'DELETE', path: '/v1/auth/rotation' },
  revokeCertificates: { method: 'DELETE', path: '/v1/auth/certificates/:which' },
} as const;

/**
 * The paths of WebSockets for clients.
 *
 * `watch`: all rows of one kind, then changes. `events`: journal events as they happen. `view`: a part of a sorted
 * list. `streams`: logs, exec, consoles and more, of one instance or task. `push`: sends an image to cells.
 * `volumeExport`, `volumeImport`: the data of a volume as a tar.
 */
export const socketPaths = {
  watch: '/v1/watch',
  events: '/v1/events/stream',
  streams: '/v1/streams',
  view: '/v1/view',
  push: '/v1/push',
  volumeExport: '/v1/volume-export',
  volumeImport: '/v1/volume-import',
} as const;

/** Header of an answer that may be old. Its value says why, percent-encoded. */
export const staleHeader = 'skep-stale';

/** Header with the trust epoch of the cluster, once it is above 0. A client with an older certificate renews it. */
export const trustHeader = 'skep-trust';

/** Header with the ticket that proves the user on the local socket. */
export const ticketHeader = 'skep-ticket';

/** Metrics for Prometheus. */
export const metricsPath = '/metrics';

/** Sends a new backup as bytes. If it fails, the last line is missing or says why. */
export const backupPath = '/v1/backup';
