/** The order of topics within each large component. A topic may import only those listed before it. */

/** `.` stands for the files in the component's root that are not listed by name. */
export const tiers: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  server: {
    Foundation: '. records',
    Resources: 'mesh ports auth secrets quorum images mounts networking outages routes access views logs',
    Workloads: 'callbacks autoscale workloads updates schedules',
    Storage: 'volumes failover backups',
    Operations: 'hosts incidents applications rehearsals recovery gitops auto-update',
    Monitoring: 'timeline metrics alerts log-sinks status',
    'Entry points': 'dispatcher create-context.ts job-kinds.ts leader-loops.ts http',
  },
  agent: {
    Foundation: 'core links .',
    Resources: 'secrets images logs metrics log-sinks copy volumes failover mirror',
    Workloads: 'steps console forward workloads',
    'Entry points':
      'streams usage.ts cell-presence.ts cell-status.ts create-context.ts cell.ts cell-metrics.ts docker host terminal',
  },
  api: {
    Foundation: 'networking mirror metrics logs .',
    Resources: 'updates workloads routes mesh images failover auth status',
    Operations: 'applications timeline volumes rehearsals backups alerts log-sinks hosts recovery',
    'Entry points': 'cells secrets schedules gitops views endpoints.ts',
  },
  cli: {
    Foundation: 'core terminal parsing session progress workload-flags names ssh',
    Resources: 'top server routes rehearsals mesh logs copy auth log-sinks images console alerts volumes',
    Operations: 'hosts upgrade status backups applications workloads updates secrets tasks schedules git',
    'Entry points': 'grammar command-list help completion run main.ts',
  },
  tui: {
    Foundation: 'core/screen core/actions core core/dialogs core/lists',
    Resources:
      'core/metrics core/alerts core/mesh core/routes core/volumes core/secrets core/schedules core/hosts',
    Operations:
      'core/consoles core/logs core/forwards core/split core/details core/pages core/problems core/applications core/updates core/resources',
    'Entry points': 'core/app . terminal blessed',
  },
};

/** These list every part of their component, so they may import any type. */
export const contextFiles = [
  'src/server/context.ts',
  'src/agent/cell-parts.ts',
  'src/agent/cell-context.ts',
  'src/cli/terminal/io.ts',
  'src/tui/core/page.ts',
  'src/tui/core/pages.ts',
  'src/tui/core/facts.ts',
  'src/tui/core/command.ts',
];

/** The imports that point up. Removing them would scatter handlers or add indirection. */
export const exceptions = [
  // Revoking a certificate can remove a server.
  'server/auth/revoke.ts -> quorum/core/quorum-refusals.ts',
  'server/auth/revoke.ts -> quorum/servers.ts',
  // Services and routes compete for ports.
  'server/networking/admit-service.ts -> routes/ports.ts',
  'server/networking/service-refusals.ts -> routes/ports.ts',
  // A volume's problems, removal, renaming and moves involve its backups and its mirror.
  'server/volumes/problems.ts -> failover/mirror/problems.ts',
  'server/volumes/problems.ts -> backups/volumes/restored-settings.ts',
  'server/volumes/problems.ts -> backups/volumes/schedule.ts',
  'server/volumes/handlers.ts -> backups/core/deleted-volumes.ts',
  'server/volumes/rename-handlers.ts -> backups/volumes/repository.ts',
  'server/volumes/move-parts.ts -> failover/mirror/switchover.ts',
  // Every change to a service checks its PostgreSQL version with the volume's host.
  'server/mounts/postgres-version.ts -> volumes/backup-asks.ts',
  // Each of these topics uses the other's results.
  'server/failover/loop.ts -> applications/verdict/spare-hosts.ts',
  'server/applications/handlers.ts -> gitops/core/view.ts',
  'server/timeline/story.ts -> metrics/history.ts',
  'server/alerts/look.ts -> status/problems.ts',
  // The engine's interface includes file copies.
  'agent/runtime.ts -> copy/ports.ts',
  // Views embed parts of other topics' views.
  'api/applications/application-shapes.ts -> gitops/follow-shapes.ts',
  'api/status/status-shapes.ts -> cells/cell-shapes.ts',
  'api/workloads/row-shapes.ts -> cells/usage-shapes.ts',
  // Requests reuse other topics' parameters and frames.
  'api/access.ts -> cells/stream-query.ts',
  'api/failover/routes.ts -> volumes/volume-routes.ts',
  'api/updates/rollout-routes.ts -> status/plan-shapes.ts',
  'api/volumes/backup-asks.ts -> cells/stream-frames.ts',
  // These commands warn about their effect on schedules and mirrors.
  'cli/applications/down.ts -> schedules/of-application.ts',
  'cli/copy/command.ts -> volumes/mirror-warning.ts',
  'cli/hosts/drain.ts -> schedules/jobs-inside.ts',
  'cli/updates/restart.ts -> schedules/jobs-inside.ts',
  // These run another topic's command as one of their steps.
  'cli/applications/command.ts -> git/command.ts',
  'cli/applications/renew.ts -> workloads/stop.ts',
  'cli/help/man.ts -> completion/scripts.ts',
  'cli/hosts/reboot-one.ts -> applications/move.ts',
  'cli/rehearsals/rehearse.ts -> applications/apply.ts',
  // Loaded only on demand.
  'cli/names/application-here.ts -> applications/project-files.ts',
  'cli/session/cli.ts -> ssh/tunnel.ts',
  // A list has a lower pane, and opens the details of its rows.
  'tui/core/lists/rows-page.ts -> core/split/layout.ts',
  'tui/core/lists/rows-page.ts -> core/split/split-page.ts',
  'tui/core/lists/view-kinds.ts -> core/details/story-page.ts',
  'tui/core/lists/view-kinds.ts -> core/split/split-page.ts',
  // These show another topic's lines or state.
  'tui/core/dialogs/update-dialog.ts -> core/updates/update-facts.ts',
  'tui/core/routes/route-page.ts -> core/details/service-page.ts',
  'tui/core/split/layout.ts -> core/app/app-model.ts',
  'tui/core/split/views.ts -> core/resources/reasons.ts',
  'tui/core/updates/update-commands.ts -> core/app/app-model.ts',
];
