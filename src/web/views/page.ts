import { countText } from "../../core/model/base/text.ts";
import type { PageDocument } from "../../core/report/page-document.ts";
import { elementId } from "../html/elements.ts";
import { type Content, element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { renderStack, stackState, stateLine } from "./stack.ts";

/**
 * Renders the main element, which is the part that live updates replace. Ages are timestamps here,
 * so the result does not depend on the clock.
 */
export function renderPage(document: PageDocument): PageNode {
  const { stacks } = document;
  return element(
    "main",
    { id: "main", tabindex: "-1" },
    // This element is invisible (`unseen`). Screen readers announce its changes.
    element("p", { class: "unseen", role: "status" }, summarizePage(document)),
    stacks.length === 0 ? renderNoStacks() : renderOverview(document),
    stacks.map(renderStack),
  );
}

/** The page's state in a sentence, for its title and for screen readers: `shop: in sync at 1a2b3c4 (9 objects)`. */
export function summarizePage({ stacks }: PageDocument): string {
  const [firstStack] = stacks;
  if (firstStack === undefined) return "No stacks";
  if (stacks.length === 1) return `${firstStack.status.name}: ${stackState(firstStack).text}`;
  const inSyncCount = stacks.filter(({ status }) => status.inSync).length;
  const failingCount = stacks.filter((each) => stackState(each).tone === "bad").length;
  const failingText = failingCount === 0 ? "" : `, ${failingCount} failing`;
  return `${inSyncCount} of ${countText(stacks.length, "stack")} in sync${failingText}`;
}

function renderOverview({ stacks }: PageDocument): Content {
  if (stacks.length < 2) return undefined;
  return element(
    "nav",
    { class: "overview", "aria-label": "Stacks" },
    element(
      "ul",
      {},
      stacks.map((stack) =>
        element(
          "li",
          {},
          element(
            "a",
            { href: `#${elementId("stack", stack.status.name)}` },
            joinWithSpaces(element("strong", {}, stack.status.name), stateLine(stack)),
          ),
        ),
      ),
    ),
  );
}

function renderNoStacks(): PageNode {
  return element(
    "section",
    { class: "empty" },
    element("h2", {}, "No stacks"),
    element(
      "p",
      {},
      "A stack is a folder of a Git repository that Lockstep syncs to a cluster. Add one under ",
      element("code", {}, "stacks:"),
      " in ",
      element("code", {}, "agent.config.yaml"),
      ".",
    ),
  );
}
