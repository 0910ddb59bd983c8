import {
  findWindowMessage,
  type PreviewOptions,
  previewStacks,
} from "../../agent/operations/preview.ts";
import { findClosedWindow } from "../../agent/target/holds/window.ts";
import { listConversionWarnings } from "../../core/children/conversion/conversion.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import { WindowCalendar } from "../../core/config/windows/calendar.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { shellQuote } from "../../core/model/base/shell-quote.ts";
import { isInvalidInput } from "../../core/plan/stacks/graph/finding.ts";
import { joinGraphs } from "../../core/plan/stacks/graph/graph.ts";
import { MARKDOWN_LENGTH_MAX, renderReview } from "../../core/report/diff/markdown.ts";
import { reviewPlan } from "../../core/report/diff/review.ts";
import { joinSections } from "../../core/report/diff/sections.ts";
import { orderSteps } from "../../core/report/diff/steps.ts";
import {
  findSwitchEffects,
  precedesSwitch,
  type StackContents,
} from "../../core/report/diff/switch-effects.ts";
import { markdownCode } from "../../core/report/messages/markdown.ts";
import { withCalls } from "../../core/report/status/calls.ts";
import {
  childStateOf,
  summarizeChildren,
  withChildren,
} from "../../core/report/status/children.ts";
import { withGraphFindings } from "../../core/report/status/graph-findings.ts";
import { withReturnOrder } from "../../core/report/status/return-order.ts";
import type { StackStatus, StatusDocument } from "../../core/state/status/status-document.ts";
import type { PreviewSource } from "../arguments/command.ts";
import { oneStackRequiredProblem } from "../arguments/problems.ts";
import type { OpenedStack } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import type { Invocation, InvocationOf } from "../invocation/invocation.ts";
import { chooseExitCode, EXIT_CODES } from "../output/exit-code.ts";
import { renderPlan, withoutUnchangedChildren } from "../status/plan.ts";
import { listSwitchEffects } from "../status/switch-effects.ts";
import { paintLines } from "../terminal/line.ts";

export async function showPlan(invocation: InvocationOf<"plan">): Promise<number> {
  const { command, loaded, context } = invocation;
  const preview = loaded.preview ?? {};
  const problems = await findPathProblems(invocation);
  if (problems.length > 0) return invocation.reject(problems);
  await (await context.inspect(loaded.config)).requireSupportedVersion();
  const options = { isRefRequested: command.ref !== undefined };
  const { stacks, findings, effects } = await invocation.withAllStacks(async (opened) => {
    // Markdown is meant for a pull request.
    if (command.isMarkdown !== true) for (const { stack } of opened) stack.disclosure.showAll();
    const planned = await planStacks(loaded, opened, options);
    const isSummarized = command.output !== "json" && command.isMarkdown !== true;
    if (!isSummarized || !planned.stacks.some(precedesSwitch)) {
      return { ...planned, effects: undefined };
    }
    const switched = await planStacks(loaded, opened, { ...options, assumesSwitch: true });
    return { ...planned, effects: findSwitchEffects(switched.stacks, switched.contents) };
  });
  const ref = command.ref && shellQuote(command.ref);
  invocation.show({ stacks }, (document, view) => {
    const hasFromOption = command.from !== undefined;
    const shown = {
      stacks: document.stacks.map((each) => rewordAdHocPlan(each, preview, hasFromOption)),
    };
    if (command.isMarkdown === true) return renderPlanMarkdown(shown, ref);
    const text = renderPlan(shown, { ...view, ref }, command.showsContent);
    if (effects === undefined) return text;
    return `${paintLines(listSwitchEffects(effects, stacks.length), view.palette)}\n${text}`;
  });
  const exitCode = chooseExitCode({ stacks });
  return findings.some(isInvalidInput) ? Math.max(exitCode, EXIT_CODES.invalidInput) : exitCode;
}

interface PlannedStacks {
  readonly stacks: readonly StackStatus[];
  readonly findings: ReturnType<typeof joinGraphs>["findings"];
  readonly contents: StackContents;
}

/** Plans the selected stacks together, with diffs, and checks their common graph. */
export async function planStacks(
  loaded: LoadedConfig,
  opened: readonly OpenedStack[],
  options: PreviewOptions,
): Promise<PlannedStacks> {
  const calendar = new WindowCalendar();
  const all = opened.map(({ stack }) => stack);
  for (const stack of all) stack.otherStacks.beginPreview();
  const previews = await previewStacks(all, { ...options, hasDiffs: true });
  const messages = await Promise.all(previews.map(async ({ stack }) => findWindowMessage(stack)));
  const results = previews.map(({ stack: { setup, source }, status }, index) => {
    const plan = { ...status, ...findClosedWindow(setup, calendar, messages[index]) };
    // A stack that stays at an earlier commit may have objects that have since moved.
    const desired = plan.revision === plan.tip ? source.desired : undefined;
    return { plan, rendered: desired && { config: setup.config, desired } };
  });
  const rendered = results.flatMap((each) => each.rendered ?? []);
  const { findCalls, findings, outgoing } = joinGraphs(
    rendered,
    rendered.length === loaded.config.stacks.length,
  );
  const calls = findCalls();
  const plans = withReturnOrder(
    results.map(({ plan }) => withCalls(plan, calls.get(plan.name))),
    outgoing,
  );
  return {
    stacks: withChildSummaries(withGraphFindings(plans, findings), loaded),
    findings,
    contents: new Map(
      all.map(({ setup: { config }, source }) => [
        config.name,
        { config, manifests: source.desired?.manifests ?? [] },
      ]),
    ),
  };
}

/**
 * Rewords a plan for a user who has no configuration file. A folder's revision is shown as
 * "working-tree", because its digest would be mistaken for a commit.
 * @param hasFromOption Whether `--from` was given. If so, the error for a denied host suggests
 * `--allow-host` instead of a configuration key. Only hosts that would get a Secret are denied.
 */
export function rewordAdHocPlan(
  plan: StackStatus,
  preview: PreviewSource,
  hasFromOption: boolean,
): StackStatus {
  const { adHoc } = preview.byStack?.get(plan.name) ?? preview;
  const problems = plan.problems.map((each) => ({
    ...each,
    expected: each.expected
      .replace(
        /^(\S+) in the stack's source\.allowHosts$/,
        "--allow-host $1, if it may get a Secret",
      )
      .replace(
        /^its URL in children\.allow\.repositories.*/,
        "--allow-host with its host, if that may get a Secret",
      ),
  }));
  return {
    ...plan,
    ...(hasFromOption && { problems }),
    ...(adHoc === "working-tree" && {
      revision: plan.revision && "working-tree",
      tip: plan.tip && "working-tree",
    }),
  };
}

/**
 * Adds to each parent's plan a summary of its children's plans. `plans` lists parents before their
 * children, so it is walked backwards.
 */
function withChildSummaries(
  plans: readonly StackStatus[],
  { stacks, children }: LoadedConfig,
): readonly StackStatus[] {
  const byName = new Map(plans.map((each) => [each.name, each]));
  const childrenByParent = Map.groupBy(stacks, ({ parent }) => parent?.name);
  for (const plan of plans.toReversed()) {
    const declaredChildren = children?.get(plan.name);
    if (declaredChildren === undefined) continue;
    const states = (childrenByParent.get(plan.name) ?? []).map(({ name }) =>
      childStateOf(name, byName.get(name)),
    );
    const summary = summarizeChildren(
      states,
      declaredChildren.rejected,
      listConversionWarnings(declaredChildren),
    );
    byName.set(plan.name, withChildren(plan, summary));
  }
  return [...byName.values()];
}

export function renderPlanMarkdown(document: StatusDocument, ref?: string): string {
  const stacks = withoutUnchangedChildren(document.stacks).map((each) => ({
    ...each,
    problems: [...each.problems, ...(each.children?.rejected ?? [])],
  }));
  const steps = orderSteps(document.stacks);
  const sections = stacks.map((each) => {
    const review = { ...reviewPlan(each), ref };
    const title = `Lockstep plan for ${markdownCode(each.name)}`;
    return (lengthMax: number) => renderReview(title, review, lengthMax, steps);
  });
  return joinSections(sections, MARKDOWN_LENGTH_MAX);
}

/** Validates `--path`. It must name a folder, and can replace the source of only one stack. */
async function findPathProblems({ loaded, context }: Invocation): Promise<readonly Problem[]> {
  const folder = loaded.preview?.folder;
  if (folder === undefined) return [];
  const count = new Set(loaded.stacks.map(rootNameOf)).size;
  if (count > 1) return [oneStackRequiredProblem("--path", count, "that the folder belongs to")];
  const folderResult = await context.openFolder(folder);
  if (!folderResult.ok) return folderResult.problems;
  const expected = "the root folder of the repository";
  return folderResult.value.isFile ? [{ where: folder, what: "it is a file", expected }] : [];
}
