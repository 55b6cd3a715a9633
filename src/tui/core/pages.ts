/** The functions that make pages. Pages use this table to open each other, and do not import each other. */

import type { StoryQuestion } from '../../api/timeline/story-command.ts';
import type { DefinitionView, RolloutView } from '../../api/updates/rollout-routes.ts';
import type { ViewKind, ViewQuery } from '../../api/views/view-shapes.ts';
import type { LogRequest } from './log-request.ts';
import type { Page } from './page.ts';
import type { Resource } from './resources/resource.ts';
import type { InstanceSubject, MetricSubject, Subject, Target } from './subject.ts';

/** Which rows a list shows at first. */
export interface ListRequest {
  readonly kind: ViewKind;
  /** Limits the list: instances of an LRP or on a cell, events of one subject. Absent: no limit. */
  readonly scope?: NonNullable<ViewQuery['scope']> | undefined;
  /** The text after `/`. */
  readonly filter?: string | undefined;
  /** Key of the first row under the cursor. */
  readonly cursor?: string | undefined;
  /** The order at first. */
  readonly sort?: ViewQuery['sort'];
}

export interface PageFactories {
  // Lists: view-page.ts and pages/.
  list(request: ListRequest): Page;
  /** The events of one subject, or all events. */
  events(subject?: Subject): Page;
  brain(): Page;

  // Detail pages: details/.
  pulses(): Page;
  cell(id: string): Page;
  instance(subject: InstanceSubject): Page;
  task(guid: string): Page;
  /** A description of the subject, as text that stays current. */
  describe(subject: Subject): Page;
  /** The records of the subject as YAML or JSON. The action `raw` switches between them. */
  raw(subject: Subject): Page;
  /** An LRP with its instances and their cells, or a cell with its LRPs. Absent: all LRPs. */
  tree(subject?: Subject): Page;
  /** Why the subject does not run, or why it runs where it runs. For a cell: what cannot be placed there. */
  why(subject: Subject): Page;
  /** The same for every kind of thing. */
  reasons(resource: Resource): Page;
  /** What happened at a time. */
  story(question: StoryQuestion): Page;
  /** The same text about several subjects, one below the other. */
  several(what: 'describe' | 'raw' | 'why', subjects: readonly Subject[]): Page;
  /**
   * The instances of a service, and where a connection to it ends.
   * @param to such as `db:5432`
   * @param from the
   * application of the program that connects
   */
  service(guid: string, to: string, from: string): Page;
  /** Charts of the last hour, day or month. */
  metrics(subject: MetricSubject): Page;
  /** The progress of a drain. */
  drainProgress(cell: string): Page;

  // Updates: updates/.
  /** The update of an LRP that is in progress, or the last one. */
  update(guid: string): Page;
  history(guid: string): Page;
  definition(guid: string, definition: DefinitionView, before: DefinitionView | undefined): Page;

  /** The images of one cell, or of all. */
  images(cell?: string): Page;
  /** The routes to these LRPs. None: all routes. */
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
   * Takes LRPs. `amount` is the text after `:scale web`, such as `5`, `+2`, `-1` or `x2`. Absent: the field begins with
   * the current number.
   */
  scaleDialog(targets: readonly Target[], amount?: string): Page;
  /** Takes LRPs or instances. */
  restartDialog(targets: readonly Target[]): Page;
  /** Takes LRPs, and scales them to no instances. */
  stopDialog(targets: readonly Target[]): Page;
  /** Removes LRPs, replaces instances, cancels or deletes tasks. */
  deleteDialog(targets: readonly Target[]): Page;
  /** Takes cells. */
  drainDialog(targets: readonly Target[]): Page;
  cordonDialog(targets: readonly Target[]): Page;
  uncordonDialog(targets: readonly Target[]): Page;
  /**
   * Opens the whole definition of an LRP in the operator's editor. The dialog first fetches the record, and shows the
   * plan before it changes anything.
   */
  editDialog(target: Target): Page;
  /** Asks for another image of an LRP. */
  imageDialog(target: Target): Page;
  variableDialog(target: Target): Page;
  /** Updates an LRP to an earlier definition. */
  rollbackDialog(guid: string, to: number): Page;
  /** Ends an update in progress, and returns to the definition before. */
  abortDialog(guid: string, rollout: RolloutView): Page;
}
