import type { PodSummary } from "../../core/report/inspection.ts";
import { type ContainerState, describeExit } from "../../core/rollout/pods/containers.ts";
import { renderText } from "../html/diff.ts";
import { hint, timeElement } from "../html/elements.ts";
import { type ElementContent, joinWith, joinWithSpaces } from "../html/node.ts";
import { html } from "../html/tags.ts";
import type { Visit } from "../http/route-table.ts";
import { badge } from "../views/badge.ts";
import { describePodGroup, POD_STYLES } from "../views/pods.ts";
import {
  explainLogDenial,
  type FoundObject,
  findReadable,
  logPath,
  titledSection,
} from "./frame.ts";

/** The most pods of one owner. */
const PODS_MAX = 20;
const COLUMNS = ["Pod", "State", "Restarts", "Age", "Node", "Logs"];

/** The pods of an object by owner, with what their containers last did. */
export async function renderPods(visit: Visit, found: FoundObject): Promise<ElementContent> {
  const groups = found.inspection?.groups ?? [];
  if (groups.length === 0) return undefined;
  const shown = groups.flatMap(({ pods }) => pods.slice(0, PODS_MAX));
  const readable = new Set(await findReadable(visit, shown));
  const denied = found.pods.find((pod) => shown.includes(pod) && !readable.has(pod));
  const bodies = groups.map((group) => {
    const omittedCount = group.pods.length - PODS_MAX;
    return html.tbody(
      wideRow("owner", describePodGroup(group, groups)),
      group.pods.slice(0, PODS_MAX).map((pod) => renderPod(found, pod, readable.has(pod))),
      omittedCount > 0 && wideRow("hint", `and ${omittedCount} more`),
    );
  });
  const head = html.thead(html.tr(COLUMNS.map((name) => html.th({ scope: "col" }, name))));
  return titledSection(
    "Pods",
    html.table({ class: "table pods" }, head, bodies),
    denied && explainLogDenial(visit, "Logs and termination messages", denied),
  );
}

function wideRow(className: string, content: ElementContent): ElementContent {
  return html.tr({ class: className }, html.td({ colspan: String(COLUMNS.length) }, content));
}

function renderPod(found: FoundObject, pod: PodSummary, isReadable: boolean): ElementContent {
  const { name, namespace, condition, state, containers, createdAt, node } = pod;
  const restarts = containers.reduce((sum, each) => sum + each.restarts, 0);
  const choice = { namespace, pod: name };
  const links = joinWithSpaces(
    html.a({ href: logPath(found, choice) }, "Log"),
    restarts > 0 && html.a({ href: logPath(found, { ...choice, previous: "" }) }, "Previous log"),
  );
  const details = containers
    .filter(({ isHealthy, lastExit }) => !isHealthy || lastExit !== undefined)
    .filter(({ isHealthy, role, restarts: count }) => !isHealthy || role === "main" || count > 0)
    .map((each) => {
      const message = isReadable ? found.inspection?.readTerminationMessage(pod, each.name) : "";
      return [
        describeContainer(each),
        message && [hint("Termination message:"), renderText(message)],
      ];
    });
  return [
    html.tr(
      { class: "pod-row" },
      html.th({ scope: "row" }, name),
      html.td(badge(POD_STYLES[condition], state)),
      html.td({ "data-label": "Restarts" }, String(restarts)),
      html.td({ "data-label": "Age" }, timeElement(createdAt)),
      html.td({ "data-label": "Node" }, node || "none yet"),
      html.td({ class: "pod-links" }, isReadable && links),
    ),
    details.length > 0 && wideRow("containers", details),
  ];
}

function describeContainer(container: ContainerState): ElementContent {
  const { name, state, isHealthy, lastExit, waitingMessage } = container;
  const stateText = state === "Running" && !isHealthy ? "Running, not ready" : state || undefined;
  const exit = lastExit && html.strong(describeExit(lastExit));
  return [
    html.p(joinWith(" · ", [`Container ${name}`, stateText, exit])),
    waitingMessage && hint(waitingMessage),
  ];
}
