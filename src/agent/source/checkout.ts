import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import {
  type Declarations,
  scanUnreadDeclaration,
} from "../../core/children/declarations/declarations.ts";
import { withUnselected } from "../../core/compat/content/commit-objects.ts";
import type { HealthConfig, StackConfig } from "../../core/config/agent-config.ts";
import { compileHealth } from "../../core/config/health-rules.ts";
import { isWithin, normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import type { Digests } from "../../core/manifests/inputs/render-digest.ts";
import {
  warnOfGeneratedFields,
  withoutKindsAndNames,
} from "../../core/manifests/inputs/rendering.ts";
import { SecretValues } from "../../core/manifests/inputs/secret-values.ts";
import type { Variables } from "../../core/manifests/inputs/variables/substitution.ts";
import type { Manifest, ScopeOf, SkippedInput } from "../../core/manifests/manifest.ts";
import { mergeRepeatedWarnings } from "../../core/manifests/repeated-warnings.ts";
import type { Parsed, Problem } from "../../core/model/base/problem.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { kindKey, parseKind } from "../../core/model/object/object-id.ts";
import type { Checkout } from "../../core/revisions/checkout.ts";
import { indexPodTemplatePaths } from "../../core/rollout/restart/rules.ts";
import type { ScriptPort } from "../../ports/script-port.ts";
import { findHealthProblems, findScriptWarnings } from "../runtime/health-rules.ts";
import { TimeSlices } from "../runtime/turns.ts";
import {
  type ContentOptions,
  NO_CONTENT,
  type ParsedContent,
  readContent,
  readDefaultBranch,
} from "./render/content.ts";
import {
  findProjectViolations,
  findUnreadableInputs,
  rejectMisspelledKinds,
} from "./render/declarations.ts";
import { reviewDeleteHooks } from "./render/delete-hooks.ts";
import { type BuildOptions, maskGraph } from "./render/desired-state.ts";

/** The maximum number of validation errors reported for one revision. */
const PROBLEMS_MAX = 200;

export interface CheckOutOptions extends ContentOptions, BuildOptions {
  /** The stack's variables, or the errors from reading them. */
  readonly variables?: Parsed<Variables | undefined>;
  /** Provides the digest functions for rendered manifests. If absent, they get no digests. */
  readonly digests?: ((needsKey: boolean) => Promise<Digests>) | undefined;
  /** Receives the secret values that went into the manifests. */
  readonly onSecrets?: (secrets: readonly string[]) => void;
  /** Masked like `secrets`, but they mark no manifest, so that its digest is the same as with the values inline. */
  readonly withheld?: readonly string[];
  /** The errors in a child stack's declaration, which make every commit invalid. */
  readonly declarationProblems?: readonly Problem[] | undefined;
  /** The health rules, whose CEL expressions and Lua scripts are validated here. */
  readonly health?: readonly HealthConfig[];
  /** Without it, no script is validated. */
  readonly scripts?: ScriptPort;
  /** Set for a removed child. `checkOut` then returns no objects; `readManifests` ignores this. */
  readonly isRemoved?: boolean | undefined;
  /** Set if there is no cluster to say which kinds are namespaced. */
  readonly isOffline?: true;
}

export type { Checkout };

export type CheckOutResult =
  | { readonly ok: true; readonly value: Checkout }
  | {
      readonly ok: false;
      readonly problems: readonly Problem[];
      readonly skippedInputs: readonly SkippedInput[];
      /** When to try again, if a problem may go away without a new commit. */
      readonly retryAtMs?: number | undefined;
      /** The children that the readable part declares. Absent if the render has failed as a whole. */
      readonly declarations?: Declarations | undefined;
      /** A parent's own objects, as far as they can be read. */
      readonly readable?: readonly JsonObject[] | undefined;
    };

/**
 * Reads the desired state at one commit: its files, manifests and dependency graph. Blobs that were
 * parsed before are not read again.
 * @returns the desired state, or all validation errors, in which case nothing may be applied.
 * Dependency errors alone do not fail the checkout; they affect only their objects.
 * @throws {SourceError} if the commit cannot be read.
 */
export async function checkOut(commit: string, options: CheckOutOptions): Promise<CheckOutResult> {
  const settingProblems = await findSettingProblems(options);
  if (settingProblems !== undefined) {
    return { ok: false, problems: settingProblems, skippedInputs: [] };
  }
  if (options.variables?.ok === false) return { ...options.variables, skippedInputs: [] };
  const variables = options.variables?.value;
  const { builder } = options.cache;
  const content =
    options.isRemoved === true ? NO_CONTENT : await readContent(commit, options, variables);
  const { skippedInputs, retryAtMs } = content;
  const assemblyResult = await builder.assemble(content.objects, options);
  const { assembly, samples: oneObjectPerKind, scopeOf } = assemblyResult;
  const graph = builder.buildGraph(assemblyResult, options, content.problems.length > 0);
  const secrets = secretsOf(content, variables, options);
  options.onSecrets?.(secrets);
  const secretValues = new SecretValues(secrets);
  const violations = assembly.ok
    ? findViolations(assembly.value.manifests, content, scopeOf, options)
    : assembly.problems;
  const typos = rejectMisspelledKinds(content.children, oneObjectPerKind, options);
  if (!assembly.ok || content.problems.length + violations.length + typos.length > 0) {
    const problems = [
      ...content.problems,
      ...typos,
      ...violations,
      // Dependency errors, such as cycles.
      ...[...graph.refused.values()].flat(),
    ].slice(0, PROBLEMS_MAX);
    return {
      ...secretValues.maskMessages({ ok: false, problems, skippedInputs, retryAtMs } as const),
      ...(await readSoundParts({ ...content, problems }, options, secretValues)),
    };
  }
  const manifests = await addDigests(assembly.value.manifests, options);
  const { argoObjects } = content;
  const { warnings: hookWarnings, ...deleteHooks } = reviewDeleteHooks(assembly.value, options);
  const warnings = mergeRepeatedWarnings([
    ...hookWarnings,
    ...builder.findRendered(manifests).flatMap(warnOfGeneratedFields),
    ...(options.scripts ? await findScriptWarnings(argoObjects, options.scripts) : []),
    ...content.warnings,
    ...assembly.value.warnings,
    ...graph.warnings,
  ]);
  const desired = {
    revision: commit,
    manifests,
    graph: maskGraph(graph, secretValues),
    skipped: withUnselected(assembly.value.skipped, content),
    ...deleteHooks,
    ignoredFiles: content.ignoredFiles,
    hasChildren: declaresChildrenIn(options.path, content),
  };
  const unknownObjects = oneObjectPerKind.filter(({ id }) => scopeOf(id) === undefined);
  const unknownKinds = unknownObjects.map(({ id }) => parseKind(kindKey(id)));
  const unreadable = findUnreadableInputs(skippedInputs, unknownObjects, options);
  const { unparsed } = content.children;
  const cache = options.cache.declarations;
  const declarations = cache.reuse({
    ...(await cache.read(content.children, options, secretValues)),
    ...(await cache.readDataObjects(content.objects, options)),
    ...secretValues.maskMessages({ automation: content.automation }),
    ...(argoObjects && { argoObjects }),
    generatedFor: content.children.generatedFor,
    defaultBranch: await readDefaultBranch(options),
    isComplete: unreadable.length + content.children.problems.length === 0,
    // `unparsed` (the declaration files that cannot be parsed) tells which children may be
    // affected. Any other unreadable input could affect any child, so `unparsed` is then left out.
    ...(unreadable.length === unparsed.length && !options.stack?.applicationSet && { unparsed }),
    unreadable: secretValues.maskMessages(unreadable),
    problems: secretValues.maskMessages(content.children.problems),
  });
  const messages = secretValues.maskMessages({ warnings, skippedInputs });
  const inputs = { footprint: content.footprint, apiUses: content.apiUses };
  return { ok: true, value: { ...messages, unknownKinds, desired, declarations, ...inputs } };
}

/** What an invalid commit still says about a parent's children and objects. */
async function readSoundParts(
  content: ParsedContent,
  options: CheckOutOptions,
  secrets: SecretValues,
): Promise<Pick<Extract<CheckOutResult, { ok: false }>, "declarations" | "readable">> {
  const { argoObjects, children, objects, problems, unparsedFiles } = content;
  if (options.children === undefined || unparsedFiles === undefined) return {};
  function isPermitted(documents: Partial<ParsedContent["children"]>): boolean {
    return findProjectViolations({ ...NO_CONTENT.children, ...documents }, options).length === 0;
  }
  const sound = {
    ...children,
    documents: children.documents.filter((each) => isPermitted({ documents: [each] })),
    toolDocuments: children.toolDocuments.filter((each) => isPermitted({ toolDocuments: [each] })),
    unparsed: options.children.from.includes("lockstep")
      ? [...children.unparsed, ...unparsedFiles]
      : [],
  };
  const cache = options.cache.declarations;
  const declarations = {
    ...(await cache.read(sound, options, secrets)),
    ...(await cache.readDataObjects(objects, options)),
    ...(argoObjects && { argoObjects }),
    defaultBranch: await readDefaultBranch(options),
    isComplete: false,
    unparsed: [
      ...children.unparsed,
      ...unparsedFiles,
      ...problems.map(({ where }) => scanUnreadDeclaration(where.replace(/(?::\d+)+$/, ""), "")),
    ],
  };
  return { declarations, readable: objects.flat().map(({ body }) => body) };
}

/**
 * The manifests of a commit, sorted by key; none if it has errors. Unlike `checkOut`, this builds
 * no graph, and leaves the base revision of incremental builds unchanged.
 */
export async function readManifests(
  commit: string,
  options: CheckOutOptions,
): Promise<readonly Manifest[]> {
  if (options.variables?.ok === false) return [];
  const variables = options.variables?.value;
  const content = await readContent(commit, options, variables);
  options.onSecrets?.(secretsOf(content, variables, options));
  if (content.problems.length > 0) return [];
  const { assembly } = await options.cache.builder.assemble(content.objects, options);
  return assembly.ok ? addDigests(assembly.value.manifests, options) : [];
}

/**
 * Whether the stack's path declares children. If it has neither children nor objects, `source.path`
 * may be mistyped. A child folder outside the path is ignored, because it would be found even with
 * a mistyped path.
 */
function declaresChildrenIn(path: string, { children }: ParsedContent): boolean {
  const { documents, toolDocuments, folders } = children;
  return (
    documents.length + toolDocuments.length > 0 ||
    folders.some((each) => isWithin(each, normalizeFolder(path)))
  );
}

function secretsOf(
  content: ParsedContent,
  variables: Variables | undefined,
  { secrets: fromSettings = [], withheld = [] }: CheckOutOptions,
): readonly string[] {
  const fromVariables =
    variables?.secretNames.flatMap((name) => variables.values[name] ?? []) ?? [];
  const secrets = [
    ...new Set([...content.decryptedValues, ...fromVariables, ...fromSettings, ...withheld]),
  ];
  return secrets.length === 0 ? secrets : withoutKindsAndNames(secrets, content.objects.flat());
}

async function addDigests(
  manifests: readonly Manifest[],
  options: CheckOutOptions,
): Promise<readonly Manifest[]> {
  const renderedManifests = options.cache.builder.findRendered(manifests);
  if (renderedManifests.length === 0) return manifests;
  const digests = await options.digests?.(
    renderedManifests.some(({ rendering }) => rendering?.isSensitive === true),
  );
  if (digests === undefined) return manifests;
  return options.cache.builder.withDigests(manifests, digests, new TimeSlices(options.now));
}

/** Offline, an object of an unknown kind in the default namespace is permitted with either scope. */
function findViolations(
  manifests: readonly Manifest[],
  { children }: ParsedContent,
  scopeOf: ScopeOf,
  options: CheckOutOptions,
): readonly Problem[] {
  const { policy, isOffline } = options;
  if (policy === undefined) return [];
  const decided = isOffline
    ? manifests.filter(
        ({ id }) =>
          scopeOf(id) !== undefined ||
          id.namespace !== options.defaultNamespace ||
          policy.denyWrite({ ...id, namespace: "" }) !== undefined,
      )
    : manifests;
  return [...policy.checkManifests(decided), ...findProjectViolations(children, options)];
}

/** The options that follow from a stack's settings alone. */
export function checkOutSettingsOf(
  config: StackConfig,
): Omit<
  CheckOutOptions,
  "source" | "cache" | "renderers" | "helm" | "capabilities" | "now" | "ownObjects" | "findScopes"
> {
  const { positions } = config.parent?.tool?.sourceOrder ?? {};
  return {
    stack: config,
    profile: profileOf(config),
    isChartLast: positions && positions.folder < positions.chart,
    kustomize: config.kustomize,
    commonMetadata: config.commonMetadata,
    createNamespace: config.createNamespace,
    namespaceMetadata: config.namespaceMetadata,
    directory: config.source.directory,
    children: config.children,
    allow: config.allow,
    declaringParent: config.parent?.tool === undefined ? config.parent?.name : undefined,
    isChartOnly: config.parent?.isChartOnly,
    isRemoved: config.parent?.isRemoved,
    path: config.source.path,
    conventions: config.source.conventions,
    sourceIgnore: config.source.ignore,
    reportsPath: config.reports.path,
    defaultNamespace: config.namespace,
    associations: config.associations,
    versionPaths: compileHealth(config.health).versionPaths,
    templates: indexPodTemplatePaths(config.secrets),
    inferOrder: config.gates.inferOrder,
  };
}

/** The errors that make every commit invalid. */
async function findSettingProblems({
  declarationProblems,
  health = [],
  scripts,
}: CheckOutOptions): Promise<readonly Problem[] | undefined> {
  if (declarationProblems !== undefined) return declarationProblems;
  const problems = scripts ? await findHealthProblems(health, scripts) : [];
  return problems.length > 0 ? problems : undefined;
}
