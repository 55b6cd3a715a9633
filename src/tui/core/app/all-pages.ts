/** Builds the page factories. Pages receive the whole table, so any page can open any other. */

import type { CompileLinear } from '../../../base/core/expression.ts';
import type { Yaml } from '../../../client/core/edit-text.ts';
import { type Subject, subjectName } from '../actions/subject.ts';
import { applicationPage } from '../applications/application-pages.ts';
import { consolesPage } from '../consoles/consoles-page.ts';
import { cellPage } from '../details/cell-page.ts';
import { describePage, describeText, rawPage, rawText } from '../details/describe-page.ts';
import { drainPage } from '../details/drain-page.ts';
import { instancePage } from '../details/instance-page.ts';
import { pulsesPage } from '../details/pulses-page.ts';
import { servicePage } from '../details/service-page.ts';
import { severalText } from '../details/several-page.ts';
import { storyPage } from '../details/story-page.ts';
import { taskPage } from '../details/task-page.ts';
import { treePage } from '../details/tree-page.ts';
import { cordonDialog, uncordonDialog } from '../dialogs/cordon-dialog.ts';
import { deleteDialog } from '../dialogs/delete-dialog.ts';
import { drainDialog } from '../dialogs/drain-dialog.ts';
import { editDialog } from '../dialogs/edit-dialog.ts';
import { restartDialog } from '../dialogs/restart-dialog.ts';
import { scaleDialog, stopDialog } from '../dialogs/scale-dialog.ts';
import { abortDialog, imageDialog, rollbackDialog } from '../dialogs/update-dialog.ts';
import { variableDialog } from '../dialogs/variable-dialog.ts';
import { viewPage } from '../lists/view-kinds.ts';
import { logsPage } from '../logs/logs-page.ts';
import { metricsPage } from '../metrics/metrics-page.ts';
import { brainPage } from '../pages/brain-page.ts';
import { imagesPage } from '../pages/images-page.ts';
import type { PageFactories } from '../pages.ts';
import { orAway } from '../problems/problems-page.ts';
import { resourceOf } from '../resource.ts';
import { reasonText } from '../resources/reasons.ts';
import { routesPage } from '../routes/routes-page.ts';
import { textPage } from '../text-page.ts';
import { timedPage } from '../timed-page.ts';
import { definitionPage } from '../updates/definition-page.ts';
import { historyPage } from '../updates/history-page.ts';
import { updatePage } from '../updates/update-page.ts';

export interface PageParts {
  /** Reads and writes YAML. Injected by the shell, because core code does not import the package. */
  readonly yaml: Yaml;
  /** Returns the linear-time regular expression engine for log filters. */
  readonly linear?: (() => CompileLinear | undefined) | undefined;
}

export function allPages({ yaml, linear }: PageParts): PageFactories {
  const pages: PageFactories = {
    list: (request) => viewPage(request, pages),
    events: (subject) =>
      viewPage(
        { kind: 'events', ...(subject === undefined ? {} : { scope: { subject: subjectName(subject) } }) },
        pages,
      ),
    brain: brainPage,
    images: (cell) => imagesPage(cell, pages),
    routes: routesPage,
    application: applicationPage,
    pulses: () => pulsesPage(pages),
    cell: (id) => orAway(pages, { kind: 'cell', id }, cellPage(id, pages)),
    instance: instancePage,
    task: taskPage,
    describe: (subject) => orAway(pages, subject, describePage(subject)),
    raw: (subject) => orAway(pages, subject, rawPage(subject, yaml)),
    tree: treePage,
    why: (subject) => pages.reasons(resourceOf(subject)),
    reasons: (resource) =>
      timedPage((at) => {
        const page = textPage(reasonText(resource, at));
        return resource.kind === 'host' ? orAway(pages, resource.subject, page) : page;
      }),
    metrics: (subject) => timedPage((at) => metricsPage(subject, at)),
    story: storyPage,
    several: (what, subjects) =>
      timedPage((at) => {
        const texts = {
          describe: describeText,
          raw: (subject: Subject) => rawText(subject, yaml),
          why: (subject: Subject) => reasonText(resourceOf(subject), at),
        };
        return textPage(severalText(what, subjects.map(subjectName), subjects.map(texts[what])));
      }),
    service: (guid, to, from) => servicePage({ guid, to, from }),
    drainProgress: (cell) => drainPage(cell, pages),
    logs: (request) => timedPage((at) => logsPage(request, linear, at)),
    consoles: consolesPage,
    scaleDialog,
    restartDialog,
    stopDialog,
    deleteDialog,
    drainDialog,
    cordonDialog,
    uncordonDialog,
    editDialog: (target) => editDialog(target, pages, yaml),
    imageDialog: (target) => imageDialog(target, pages),
    variableDialog: (target) => variableDialog(target, pages),
    rollbackDialog: (guid, to) => rollbackDialog(guid, to, pages),
    abortDialog,
    update: (guid) => updatePage(guid, pages),
    history: (guid) => historyPage(guid, pages),
    definition: (guid, definition, before) => definitionPage(guid, definition, before, yaml),
  };
  return pages;
}
