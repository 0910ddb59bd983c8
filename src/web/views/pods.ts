import { countText, listText } from "../../core/model/base/text.ts";
import type { PodGroup, PodSummary } from "../../core/report/inspection.ts";
import { hint } from "../html/elements.ts";
import { type IconStyle, icon } from "../html/icon.ts";
import { type ElementContent, joinWith, joinWithSpaces } from "../html/node.ts";
import { html } from "../html/tags.ts";

const IMAGES_MAX = 3;

export const POD_STYLES: Readonly<Record<PodSummary["condition"], IconStyle>> = {
  ready: { iconName: "ready", tone: "good" },
  completed: { iconName: "ready", tone: "quiet" },
  starting: { iconName: "rolling", tone: "moving" },
  failing: { iconName: "cross", tone: "bad" },
};

/** `2 of 3 pods ready`. Completed pods do not count. */
export function countReady(pods: readonly PodSummary[]): string | undefined {
  const active = pods.filter(({ condition }) => condition !== "completed");
  const ready = active.filter(({ condition }) => condition === "ready");
  return active.length === 0
    ? undefined
    : `${ready.length} of ${countText(active.length, "pod")} ready`;
}

/** The tree below an object: each owner with its images, and the first `podsMax` of its pods. */
export function renderPodTree(
  groups: readonly PodGroup[],
  podsMax: number,
  logPathOf: (pod: PodSummary) => string | undefined,
): ElementContent {
  if (groups.length === 0) return undefined;
  const items = groups.map((group) => {
    const omittedCount = group.pods.length - podsMax;
    return html.li(
      describePodGroup(group, groups),
      html.ul(
        group.pods.slice(0, podsMax).map((pod) => renderPod(pod, logPathOf(pod))),
        omittedCount > 0 && html.li({ class: "hint" }, `and ${omittedCount} more`),
      ),
    );
  });
  return html.ul({ class: "tree" }, items);
}

/** Whether a group is old or new, its ready pods, its owners and its images. */
export function describePodGroup(
  { owners, isOld, pods }: PodGroup,
  all: readonly PodGroup[],
): ElementContent {
  const images = new Set(pods.flatMap(({ containers }) => containers.map(({ image }) => image)));
  const facts = [
    all.some((each) => each.isOld) && html.strong(isOld ? "Old" : "New"),
    countReady(pods),
    owners.join(" › ") || undefined,
  ];
  return [html.p(joinWith(" · ", facts)), hint(listText([...images], IMAGES_MAX))];
}

function renderPod(
  { name, condition, state, containers }: PodSummary,
  href: string | undefined,
): ElementContent {
  const { iconName, tone } = POD_STYLES[condition];
  const restarts = containers.reduce((sum, each) => sum + each.restarts, 0);
  const text = joinWithSpaces(
    name,
    html.span({ class: "tag" }, state),
    restarts > 0 && html.small(countText(restarts, "restart")),
    href !== undefined &&
      containers.some((each) => each.state === "Running" || each.lastExit) &&
      html.a({ href, "aria-label": `Log of ${name}` }, "Log"),
  );
  return html.li({ "data-tone": tone }, html.p({ class: "pod" }, icon(iconName), html.span(text)));
}
