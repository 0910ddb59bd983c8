import { type CheckOutResult, checkOutSettingsOf } from "../../../agent/source/checkout.ts";
import { METADATA_WITHOUT_CREATE } from "../../../agent/source/render/namespace.ts";
import { buildDependsOnCheck } from "../../../core/children/dependencies.ts";
import { describeMissingLogin } from "../../../core/compat/flux/cloud-login.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { warnAboutChecks } from "../../../core/config/analysis.ts";
import { warnOfAutoscaledReplicas } from "../../../core/drift/unmanaged/warnings.ts";
import type { Warning } from "../../../core/manifests/manifest.ts";
import {
  mergeRepeatedWarnings,
  mergeWarningsOfStacks,
} from "../../../core/manifests/repeated-warnings.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { describeValidationError, type Problem } from "../../../core/model/base/problem.ts";
import { countText } from "../../../core/model/base/text.ts";
import { type GraphFinding, problemsOf } from "../../../core/plan/stacks/graph/finding.ts";
import { applyOverrides } from "../../../core/plan/stacks/overrides.ts";
import { describeSkippedFiles } from "../../../core/report/entries/skipped-files.ts";
import { explainSkippedFiles } from "../../../core/report/messages/errors.ts";
import type { LeftOutStatus } from "../../../core/state/status/status-document.ts";
import type { CommandOf } from "../../arguments/command.ts";
import { checkOutAllOffline, describeUnreadClusterInputs } from "../../context/checkouts.ts";
import {
  findRejectedDeclarations,
  withSelectedStacksOf,
} from "../../context/children/selection.ts";
import { loadToolRepository } from "../../context/children/survey.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import { renderJson } from "../../output/document.ts";
import { renderValidationErrors, showValidationErrors } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { warningLine } from "../../output/warnings.ts";
import { paintLines } from "../../terminal/line.ts";
import { type Applications, countApplications, type StackResult } from "./applications.ts";
import { type OfflineScope, withOfflineStacks } from "./folder.ts";
import { readJoinedGraph } from "./joined-graph.ts";
import { withOptionalKeys, withoutDownloads } from "./offline.ts";
import { errorLines, remarkLines, verdictLines } from "./summary.ts";

/**
 * Validates the manifests of the stacks, or of a local folder instead. It needs no cluster, so
 * server-side validation is left to `plan`.
 *
 * @returns the exit code.
 */
export async function validateManifests(
  command: CommandOf<"validate">,
  commandContext: CommandContext,
): Promise<number> {
  const { apiVersions, repository } = command;
  const stacksNeedingDownload = new Set<string>();
  function withOfflineLimits(context: CommandContext): CommandContext {
    const limited = withOptionalKeys(context, command);
    return command.isOffline === true ? withoutDownloads(limited, stacksNeedingDownload) : limited;
  }
  const context = withOfflineLimits(commandContext);
  if (repository !== undefined) {
    const loaded = await loadToolRepository(
      { ...command, ...repository, hasNoCluster: true },
      context,
    );
    if (!loaded.ok) return showValidationErrors(command, loaded.problems, context);
    const search = { git: { isOffline: true, apiVersions }, preview: loaded.value.preview ?? {} };
    const options = { ...command, namespace: undefined };
    // `loadToolRepository` may have added stacks whose URL turned out to be this same repository,
    // so they need no download. The renders below add back the stacks that do.
    stacksNeedingDownload.clear();
    return withSelectedStacksOf(loaded.value, { options, search, context }, async (selected) =>
      validateStacks(command, selected, context, stacksNeedingDownload),
    );
  }
  return withOfflineStacks(
    command,
    commandContext,
    async (scope, localContext) =>
      validateStacks(command, scope, localContext, stacksNeedingDownload),
    withOfflineLimits,
  );
}

async function validateStacks(
  command: CommandOf<"validate">,
  loaded: OfflineScope,
  context: CommandContext,
  stacksNeedingDownload: ReadonlySet<string>,
): Promise<number> {
  const validation = await checkStacks(loaded, context, command.apiVersions, stacksNeedingDownload);
  const { warnings, topLevelProblems: _, ...result } = validation;
  const { problems } = result;
  if (command.output === "json") {
    for (const warning of warnings) context.log.warn(warning);
    // With validation errors, the JSON has the same shape as for every other command.
    context.stdout(renderJson(problems.length > 0 ? { stacks: [], ...result } : result));
  } else {
    showValidationResult(validation, loaded.stacks.length, context);
  }
  return problems.length > 0 ? EXIT_CODES.invalidInput : EXIT_CODES.success;
}

/** @param stacksNeedingDownload Filled during rendering, when `--offline` blocks a download. */
export async function checkStacks(
  loaded: OfflineScope,
  context: CommandContext,
  apiVersions?: readonly string[],
  stacksNeedingDownload: ReadonlySet<string> = new Set(),
): Promise<Validation> {
  const { config, stacks, preview } = loaded;
  const checkouts = withOverrides(
    stacks,
    await checkOutAllOffline(stacks, config, context, { preview, apiVersions }),
  );
  const checkDependencies = buildDependsOnCheck(config.stacks, loaded.children);
  const results = stacks.flatMap((stack, index): StackResult | [] => {
    const checkout = checkouts[index];
    if (checkout === undefined) return [];
    const skippedBecause = explainSkip({ stack, checkout }, loaded, stacksNeedingDownload);
    const ownProblems = [
      ...checkDependencies(stack),
      ...checkNamespaceMetadata(stack),
      ...(skippedBecause === undefined ? checkoutProblemsOf(checkout) : checkLogin(stack)),
    ].map((problem) => locateInDeclaration(problem, stack, loaded));
    return { stack, checkout, skippedBecause, problems: ownProblems };
  });
  // Every stack reads a single file, which does not make its objects duplicates.
  const joined = loaded.isOneFile === true ? checkouts.slice(0, 1) : checkouts;
  const { findings } = await readJoinedGraph(loaded, joined, context, apiVersions);
  const warnings = listWarnings(results, loaded, problemsOf(findings, "warning"));
  const problems = uniqueBy(
    [
      ...findRejectedDeclarations(loaded),
      ...results.flatMap((each) => each.problems),
      ...problemsOf(findings, "error"),
    ],
    describeValidationError,
  );
  const applications = countApplications(
    results.map((each) => withFindings(each, findings)),
    loaded,
  );
  const skippedInputs = checkouts.flatMap((each) =>
    each.ok ? each.value.skippedInputs : each.skippedInputs,
  );
  const manifests = checkouts.flatMap((each) => (each.ok ? each.value.desired.manifests : []));
  const topLevel = results.filter(({ stack }) => stack.parent === undefined);
  const topLevelFindings = findings.filter((each) =>
    topLevel.some(({ stack }) => each.stacks.includes(stack.name)),
  );
  return {
    problems,
    topLevelProblems: [
      ...topLevel.flatMap((each) => each.problems),
      ...problemsOf(topLevelFindings, "error"),
    ],
    warnings,
    objects: manifests.length,
    ...describeSkippedFiles(skippedInputs),
    ...(applications && { applications }),
  };
}

/** An error between stacks, such as a duplicate, keeps the stack of its object from running too. */
function withFindings(result: StackResult, findings: readonly GraphFinding[]): StackResult {
  const own = findings.filter(({ stacks }) => stacks[0] === result.stack.name);
  return { ...result, problems: [...result.problems, ...problemsOf(own, "error")] };
}

/** Leaves each object that several sources of an Application define to the last of them. */
function withOverrides(
  stacks: readonly StackConfig[],
  checkouts: readonly CheckOutResult[],
): readonly CheckOutResult[] {
  const desiredByName = new Map(
    checkouts.map((each, index) => [stacks[index]?.name, each.ok ? each.value.desired : undefined]),
  );
  return checkouts.map((checkout, index) => {
    const stack = stacks[index];
    const order = stack?.parent?.tool?.sourceOrder;
    if (!checkout.ok || stack === undefined || order === undefined) return checkout;
    const { value } = checkout;
    const { desired, warnings } = applyOverrides(
      value.desired,
      order,
      (name) => desiredByName.get(name),
      checkOutSettingsOf(stack),
    );
    const allWarnings = [...value.warnings, ...mergeRepeatedWarnings(warnings)];
    return { ok: true, value: { ...value, desired, warnings: allWarnings } };
  });
}

/**
 * Why a child's failed render does not show that it is invalid. `validate` has no cluster to read the
 * Secret of a download from.
 */
function explainSkip(
  { stack, checkout }: Pick<StackResult, "stack" | "checkout">,
  { preview }: LoadedConfig,
  stacksNeedingDownload: ReadonlySet<string>,
): string | undefined {
  const { name, parent, helm, source } = stack;
  if (checkout.ok || parent === undefined || parent.invalid !== undefined) return undefined;
  if (stacksNeedingDownload.has(name)) return "--offline skips a download";
  const { tip } = preview?.byStack?.get(name) ?? {};
  const isRefused =
    tip instanceof SourceError &&
    (tip.retry === "after-change" || tip.code === "host-key-rejected");
  // `retryAtMs` is set for a failure that may be temporary, such as a failed download.
  const servers = [
    checkout.retryAtMs === undefined ? undefined : helm.chart,
    isRefused && !tip.code.startsWith("no-such-") ? (source.artifact ?? source) : undefined,
  ];
  const needsSecret = servers.some((each) => each?.secretRef ?? each?.certSecretRef);
  return needsSecret ? "a download needs a Secret of the cluster" : undefined;
}

/**
 * If a message is about a child's declaration, or the folder of a Flux or Argo CD object, sets its
 * location to the line of the declaration. `parent.file` has no line, and may name a whole
 * kustomize build.
 */
function locateInDeclaration<Message extends Warning>(
  message: Message,
  { name, parent, source }: StackConfig,
  { children }: LoadedConfig,
): Message {
  if (parent === undefined) return message;
  const declared = children?.get(parent.name)?.declarations.find((each) => each.name === name);
  const where = declared?.where ?? parent.file;
  if (message.where === parent.file) return { ...message, where };
  const hasNoFile = parent.tool !== undefined && message.where === source.path;
  return hasNoFile ? { ...message, where, what: `${message.where}: ${message.what}` } : message;
}

/** Without a download, only the declaration tells that a registry will refuse the agent. */
function checkLogin({ parent }: StackConfig): readonly Problem[] {
  const login = parent?.tool?.missingLogin;
  return login === undefined ? [] : [{ where: parent?.file ?? "", ...describeMissingLogin(login) }];
}

function checkNamespaceMetadata(stack: StackConfig): readonly Problem[] {
  const { name, parent, createNamespace, namespaceMetadata } = stack;
  if (namespaceMetadata === undefined || createNamespace === true) return [];
  return [
    {
      where: parent?.file ?? `stack ${name}`,
      what: "namespaceMetadata has no effect without createNamespace",
      expected: "createNamespace: true, or no namespaceMetadata",
    },
  ];
}

function checkoutProblemsOf(checkout: CheckOutResult): readonly Problem[] {
  // `refused` holds the errors of objects with an invalid reference or annotation, or in a cycle.
  return checkout.ok
    ? [...checkout.value.desired.graph.refused.values()].flat()
    : checkout.problems;
}

function listWarnings(
  results: readonly StackResult[],
  loaded: LoadedConfig,
  graphWarnings: readonly Warning[],
): readonly string[] {
  const manifestWarnings = results.flatMap(({ stack, checkout }) =>
    checkout.ok
      ? [
          ...checkout.value.warnings.filter(({ code }) => code !== METADATA_WITHOUT_CREATE.code),
          ...mergeRepeatedWarnings(checkout.value.declarations?.automation?.notes ?? []),
          ...warnOfAutoscaledReplicas(
            checkout.value.desired.manifests,
            stack.ownership.autoscalers,
          ),
          ...warnAboutChecks(checkout.value.desired.manifests, stack),
        ]
      : [],
  );
  const declarationWarnings = results.flatMap(({ stack }): readonly Warning[] => [
    ...(loaded.children?.get(stack.name)?.warnings ?? []),
    ...describeUnreadClusterInputs(stack).flatMap((what) =>
      stack.parent?.tool === undefined
        ? []
        : locateInDeclaration({ where: stack.parent.file, what }, stack, loaded),
    ),
  ]);
  // The summary of applications already lists the Flux and Argo CD children that were not rendered.
  const skipWarnings = results.flatMap(({ stack: { name, parent }, skippedBecause }) =>
    skippedBecause !== undefined && parent !== undefined && parent.tool === undefined
      ? { where: parent.file, what: `stack ${name} was not rendered, because it needs a download` }
      : [],
  );
  return [
    ...(results.length > 1 ? mergeWarningsOfStacks(manifestWarnings) : manifestWarnings),
    ...graphWarnings,
    ...mergeRepeatedWarnings(declarationWarnings),
    ...skipWarnings,
  ].map(({ where, what }) => `${where}: ${what}`);
}

export interface Validation {
  readonly problems: readonly Problem[];
  /** Those of `problems` that concern a configured stack itself, and so hold more than one child. */
  readonly topLevelProblems: readonly Problem[];
  /** The number of objects in the stacks whose commit is valid. */
  readonly objects: number;
  /** The skipped files, which yield no Kubernetes objects. */
  readonly leftOut?: LeftOutStatus;
  readonly warnings: readonly string[];
  readonly applications?: Applications;
}

function showValidationResult(
  result: Validation,
  stackCount: number,
  context: CommandContext,
): void {
  const { problems, objects, leftOut, applications } = result;
  const warnings = result.warnings.map(warningLine);
  const skippedFileLines = leftOut === undefined ? [] : [[explainSkippedFiles(leftOut)]];
  const { stderr, palette } = context;
  const counts = `${countText(objects, "object")} in ${countText(stackCount, "stack")}, no errors`;
  if (problems.length === 0) {
    context.stdout(paintLines([...warnings, [counts], ...skippedFileLines], palette));
  } else if (applications === undefined) {
    stderr.write(
      paintLines(warnings, stderr.palette) +
        renderValidationErrors(problems, stderr.palette) +
        paintLines(skippedFileLines, stderr.palette),
    );
  } else stderr.write(paintLines([...warnings, ...skippedFileLines], stderr.palette));
  if (applications === undefined) return;
  context.stdout(paintLines(remarkLines(applications), palette));
  stderr.write(paintLines(errorLines(problems), stderr.palette));
  context.stdout(paintLines(verdictLines(applications), palette));
}
