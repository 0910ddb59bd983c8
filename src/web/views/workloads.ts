import { countText, listText } from "../../core/model/base/text.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { listVersions, type StackVersion } from "../../core/report/status/versions.ts";
import { type ElementContent, joinWithSpaces } from "../html/node.ts";
import { html } from "../html/tags.ts";

const LINES_MAX = 3;
const NAMES_MAX = 6;

/** The most urgent version with one of its workloads: `api 1.4.0 → 1.5.0`. */
export function nameFirstVersion(stack: PageStack): string {
  const [version] = listVersions(stack);
  return [version?.names[0], version?.text].filter(Boolean).join(" ");
}

/** One line for each of the first versions. The style sheet cuts off the names that do not fit. */
export function renderVersions(stack: PageStack): ElementContent {
  const versions = listVersions(stack);
  if (versions.length <= 1) return versions[0]?.text;
  const shownCount = versions.length > LINES_MAX ? LINES_MAX - 1 : LINES_MAX;
  const omitted = versions.slice(shownCount);
  return [
    versions
      .slice(0, shownCount)
      .map((each) =>
        html.div(
          { class: "version", title: describeWithNames(each) },
          joinWithSpaces(html.span(each.text), html.small(listText(each.names, NAMES_MAX))),
        ),
      ),
    omitted.length > 0 &&
      html.small(
        { title: omitted.map(describeWithNames).join("\n") },
        `and ${countText(omitted.length, "more version")}`,
      ),
  ];
}

function describeWithNames({ names, text }: StackVersion): string {
  return `${text}: ${listText(names, NAMES_MAX)}`;
}

/** `2/3`, for the ready pods of a stack's workloads. Nothing if it has none, or they are unknown. */
export function renderPodCount({ status }: PageStack): ElementContent {
  if (status.pods === undefined || status.notEnforcing !== undefined) return undefined;
  const { ready, total } = status.pods;
  const attributes = { class: "pod-count", "data-tone": ready === total ? undefined : "held" };
  return html.span(attributes, `${ready}/${total}`);
}
