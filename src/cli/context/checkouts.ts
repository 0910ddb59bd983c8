import { checkOutAsInstallAndUpgrade } from "../../agent/operations/install/charts.ts";
import { ScopedCluster } from "../../agent/runtime/access/scoped-cluster.ts";
import type { CheckOutResult } from "../../agent/source/checkout.ts";
import { InputSources } from "../../agent/source/input-sources.ts";
import { openSourceCache } from "../../agent/source/render/source-cache.ts";
import { type RenderableStack, StackRenderer } from "../../agent/source/stack-renderer.ts";
import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { AccessPolicy } from "../../core/config/access/policy.ts";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { clusterSourcesOf } from "../../core/config/input-sources.ts";
import { isWithin } from "../../core/manifests/files/source-tree.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { PUBLISHED_CHART_FOLDER } from "../../core/manifests/render/published-chart.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { Mode } from "../../core/model/base/mode.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { kindKey } from "../../core/model/object/object-id.ts";
import { modeOf, modeRulesOf } from "../../core/plan/model/mode.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { PreviewSource } from "../arguments/command.ts";
import type { CommandContext } from "./command-context.ts";

type Renderable = RenderableStack & { readonly source: SourcePort };

/** `isUnreachable` is set if a server did not answer or may need a Secret, which says nothing about the stack's files. */
export type OfflineResult = CheckOutResult & { readonly isUnreachable?: boolean };

interface OfflineOptions {
  readonly preview?: PreviewSource | undefined;
  /** The APIs that charts see besides Helm's built-in ones. */
  readonly apiVersions?: readonly string[] | undefined;
}

/** Checks out each stack's tip without a cluster. */
export async function checkOutAllOffline(
  stacks: readonly StackConfig[],
  config: AgentConfig,
  context: CommandContext,
  options: OfflineOptions = {},
): Promise<readonly CheckOutResult[]> {
  return Promise.all(
    stacks.map(async (stack) => {
      // Do not warn here for children declared by Flux or Argo CD objects. Nearly all of them may
      // have the same warning, so `validate` prints one merged warning instead.
      const warnings = stack.parent?.tool === undefined ? describeUnreadClusterInputs(stack) : [];
      for (const warning of warnings) context.log.warn(warning, { stack: stack.name });
      return checkOutOffline(stack, config, context, options);
    }),
  );
}

/** Warnings that variables and Helm values from the cluster are missing in an offline render. */
export function describeUnreadClusterInputs(stack: StackConfig): readonly string[] {
  if (stack.resourceSet !== undefined) {
    const hasCopies = stack.resourceSet.copyFrom.length > 0;
    return hasCopies ? ["copyFrom is not read without a cluster; run lockstep plan"] : [];
  }
  const variableSources = clusterSourcesOf({ ...stack, helm: { ...stack.helm, valuesFrom: [] } });
  const valueSources = clusterSourcesOf({ ...stack, substitute: undefined });
  const notRead = "is not read without a cluster; run lockstep plan";
  return [
    ...(variableSources.length > 0
      ? [`substitute.from ${notRead} to check for unset variables`]
      : []),
    ...(valueSources.length > 0 ? [`helm.valuesFrom ${notRead} to render with its values`] : []),
  ];
}

/** Checks out a stack's tip without a cluster. The scope of a kind is inferred from the manifests. */
export async function checkOutOffline(
  stack: StackConfig,
  config: AgentConfig,
  context: CommandContext,
  { preview, apiVersions }: OfflineOptions,
): Promise<CheckOutResult> {
  const problems = stack.parent?.invalid?.problems;
  if (problems !== undefined) return { ok: false, problems, skippedInputs: [] };
  const renderable = openRenderable(stack, config, context, preview);
  const renderer = new StackRenderer(renderable, { kind: "offline", apiVersions });
  return withSourceErrorsAsProblems(stack, async () =>
    withTip(renderable.source, async (tip) => renderer.render(tip)),
  );
}

/** The error of a source that `validate --offline` does not fetch. */
export class SkippedSourceError extends SourceError {}

/**
 * Reports a child's missing folder or skipped source as a validation error, so that other children
 * are still checked.
 * For a child declared by Flux or Argo CD, every `SourceError` is reported that way, because such
 * children download from many servers.
 */
async function withSourceErrorsAsProblems(
  { name, parent }: StackConfig,
  run: () => Promise<CheckOutResult>,
): Promise<OfflineResult> {
  const declaration = parent?.file ?? `stack ${name}`;
  const { hasSharedLogins = false } = profileOf({ parent });
  const result = await run().catch((error: unknown): OfflineResult => {
    if (!(error instanceof SourceError)) throw error;
    const isMissingOrSkipped = error.code === "not-found" || error instanceof SkippedSourceError;
    if (parent === undefined || (!isMissingOrSkipped && parent.tool === undefined)) {
      const isAboutChart = error.message.startsWith(PUBLISHED_CHART_FOLDER);
      throw isAboutChart
        ? new SourceError(error.code, `${declaration}: ${error.message}`, error)
        : error;
    }
    const mayHaveSecret =
      hasSharedLogins && ["unauthorized", "host-key-rejected"].includes(error.code);
    // The message has its own advice.
    const advice = mayHaveSecret
      ? ", or add a repository Secret of Argo CD, which validate cannot read"
      : "";
    const problem = { where: parent.file, what: error.message + advice, expected: "" };
    const isUnreachable =
      mayHaveSecret || error.code === "unreachable" || error.code === "timed-out";
    return { ok: false, problems: [problem], skippedInputs: [], isUnreachable };
  });
  if (result.ok) return result;
  const problems = result.problems.map((each) => locateChart(each, declaration));
  // A repository Secret of Argo CD may have the login that a chart's server asks for.
  const needsLogin = hasSharedLogins && problems.every(({ code }) => code === "LoginRefused");
  return { ...result, problems, ...(needsLogin && { isUnreachable: true }) };
}

/** A published chart has no file in Git, so its errors point to the file or stack that declares it. */
function locateChart(problem: Problem, declaration: string): Problem {
  const { where, what } = problem;
  if (!isWithin(where, PUBLISHED_CHART_FOLDER)) return problem;
  return { ...problem, where: declaration, what: `${where}: ${what}` };
}

/**
 * Renders a stack with the variables, APIs and objects of the cluster.
 * @throws {AgentError}
 */
export async function checkOutForCluster(
  stack: StackConfig,
  config: AgentConfig,
  context: CommandContext,
  preview: PreviewSource,
): ReturnType<typeof checkOutAsInstallAndUpgrade> {
  const problems = stack.parent?.invalid?.problems;
  if (problems !== undefined) return { ok: false, problems, skippedInputs: [] };
  const inspector = await context.inspect(config);
  const resources = new Map((await inspector.listResources()).map((each) => [kindKey(each), each]));
  const asStack = inspector.clusterAs(stack.serviceAccount);
  const inputs = await new InputSources(stack, asStack).read();
  const renderable: Renderable = {
    ...openRenderable(stack, config, context, preview),
    cluster: {
      readCapabilities: async (isFresh) => inspector.cluster.readCapabilities(isFresh),
      findKind: async (kind) => resources.get(kindKey(kind)),
    },
  };
  const renderer = new StackRenderer(renderable, { kind: "live", inputs });
  const cluster = new ScopedCluster(asStack, new AccessPolicy(config, stack), []);
  return withTip(renderable.source, async (tip) =>
    checkOutAsInstallAndUpgrade(stack, cluster, async (release) =>
      withSourceErrorsAsProblems(stack, async () => renderer.render(tip, { release })),
    ),
  );
}

/** Runs `use` with the source's tip, and closes the source. */
export async function withTip<Result>(
  source: SourcePort,
  use: (tip: string) => Promise<Result>,
): Promise<Result> {
  try {
    return await use(await source.findTip());
  } finally {
    await source.close();
  }
}

function openRenderable(
  stack: StackConfig,
  config: AgentConfig,
  context: CommandContext,
  preview: PreviewSource | undefined,
): Renderable {
  const cache = openSourceCache();
  const renders = context.renders?.get(stack.name) ?? cache.renders;
  context.renders?.set(stack.name, renders);
  return {
    config: stack,
    source: context.openSource(config, stack, preview),
    cache: { ...cache, renders, keepsOutputs: context.renders !== undefined },
    renderers: context.openRenderers(config, stack),
    scripts: context.scripts,
    now: context.now,
    policy: new AccessPolicy(config, stack),
  };
}

/** A manifest's effective mode in the stack. */
export function modeInStack(manifest: Manifest, stack: StackConfig): Mode {
  return modeOf(manifest, modeRulesOf(stack)).mode;
}
