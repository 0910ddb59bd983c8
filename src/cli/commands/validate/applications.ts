import { hasEnvironments } from "../../../agent/environments/set.ts";
import { profileOf } from "../../../core/catalogue/profiles/profiles.ts";
import { UNKNOWN_ADDRESS } from "../../../core/compat/argocd/project.ts";
import { describeToolObject } from "../../../core/compat/tool.ts";
import { toolsNamed } from "../../../core/compat/tools/tools.ts";
import { isSetStack, type StackConfig } from "../../../core/config/agent-config.ts";
import { descendsFrom } from "../../../core/config/stack-set.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import type { FindingCode, Problem } from "../../../core/model/base/problem.ts";
import type { OfflineResult } from "../../context/checkouts.ts";
import type { LoadedConfig } from "../../context/config.ts";

export interface ExplainedObject {
  readonly object: string;
  readonly reason: string;
  readonly code?: FindingCode;
}

/**
 * How many applications Lockstep can run. An application is a Flux or Argo CD object that becomes a
 * child stack, unless it only declares others. The lists identify one as `HelmRelease shop/web`.
 */
export interface Applications {
  /** The sum of `canRun`, `cannotRun`, `waiting` and `notChecked`. */
  readonly total: number;
  readonly canRun: number;
  readonly cannotRun: readonly string[];
  /** The first error of each entry of `cannotRun`. */
  readonly errors: readonly ExplainedObject[];
  /** Valid applications that depend on one that cannot run, which `reason` names. */
  readonly waiting: readonly ExplainedObject[];
  /** Applications that need a download, a Secret, a key or a variable that `validate` could not get. */
  readonly notChecked: readonly ExplainedObject[];
  /** The objects of `notChecked`. */
  readonly notRendered: readonly string[];
  /** The ApplicationSets and ResourceSets that yield nothing. */
  readonly emptySets: readonly string[];
  /** The stacks that may declare uncounted applications, because they failed to render. */
  readonly unread: readonly string[];
  /** Flux or Argo CD objects that were deliberately not turned into stacks. */
  readonly leftOut: readonly ExplainedObject[];
}

export interface StackResult {
  readonly stack: StackConfig;
  readonly problems: readonly Problem[];
  readonly checkout: OfflineResult;
  /**
   * Why a child's download was not possible: `--offline` forbids it, or it requires a Secret. The child's
   * render errors are then not reported.
   */
  readonly skippedBecause: string | undefined;
}

/** From worst to best. An application with several stacks has the state of its worst. */
const STATES = ["cannot-run", "not-checked", "waiting", "can-run"] as const;

interface Assessment extends Omit<ExplainedObject, "object"> {
  readonly state: (typeof STATES)[number];
}

/** `undefined` unless a stack reads the objects of Flux or Argo CD. */
export function countApplications(
  results: readonly StackResult[],
  { stacks, children }: LoadedConfig,
): Applications | undefined {
  if (stacks.every((each) => toolsNamed(each.children?.from).length === 0)) return undefined;
  const childrenOfEachParent = stacks.flatMap(({ name }) => children?.get(name) ?? []);
  const causes = findWaitingStacks(results);
  const accepted = results.flatMap((result) => {
    const { name, parent } = result.stack;
    const own = assess(result);
    if (parent?.tool === undefined || (own.state === "can-run" && isWrapper(result))) return [];
    const cause = own.state === "can-run" ? causes.get(name) : undefined;
    const assessment: Assessment = cause === undefined ? own : { state: "waiting", reason: cause };
    return { object: describeToolObject(parent.tool.id), ...assessment };
  });
  const rejected = childrenOfEachParent.flatMap((each) =>
    each.declarations.flatMap(({ name, tool, where }) => {
      if (tool === undefined || each.stacks.some((stack) => stack.name === name)) return [];
      const problem = each.rejected.find((other) => other.where === where) ?? each.rejected[0];
      return { object: describeToolObject(tool.id), ...cannotRun(problem) };
    }),
  );
  const applications = [...Map.groupBy([...accepted, ...rejected], ({ object }) => object).values()]
    .map((all) => all.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state)))
    .flatMap((all) => all.slice(0, 1));
  function inState(wanted: Assessment["state"]): readonly ExplainedObject[] {
    return applications.flatMap(({ state, ...explained }) => (state === wanted ? explained : []));
  }
  return {
    total: applications.length,
    canRun: inState("can-run").length,
    cannotRun: inState("cannot-run").map(({ object }) => object),
    errors: inState("cannot-run"),
    waiting: inState("waiting"),
    notChecked: inState("not-checked"),
    notRendered: inState("not-checked").map(({ object }) => object),
    emptySets: results.filter(isEmptySet).map(({ stack }) => describeStack(stack)),
    unread: results.filter(mayHideApplications).map(({ stack }) => stack.name),
    // An Application has an entry for each of its sources.
    leftOut: uniqueBy(
      childrenOfEachParent
        .flatMap(({ leftOut = [] }) => leftOut)
        .map(({ id, reason }) => ({ object: describeToolObject(id), reason })),
      ({ object, reason }) => `${object} ${reason}`,
    ),
  };
}

function assess(result: StackResult): Assessment {
  const { checkout, skippedBecause, stack } = result;
  const problems = [...result.problems, ...generatorProblemsOf(result)];
  const isUnreachable = !checkout.ok && checkout.isUnreachable === true;
  if (isUnreachable) return { state: "not-checked", reason: "a download failed" };
  const error = problems.find(
    (each) => !each.needsCluster && !needsKey(each) && !needsAddress(each),
  );
  if (error !== undefined) return cannotRun(error);
  const { code } = problems.find(needsAddress) ?? {};
  if (code !== undefined) return { state: "not-checked", reason: UNKNOWN_ADDRESS, code };
  if (problems.some(needsKey)) {
    return { state: "not-checked", reason: "the configuration has no decryption key" };
  }
  if (hasEnvironments(stack) && problems.length === 0) {
    return { state: "not-checked", reason: "only the forge knows its pull requests" };
  }
  const hasUnreadKeys = [stack.helm.chart, stack.source.artifact].some(
    (each) => each?.verify?.secretRef,
  );
  const unchecked = hasUnreadKeys ? "its signature needs a Secret of the cluster" : undefined;
  const reason =
    problems.length > 0 ? "only the cluster knows a variable" : (skippedBecause ?? unchecked);
  return reason === undefined ? { state: "can-run", reason: "" } : { state: "not-checked", reason };
}

function needsKey({ code }: Problem): boolean {
  return code === "NoDecryptionKey";
}

function needsAddress({ code }: Problem): boolean {
  return code === "UnknownAddress";
}

function cannotRun(problem: Problem | undefined): Assessment {
  return { state: "cannot-run", reason: problem?.what ?? "its declaration is rejected" };
}

/** For each stack that a dependency would hold, the application that is the cause. */
function findWaitingStacks(results: readonly StackResult[]): ReadonlyMap<string, string> {
  const stacks = results.map(({ stack }) => stack);
  const stuck = new Map(
    results.flatMap((each) =>
      assess(each).state === "cannot-run" ? [[each.stack, describeStack(each.stack)] as const] : [],
    ),
  );
  const waiting = new Map<string, string>();
  // The loop also visits the entries that it adds.
  for (const [{ name, parent }, cause] of stuck) {
    for (const stack of stacks) {
      // A dependency includes the stacks below it, except for one of those stacks.
      const family = [
        name,
        ...(parent?.lineage ?? []).filter((each) => !descendsFrom(stack, each)),
      ];
      const waits = family.some((each) => stack.dependsOn?.includes(each));
      const isUnhealthy = family.some((each) =>
        stack.gates.healthChecks?.some((check) => check.stack === each),
      );
      if (waits && !waiting.has(stack.name)) waiting.set(stack.name, cause);
      if ((waits || isUnhealthy) && !stuck.has(stack)) stuck.set(stack, cause);
    }
  }
  return waiting;
}

function describeStack({ name, parent }: StackConfig): string {
  return parent?.tool === undefined ? `stack ${name}` : describeToolObject(parent.tool.id);
}

/** Whether the stack applies nothing of its own, and only holds objects of Flux or Argo CD. */
function isWrapper({ stack, checkout }: StackResult): boolean {
  if (!checkout.ok) return false;
  const { manifests, hasChildren } = checkout.value.desired;
  return (
    (hasChildren === true || isSetStack(stack) || stack.parent?.tool?.isOnHub === true) &&
    manifests.every(({ id }) => id.kind === "Namespace" && stack.createNamespace === true)
  );
}

function isEmptySet(result: StackResult): boolean {
  const { stack, checkout } = result;
  const isEmpty = checkout.ok && checkout.value.desired.hasChildren !== true && isWrapper(result);
  // The stack that only checks the dependencies of a ResourceSet has no templates.
  const hasTemplates = stack.applicationSet !== undefined || "templates" in stack.helm.values;
  return (
    hasTemplates && isEmpty && !hasEnvironments(stack) && generatorProblemsOf(result).length === 0
  );
}

/**
 * Whether the stack failed to render and so may declare applications that were not counted. A
 * HelmRelease is excluded: it seldom declares any, and it already counts as an application.
 */
function mayHideApplications(result: StackResult): boolean {
  const { stack, checkout, skippedBecause } = result;
  const { children, helm } = stack;
  const mayDeclareApplications =
    toolsNamed(children?.from).length > 0 && !profileOf(stack).isRelease;
  const hasFailed = !checkout.ok || generatorProblemsOf(result).length > 0;
  const isSkippedChart = skippedBecause !== undefined && helm.chart !== undefined;
  return mayDeclareApplications && hasFailed && !isSkippedChart;
}

/** The checkout of such an ApplicationSet succeeds, so that its children are left as they are. */
function generatorProblemsOf({ stack, checkout }: StackResult): readonly Problem[] {
  if (stack.applicationSet === undefined || !checkout.ok) return [];
  return checkout.value.declarations?.problems ?? [];
}
