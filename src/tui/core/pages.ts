/** Page factories. Pages open each other through this table instead of importing each other. */

import type { StoryQuestion } from '../../api/timeline/story-command.ts';
import type { DefinitionView, RolloutView } from '../../api/updates/rollout-routes.ts';
import type { ViewKind, ViewQuery } from '../../api/views/view-shapes.ts';
import type { InstanceSubject, MetricSubject, Subject, Target } from './actions/subject.ts';
import type { LogRequest } from './log-request.ts';
import type { Page } from './page.ts';
import type { Resource } from './resource.ts';

/** A list's initial query. */
export interface ListRequest {
  readonly kind: ViewKind;
  /** Restricts the list to an LRP's or cell's instances, or to one subject's events. */
  readonly scope?: NonNullable<ViewQuery['scope']> | undefined;
  /** The text after `/`. */
  readonly filter?: string | undefined;
  /** Key of the initially selected row. */
  readonly cursor?: string | undefined;
  /** The initial sort order. */
  readonly sort?: ViewQuery['sort'];
}

export interface PageFactories {
  // Lists: view-page.ts and pages/.
  list(request: ListRequest): Page;
  /** The events of one subject, or all events. */
  events(subject?: Subject): Page;
  brain(): Page;

  // Detail pages, implemented in details/.
  pulses(): Page;
  cell(id: string): Page;
  instance(subject: InstanceSubject): Page;
  task(guid: string): Page;
  /** A live text description of the subject. */
  describe(subject: Subject): Page;
  /** The records of the subject as YAML or JSON. The action `raw` switches between them. */
  raw(subject: Subject): Page;
  /** An LRP with its instances and their cells, or a cell with its LRPs. Absent: all LRPs. */
  tree(subject?: Subject): Page;
  /**
   * Explains why the subject is not running, or why it runs where it does. For a cell, lists the work that cannot be
   * placed there.
   */
  why(subject: Subject): Page;
  /** Like `why`, but for any kind of resource. */
  reasons(resource: Resource): Page;
  /** The timeline around a point in time. */
  story(question: StoryQuestion): Page;
  /** The same view of several subjects, stacked on one page. */
  several(what: 'describe' | 'raw' | 'why', subjects: readonly Subject[]): Page;
  /**
   * A service's instances and the trace of a connection to it.
   * @param to such as `db:5432`
   * @param from the client's application
   */
  service(guid: string, to: string, from: string): Page;
  /** Charts of the last hour, day or month. */
  metrics(subject: MetricSubject): Page;
  /** The progress of a drain. */
  drainProgress(cell: string): Page;

  // Update pages, implemented in updates/.
  /** The update of an LRP that is in progress, or the last one. */
  update(guid: string): Page;
  history(guid: string): Page;
  definition(guid: string, definition: DefinitionView, before: DefinitionView | undefined): Page;

  /** The images of one cell, or of all. */
  images(cell?: string): Page;
  /** The routes to these LRPs, or all routes if `guids` is empty. */
  routes(guids: readonly string[], filter?: string): Page;
  /** The services, instances and volumes of an application. */
  application(name: string): Page;

  // Logs and consoles.
  logs(request: LogRequest): Page;
  /** The console sessions on all cells, or those of one cell or instance. */
  consoles(subject?: Subject): Page;

  // Dialogs: pages of kind `dialog`, opened with the effect `dialog`. They always get at least one target, and all
  // targets have the same kind.
  /**
   * Scales LRPs. `amount` is the text after `:scale web`, such as `5`, `+2`, `-1` or `x2`. It defaults to the current
   * count.
   */
  scaleDialog(targets: readonly Target[], amount?: string): Page;
  /** Restarts LRPs or instances. */
  restartDialog(targets: readonly Target[]): Page;
  /** Scales LRPs to zero. */
  stopDialog(targets: readonly Target[]): Page;
  /** Removes LRPs, replaces instances, cancels or deletes tasks. */
  deleteDialog(targets: readonly Target[]): Page;
  /** The targets are cells. */
  drainDialog(targets: readonly Target[]): Page;
  cordonDialog(targets: readonly Target[]): Page;
  uncordonDialog(targets: readonly Target[]): Page;
  /**
   * Opens the whole definition of an LRP in the operator's editor. The dialog first fetches the record, and shows the
   * plan before it changes anything.
   */
  editDialog(target: Target): Page;
  /** Prompts for an LRP's new image. */
  imageDialog(target: Target): Page;
  variableDialog(target: Target): Page;
  /** Updates an LRP to an earlier definition. */
  rollbackDialog(guid: string, to: number): Page;
  /** Cancels an update in progress and rolls back to the previous definition. */
  abortDialog(guid: string, rollout: RolloutView): Page;
}
