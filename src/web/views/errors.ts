import { countText } from "../../core/base/text.ts";
import { describeProblem, describeRefusal } from "../../core/messages/errors.ts";
import { anchor } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import { type Content, element, type PageNode, separated, spaced } from "../html/node.ts";
import { objectLink, type StackScene } from "./stack-context.ts";

/** Faults that are told; `/status.json` has all. */
const FAULTS_MAX = 50;

/** What was refused and what is wrong with the repository's text: problems, refusals, cycles. */
export function renderFaults(scene: StackScene): PageNode | undefined {
  const { name, refusals, problems, cycles } = scene.stack.status;
  const faults: readonly (readonly [string, Content])[] = [
    ...refusals.map((each) => ["Error", describeRefusal(each)] as const),
    ...problems.map((each) => ["Invalid", describeProblem(each)] as const),
    ...cycles.map((ids) => ["Cycle", cycleText(ids, scene)] as const),
  ];
  if (faults.length === 0) return undefined;
  const heading = anchor("faults", name);
  const rest = faults.length - FAULTS_MAX;
  return element(
    "section",
    { id: `${heading}-section`, class: "faults" },
    element("h3", { id: heading }, icon("alert"), `${countText(faults.length, "error")} to fix`),
    element(
      "ul",
      {},
      faults
        .slice(0, FAULTS_MAX)
        .map(([label, content]) =>
          element("li", {}, spaced(element("strong", {}, label), element("span", {}, content))),
        ),
    ),
    rest <= 0 ? undefined : element("p", { class: "hint" }, `and ${rest} more`),
  );
}

function cycleText(ids: readonly string[], scene: StackScene): Content {
  const links = [...ids, ...ids.slice(0, 1)].map((id) => objectLink(scene, id));
  return separated(" waits for ", links);
}
