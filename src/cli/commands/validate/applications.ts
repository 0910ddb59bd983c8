import type { CheckOutResult } from "../../../agent/source/checkout.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { toolsNamed } from "../../../core/config/children/tools.ts";
import { describeToolObject } from "../../../core/config/tools/tool.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { countText } from "../../../core/model/base/text.ts";
import type { LoadedConfig } from "../../context/config.ts";
import type { Line } from "../../terminal/line.ts";

/**
 * How many applications Lockstep can run. An application is a Flux or Argo CD object that becomes a
 * child stack, such as a Kustomization. The lists identify one as `HelmRelease shop/web`.
 */
export interface Applications {
  readonly total: number;
  readonly canRun: number;
  readonly cannotRun: readonly string[];
  /**
   * Applications that count in `canRun` but were not rendered, because of `--offline` or because their
   * download needs a Secret from the cluster.
   */
  readonly notRendered: readonly string[];
  /** The stacks that may declare uncounted applications, because they failed to render. */
  readonly unread: readonly string[];
  /** Flux or Argo CD objects that were deliberately not turned into stacks. */
  readonly leftOut: readonly { readonly object: string; readonly reason: string }[];
}

export interface StackResult {
  readonly stack: StackConfig;
  readonly problems: readonly Problem[];
  readonly checkout: CheckOutResult;
  /**
   * Whether the stack is a child that failed to render, and needs a download that `--offline`
   * forbids or that requires a Secret. Its render errors are then not reported.
   */
  readonly needsDownload: boolean;
}

/** `undefined` unless a stack reads the objects of Flux or Argo CD. */
export function countApplications(
  results: readonly StackResult[],
  { stacks, children }: LoadedConfig,
): Applications | undefined {
  if (stacks.every((each) => toolsNamed(each.children?.from).length === 0)) return undefined;
  const childrenOfEachParent = stacks.flatMap(({ name }) => children?.get(name) ?? []);
  const acceptedApplications = results.flatMap((result) => {
    const { stack, problems, needsDownload } = result;
    const id = stack.parent?.tool?.id;
    const isValid = problems.length === 0 && !hasFailedGenerators(result);
    // A valid ApplicationSet is not counted itself, because the Applications that it generates are.
    if (id === undefined || (id.kind === "ApplicationSet" && isValid && !needsDownload)) return [];
    return { name: describeToolObject(id), isValid, needsDownload };
  });
  const rejectedApplications = childrenOfEachParent.flatMap(({ declarations, stacks: accepted }) =>
    declarations.flatMap(({ name, tool }) =>
      tool === undefined || accepted.some((each) => each.name === name)
        ? []
        : { name: describeToolObject(tool.id), isValid: false, needsDownload: false },
    ),
  );
  const entriesByApplication = [
    ...groupBy([...acceptedApplications, ...rejectedApplications], ({ name }) => name),
  ];
  const cannotRun = entriesByApplication.filter(([, entries]) =>
    entries.some(({ isValid }) => !isValid),
  );
  const notRendered = entriesByApplication.filter(
    ([, entries]) =>
      entries.every(({ isValid }) => isValid) && entries.some((each) => each.needsDownload),
  );
  return {
    total: entriesByApplication.length,
    canRun: entriesByApplication.length - cannotRun.length,
    cannotRun: cannotRun.map(([name]) => name),
    notRendered: notRendered.map(([name]) => name),
    unread: results.filter(mayHideApplications).map(({ stack }) => stack.name),
    leftOut: childrenOfEachParent
      .flatMap(({ leftOut = [] }) => leftOut)
      .map(({ id, reason }) => ({ object: describeToolObject(id), reason })),
  };
}

/**
 * Whether the stack failed to render and so may declare applications that were not counted. A
 * HelmRelease is excluded: it seldom declares any, and it already counts as an application that cannot
 * run.
 */
function mayHideApplications(result: StackResult): boolean {
  const { stack, checkout, needsDownload } = result;
  const { parent, children } = stack;
  const mayDeclareApplications =
    toolsNamed(children?.from).length > 0 && parent?.tool?.id.kind !== "HelmRelease";
  return mayDeclareApplications && (!checkout.ok || hasFailedGenerators(result)) && !needsDownload;
}

/** The checkout of such an ApplicationSet succeeds, so that its children are left as they are. */
function hasFailedGenerators({ stack, checkout }: StackResult): boolean {
  return (
    stack.applicationSet !== undefined &&
    checkout.ok &&
    (checkout.value.declarations?.problems ?? []).length > 0
  );
}

export function applicationSummaryLines(applications: Applications): readonly Line[] {
  const { cannotRun, leftOut } = applications;
  return [
    ...leftOut.map(({ object, reason }): Line => [`left out: ${object}, because ${reason}`]),
    ...cannotRun.map((name): Line => [{ text: "cannot run", tone: "bad" }, `: ${name}`]),
    [summarize(applications)],
  ];
}

function summarize({ total, canRun, notRendered, unread }: Applications): string {
  const stacks = unread.length === 1 ? `stack ${unread[0]}` : `${unread.length} stacks`;
  if (total === 0 && unread.length > 0) return `no application can run: ${stacks} cannot be read`;
  if (total === 0) return "no applications found; check the path and the tool";
  return [
    `${canRun} of ${countText(total, "application")} can run`,
    ...(notRendered.length > 0 ? [`${notRendered.length} of them not rendered`] : []),
    ...(unread.length > 0 ? [`any declared by ${stacks} are not counted`] : []),
  ].join("; ");
}
