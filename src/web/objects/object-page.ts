import { ClusterError } from "../../core/model/base/errors.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import type { ObjectStatus } from "../../core/report/documents/status-document.ts";
import type { Inspection, PodSummary } from "../../core/report/inspection.ts";
import { describeVersion } from "../../core/report/messages/objects.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { type ContainerState, describeExit } from "../../core/rollout/pods/containers.ts";
import { renderText } from "../html/diff.ts";
import { ago, entryDetails, entryElement, hint } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import { type ElementContent, joinWith, joinWithSpaces } from "../html/node.ts";
import { html } from "../html/tags.ts";
import type { Reply, Visit } from "../http/route-table.ts";
import { appearanceOf } from "../views/appearance.ts";
import { renderDetails, renderNotes } from "../views/card.ts";
import { countReady, renderPodTree } from "../views/pods.ts";
import { htmlReply } from "../views/reply.ts";
import { objectPath, stackLink, stackPath } from "../views/route.ts";
import { createStackContext, findIncomingEdges } from "../views/stack-context.ts";

/** The most pods of one owner, Events, and lines of a manifest or diff that the page shows. */
const PODS_MAX = 20;
const EVENTS_MAX = 20;
const LINES_MAX = 2_000;

interface FoundObject {
  readonly stack: PageStack;
  readonly object: ObjectStatus;
  readonly inspection: Inspection | undefined;
}

/** The object `id` of the stack in the path, if the visitor sees both. */
export function findObject({ visitor, params, query }: Visit): FoundObject | undefined {
  const stack = visitor.read().stacks.find(({ status }) => status.name === params["stack"]);
  const object = stack?.status.objects.find(({ id }) => id === query.get("id"));
  return stack && object && { stack, object, inspection: stack.inspect?.(object.id) };
}

export function notFound(visit: Visit, what: string): Reply {
  const title = `No such ${what}`;
  const text = html.p("It may have been deleted or replaced.");
  const note = html.section({ class: "empty" }, html.h2(title), text);
  return htmlReply(visit, { title, status: 404 }, renderTrail(visit), note);
}

/** The links from the overview down to the current page. */
export function renderTrail({ params: { stack = "" } }: Visit, id?: string): ElementContent {
  const links = [
    html.a({ href: "/" }, "All stacks"),
    stackLink(stack),
    id && html.a({ href: objectPath(stack, id) }, id),
  ];
  return html.nav({ class: "trail", "aria-label": "Breadcrumb" }, joinWith(" › ", links));
}

/** Shows one object: its state, the tree down to its containers, its Events and its manifests. */
export async function showObject(visit: Visit): Promise<Reply> {
  const found = findObject(visit);
  if (found === undefined) return notFound(visit, "object");
  const { stack, object, inspection } = found;
  const { name: stackName, notEnforcing, rollback } = stack.status;
  const incoming = findIncomingEdges(stack, visit.visitor.read().stacks, new Memos());
  const base = createStackContext(stack, incoming);
  const ids = new Set(stack.status.objects.map(({ id }) => id));
  const context = {
    ...base,
    hrefOf: (id: string) => (ids.has(id) ? objectPath(stackName, id) : undefined),
  };
  const title = context.name(object.id);
  const { group, icon: iconName, label } = appearanceOf(object);
  const readyCount = countReady(inspection?.groups.flatMap(({ pods }) => pods) ?? []);
  const facts = [label, describeVersion(object, rollback !== undefined), readyCount].filter(
    Boolean,
  );
  const state =
    notEnforcing === undefined
      ? html.span({ class: "state", "data-group": group }, icon(iconName), facts.join(" · "))
      : html.span(
          { class: "state", "data-tone": "bad" },
          "Unknown: the stack is not enforced, so this page may be outdated",
        );
  const [pods, events, manifests] = await Promise.all([
    renderPods(visit, found),
    inspection && renderEvents(inspection),
    renderManifests(visit, found),
  ]);
  const notes = renderNotes(object, context);
  return htmlReply(
    visit,
    { title },
    renderTrail(visit),
    html.header({ class: "stack-head" }, html.h2(title), state),
    notes && html.div({ class: "card", "data-group": group }, notes),
    html.div(
      { class: "columns" },
      html.div({ class: "column" }, pods, events),
      html.div(
        { class: "column" },
        titledSection("Details", renderDetails(object, context, LINES_MAX)),
      ),
    ),
    manifests,
  );
}

function explainDenial({ visitor }: Visit, what: string, right: string): ElementContent {
  return hint(`${what} need ${visitor.user === undefined ? "a login (agent.auth)" : right}.`);
}

async function renderPods(
  visit: Visit,
  { stack, object, inspection }: FoundObject,
): Promise<ElementContent> {
  if (inspection === undefined || inspection.groups.length === 0) return undefined;
  const shown = inspection.groups.flatMap(({ pods }) => pods.slice(0, PODS_MAX));
  const rights = await Promise.all(
    shown.map(async ({ namespace, name }) =>
      visit.visitor.may({ kind: "log", namespace, pod: name }),
    ),
  );
  const readable = new Set(shown.filter((_, index) => rights[index]));
  function renderOutput(pod: PodSummary, { name, restarts }: ContainerState): ElementContent {
    const query = new URLSearchParams({
      id: object.id,
      namespace: pod.namespace,
      pod: pod.name,
      container: name,
    });
    const href = `${stackPath(stack.status.name)}/log?${query.toString()}`;
    const message = inspection?.readTerminationMessage(pod, name) ?? "";
    return [
      message === "" ? undefined : [hint("Termination message:"), renderText(message)],
      renderLogLinks(href, restarts > 0),
    ];
  }
  const tree = renderPodTree(inspection.groups, PODS_MAX, (pod) =>
    pod.containers.map((each) =>
      html.div(
        { class: "container" },
        describeContainer(each, pod.containers.length > 1),
        readable.has(pod) && renderOutput(pod, each),
      ),
    ),
  );
  const denial = explainDenial(visit, "Logs and termination messages", "the right to get pods/log");
  return titledSection("Pods", tree, readable.size < shown.length ? denial : undefined);
}

function describeContainer(container: ContainerState, showsImage: boolean): ElementContent {
  const { name, image, state, isHealthy, lastExit, waitingMessage } = container;
  const stateText = state === "Running" && !isHealthy ? "Running, not ready" : state || undefined;
  const exit = lastExit && html.strong(describeExit(lastExit));
  return [
    html.p(joinWith(" · ", [`Container ${name}`, stateText, exit])),
    [showsImage ? image : "", waitingMessage].map((text) => text && hint(text)),
  ];
}

/** @param href The address of the current log. */
export function renderLogLinks(href: string, hasPrevious: boolean): ElementContent {
  return entryDetails(
    html.a({ href }, "Log"),
    html.a({ href: `${href}&follow` }, "Follow"),
    hasPrevious && html.a({ href: `${href}&previous` }, "Previous log"),
  );
}

async function renderEvents(inspection: Inspection): Promise<ElementContent> {
  try {
    const entries = (await inspection.readWarnings())
      .slice(0, EVENTS_MAX)
      .map(({ about, at, message, reason }) =>
        entryElement(
          { iconName: "alert", tone: "held" },
          html.p(joinWithSpaces(html.span({ class: "tag" }, reason), message)),
          entryDetails(html.span(about), html.span(ago(at))),
        ),
      );
    return titledSection(
      "Warning Events",
      entries.length === 0 ? hint("None.") : html.ul({ class: "entries" }, entries),
    );
  } catch (error) {
    return titledSection("Warning Events", hint(explainReadError(error, "list events")));
  }
}

/** @param permission What the stack's account lacks if the read was denied. */
export function explainReadError(error: unknown, permission: string): string {
  if (!(error instanceof ClusterError)) throw error;
  return error.code === "forbidden"
    ? `Not shown, because Lockstep may not ${permission} in this namespace. Add that to the stack's role, or run lockstep install again.`
    : `Cannot be read: ${error.message}`;
}

async function renderManifests(
  visit: Visit,
  { object, inspection }: FoundObject,
): Promise<ElementContent> {
  if (!(await visit.visitor.may({ kind: "object", id: object.id }))) {
    return html.div(
      { class: "manifests" },
      explainDenial(visit, "Manifests", "the right to get this object"),
    );
  }
  const { git, live } = inspection?.readManifests() ?? {};
  const missing =
    git === undefined ? "Git's manifest is not loaded." : "It does not exist, or cannot be read.";
  const sections = Object.entries({ "In Git": git, "In the cluster": live }).map(([title, text]) =>
    titledSection(title, text === undefined ? hint(missing) : renderText(text)),
  );
  return html.div({ class: "manifests" }, sections);
}

function titledSection(title: string, ...content: readonly ElementContent[]): ElementContent {
  return html.section({ class: "findings" }, html.h3(title), content);
}
