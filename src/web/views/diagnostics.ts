import { ago } from "../html/elements.ts";
import type { ElementContent } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { renderWarnings } from "./findings.ts";
import { fact } from "./header.ts";
import { renderPasses } from "./passes.ts";
import type { StackContext } from "./stack-context.ts";

/** A stack's warnings, and what the process that serves the page has done for it. */
export function renderDiagnostics(context: StackContext): ElementContent {
  const { isStandby, lastPassAt, status } = context.stack;
  const figures = html.dl(
    { class: "facts" },
    // A child runs a pass only when a change affects it. "Last checked" would wrongly suggest that
    // it has not been checked since.
    fact(
      status.parent === undefined ? "Last checked" : "Last pass",
      lastPassAt === "" ? "not yet" : ago(lastPassAt),
    ),
    fact("Writes since startup", String(status.writes)),
  );
  const note =
    isStandby === true &&
    html.p(
      "Another replica leads this stack. This page shows the status that it stored; its passes are in its log.",
    );
  return [
    renderWarnings(context),
    html.section({ id: "process", class: "findings" }, html.h3("This replica"), note || figures),
    isStandby !== true && renderPasses(context),
  ];
}
