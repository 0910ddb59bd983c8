import type { CheckOutResult } from "../../../agent/source/checkout.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { type JoinedGraph, joinGraphs } from "../../../core/plan/stacks/graph/graph.ts";
import { checkOutOffline, describeUnreadClusterInputs } from "../../context/checkouts.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import { withoutDownloads } from "./offline.ts";

/**
 * Joins the graphs of the selected stacks with those of their relatives, and keeps the findings
 * that concern a selected stack. A relative that is invalid or needs a download is unknown.
 *
 * @param checkouts One for each selected stack.
 */
export async function readJoinedGraph(
  { config, stacks, children, preview }: LoadedConfig,
  checkouts: readonly CheckOutResult[],
  context: CommandContext,
  apiVersions?: readonly string[],
): Promise<JoinedGraph & { readonly isComplete: boolean }> {
  const selected = new Map(stacks.map(({ name }, index) => [name, checkouts[index]]));
  const roots = new Set(stacks.map(rootNameOf));
  const offline = withoutDownloads(context, new Set());
  async function read(stack: StackConfig): Promise<CheckOutResult | undefined> {
    if (selected.has(stack.name) || !roots.has(rootNameOf(stack))) return selected.get(stack.name);
    const checkout = checkOutOffline(stack, config, offline, { preview, apiVersions });
    return checkout.catch(tolerate(SourceError));
  }
  const results = await Promise.all(config.stacks.map(read));
  const rendered = config.stacks.flatMap((stack, index) => {
    const result = results[index];
    const lacksInputs = describeUnreadClusterInputs(stack).length > 0;
    return result?.ok === true ? { ...result.value, config: stack, lacksInputs } : [];
  });
  const isComplete =
    rendered.length === config.stacks.length &&
    rendered.every(
      (each) =>
        each.skippedInputs.every(({ fault }) => fault === null) &&
        (!declaresChildren(each.config) || children?.get(each.config.name)?.rejected.length === 0),
    );
  const graph = joinGraphs(rendered, isComplete);
  const findings = [...graph.findings, ...graph.findBlindGates()].filter((each) =>
    each.stacks.some((name) => selected.has(name)),
  );
  return { ...graph, findings, isComplete };
}
