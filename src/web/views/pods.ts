import { countText, listText } from "../../core/model/base/text.ts";
import type { PodGroup, PodSummary } from "../../core/report/inspection.ts";
import { type IconName, icon } from "../html/icon.ts";
import { type ElementContent, element, joinWith, joinWithSpaces } from "../html/node.ts";

const IMAGES_MAX = 3;

const APPEARANCES: Readonly<Record<PodSummary["condition"], readonly [IconName, string]>> = {
  ready: ["ready", "good"],
  completed: ["ready", "quiet"],
  starting: ["rolling", "moving"],
  failing: ["cross", "bad"],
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
  renderMore: (pod: PodSummary) => ElementContent = () => undefined,
): ElementContent {
  if (groups.length === 0) return undefined;
  const hasOld = groups.some(({ isOld }) => isOld);
  const items = groups.map(({ owners, isOld, pods }) => {
    const revision = isOld ? "Old" : "New";
    const images = new Set(pods.flatMap(({ containers }) => containers.map(({ image }) => image)));
    const omittedCount = pods.length - podsMax;
    return element(
      "li",
      {},
      element(
        "p",
        {},
        joinWith(" · ", [
          hasOld ? element("strong", {}, revision) : undefined,
          countReady(pods),
          owners.join(" › ") || undefined,
        ]),
      ),
      element("p", { class: "hint" }, listText([...images], IMAGES_MAX)),
      element(
        "ul",
        {},
        pods.slice(0, podsMax).map((pod) => renderPod(pod, renderMore(pod))),
        omittedCount > 0 ? element("li", { class: "hint" }, `and ${omittedCount} more`) : undefined,
      ),
    );
  });
  return element("ul", { class: "tree" }, items);
}

function renderPod(
  { name, condition, state, containers }: PodSummary,
  more: ElementContent,
): ElementContent {
  const [iconName, tone] = APPEARANCES[condition];
  const restarts = containers.reduce((sum, each) => sum + each.restarts, 0);
  return element(
    "li",
    { "data-tone": tone },
    element(
      "p",
      { class: "pod" },
      icon(iconName),
      element(
        "span",
        {},
        joinWithSpaces(
          name,
          element("span", { class: "tag" }, state),
          restarts === 0 ? undefined : element("small", {}, countText(restarts, "restart")),
        ),
      ),
    ),
    more,
  );
}
