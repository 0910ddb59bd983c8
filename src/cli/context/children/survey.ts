import type { ToolName } from "../../../core/catalogue/delivery/tool-names.ts";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { findRefMismatch } from "../../../core/children/declarations/self-declaration.ts";
import type { StackTree } from "../../../core/children/tree.ts";
import type { AgentConfig } from "../../../core/config/agent-config.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import type { ConfiguredRoot } from "../../../core/config/roots.ts";
import type { LiveArgo } from "../../../core/config/surroundings/objects.ts";
import { repositoryKey } from "../../../core/config/values/git.ts";
import { withoutUnset } from "../../../core/config/values/settings.ts";
import { type Addition, withAdditions } from "../../../core/init/additions.ts";
import type { RenderedTree } from "../../../core/init/argocd/selection.ts";
import {
  asksForKms,
  findAliases,
  findRequiredSettings,
  withCloudLogins,
  withRequiredSettings,
} from "../../../core/init/needs.ts";
import { normalizeFolder, type TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import { countText } from "../../../core/model/base/text.ts";
import {
  isJsonEqual,
  type JsonObject,
  objectAt,
  textAt,
  textsAt,
} from "../../../core/model/object/json.ts";
import type { CommandOptions } from "../../arguments/command.ts";
import { type AdHocStack, buildAdHocConfig, resolveAdHocStack } from "../ad-hoc-stack.ts";
import { withTip } from "../checkouts.ts";
import type { CommandContext } from "../command-context.ts";
import type { LoadedConfig } from "../config.ts";
import { findDeclaredStacks } from "./declared.ts";
import { findAdditions } from "./flux-additions.ts";
import { ProjectSearch, readLikelyFiles } from "./project-search.ts";

/**
 * The most times that the repository is rendered. Each round allows the hosts and repositories that the
 * previous one was denied, and so gets one step further: a repository, its charts, their downloads.
 */
const ROUNDS_MAX = 12;

export interface SurveyOptions extends CommandOptions {
  readonly tool: ToolName;
  readonly hasNoCluster?: true;
  /** Also renders the Applications whose project is not found. */
  readonly assumesProjects?: true;
  /** What a hub or exported files have of Argo CD. */
  readonly exported?: LiveArgo | undefined;
  /** For `children.roots`. */
  readonly copiedRoots?: readonly ConfiguredRoot[];
  /** For `children.accept`. */
  readonly accept?: readonly string[];
  /** If set, a host that would be sent a Secret of the cluster is allowed only if it is listed here. */
  readonly secretHosts?: readonly string[] | undefined;
}

export interface Survey {
  /** The `stacks` entry for the top-level stack that syncs the repository. */
  readonly settings: JsonObject;
  /** It has no credential helpers: none may run before an administrator has seen its host. */
  readonly config: AgentConfig;
  /** The keys of `cluster.argocd` that are copied from the cluster or the repository. */
  readonly argocd: JsonObject | undefined;
  readonly declarations: readonly Declarations[];
  readonly rendered: RenderedTree;
}

/**
 * Renders a repository of Flux or Argo CD without a cluster, to find the hosts, repositories and
 * service accounts that its stack must allow.
 * @throws {AgentError}
 */
export async function surveyRepository(
  adHocStack: AdHocStack,
  options: SurveyOptions,
  context: CommandContext,
): Promise<Parsed<Survey>> {
  const { located, loaded } = adHocStack;
  const { workDir } = loaded.config.agent;
  const entries = await readRootTree(loaded, context);
  const liveArgo = options.hasNoCluster ? undefined : new Map<string, LiveArgo>();
  const deniedHosts = new Set<string>();
  // The remote URLs by which the Flux or Argo CD objects refer to this same local repository.
  const aliases = new Set<string>();
  const undecryptedFileByStack = new Map<string, string>();
  const recordingContext: CommandContext = {
    ...context,
    openRenderers: (config, stack) =>
      context.openRenderers(config, stack, {
        onDeniedHost: (host) => deniedHosts.add(host),
        // A missing decryption key must not fail the render. The top-level stack's key may be named
        // by an object in that stack's own folder, which must be rendered first.
        onMissingKey: (path) => undecryptedFileByStack.set(stack.name, path),
      }),
  };
  const additions: Addition[] = [];
  const baseSettings = {
    ...withValuesFiles(adHocStack, options),
    children: withoutUnset({
      from: [options.tool],
      accept: options.accept,
      roots: options.copiedRoots,
    }),
  };
  let settings: JsonObject = baseSettings;
  let selfSettings: JsonObject = {};
  const projects = new ProjectSearch(async () => readLikelyFiles(loaded, context), options);
  for (let round = 1; ; round += 1) {
    const roundOptions = { ...options, cluster: projects.addTo(options.cluster) };
    const config = await buildAdHocConfig(settings, roundOptions, context, workDir);
    if (!config.ok) return config;
    const search = { isOffline: true, previewOf: () => loaded.preview ?? {}, liveArgo };
    undecryptedFileByStack.clear();
    const declared = await findDeclaredStacks(config.value, search, recordingContext);
    const { tree, declarations } = declared;
    const rendered = { tree, declarationsOf: declared.declarationsOf };
    await declared.close();
    // These stacks were rendered with placeholders for encrypted values. Drop the cached results, so
    // that no later render uses the placeholders as real values.
    for (const name of undecryptedFileByStack.keys()) context.renders?.delete(name);
    const foundAliases = findOwnUrls(tree, entries, located, aliases);
    const hasNewAlias = foundAliases.some((url) => !aliases.has(url));
    for (const url of foundAliases) aliases.add(url);
    // A new alias changes which repositories the objects need, so ignore this round's tree and render
    // again.
    const needs = findRequiredSettings(
      hasNewAlias ? undefined : tree,
      [...deniedHosts],
      options.secretHosts,
    );
    // A root that fails with its own settings keeps them, so that its error is the one shown.
    if (!hasNewAlias && tree.children.size > 0) {
      selfSettings = chooseSelfSettings(needs.selfSettings, baseSettings, tree, options);
    }
    const required = withRequiredSettings(baseSettings, {
      ...needs,
      selfSettings,
      aliases: [...aliases],
    });
    // Until the settings are complete, a stack that declares a project or source may be missing.
    if (isJsonEqual(withAdditions(required, additions), settings)) {
      const scope = { ...options, entries, config: config.value };
      additions.push(...(await findAdditions(declared, scope, context)));
    }
    const nextSettings = withAdditions(required, additions);
    const isComplete = isJsonEqual(nextSettings, settings);
    if ((isComplete && !(await projects.search(rendered, liveArgo))) || round === ROUNDS_MAX) {
      const warnings = [
        ...describeSources(aliases, located.origin, tree),
        ...projects.warnings,
        ...additions.map(({ warning }) => warning),
        ...describeMissingKeys([...undecryptedFileByStack.values()], settings),
        ...describeDefaultValues(located.path, entries, settings),
      ];
      for (const warning of warnings) context.log.warn(warning);
      const found = { settings: withCloudLogins(settings, tree), argocd: projects.copies };
      return { ok: true, value: { ...found, config: config.value, declarations, rendered } };
    }
    settings = nextSettings;
  }
}

function describeSources(
  aliases: ReadonlySet<string>,
  origin: string | undefined,
  tree: StackTree,
): readonly string[] {
  return [
    ...[...aliases].flatMap((url) =>
      repositoryKey(url) === origin ? [] : `reading ${url} from the local repository`,
    ),
    ...tree.stacks
      .flatMap((each) => findRefMismatch(each) ?? [])
      .map(({ what, expected }) => `${what}; expected ${expected}`),
  ];
}

/**
 * The settings of the object that declares the root, and `decryption: {}` if any object decrypts with a cloud
 * KMS. `plan` does not get that, because it would use the user's own identity at any server that a file names.
 */
function chooseSelfSettings(
  declared: JsonObject,
  base: JsonObject,
  tree: StackTree,
  { secretHosts }: SurveyOptions,
): JsonObject {
  if (secretHosts !== undefined || "decryption" in base) return withoutUnset(declared);
  return listSpecs(tree).some(asksForKms) ? { decryption: {}, ...declared } : declared;
}

/** Adds `--values`. A path is relative to the chart, or starts with the chart's folder. */
function withValuesFiles(
  { settings, located }: AdHocStack,
  { valuesFiles }: SurveyOptions,
): JsonObject {
  if (valuesFiles === undefined) return settings;
  const files = valuesFiles.map((each) =>
    normalizeFolder(each).startsWith(`${located.path}/`) ? `/${normalizeFolder(each)}` : each,
  );
  return { ...settings, helm: { ...objectAt(settings, "helm"), valuesFiles: files } };
}

function describeDefaultValues(
  path: string,
  entries: readonly TreeEntry[],
  settings: JsonObject,
): readonly string[] {
  const chartFile = normalizeFolder(`${path}/Chart.yaml`);
  const hasFolder = textAt(settings, "source", "path") !== undefined;
  if ("helm" in settings || !hasFolder || !entries.some((each) => each.path === chartFile)) {
    return [];
  }
  return [
    `${chartFile}: the root chart is rendered with its default values, so applications may be missing; pass the root's values files with --values`,
  ];
}

/** @param paths One encrypted file of each stack that has no key. */
function describeMissingKeys(paths: readonly string[], settings: JsonObject): readonly string[] {
  if (paths.length === 0) return [];
  const files = `the SOPS files of ${countText(paths.length, "stack")}, such as ${paths.toSorted()[0]}`;
  const hint = hasTrait(textsAt(settings, "children", "from"), "hasSecretPlugins")
    ? "; for KSOPS and helm-secrets, secretRef can name the Secret with the age or PGP key that argocd-repo-server mounts"
    : "";
  return [
    asksForKms(settings)
      ? `${files}, were read with placeholders; to run them, the agent needs decryption: {} in its configuration, and the cloud identity or keys that Flux has`
      : `no object names the Secret that decrypts ${files}; to run them, set decryption.secretRef, decryption.ageKeyFile or, for a cloud KMS, decryption: {} in the agent's configuration${hint}`,
  ];
}

/**
 * The configuration of `plan` and `validate` for a repository of Flux or Argo CD. Pruning is off, as
 * for any stack without a configuration file.
 * @throws {AgentError}
 */
export async function loadToolRepository(
  options: SurveyOptions & Parameters<typeof resolveAdHocStack>[0],
  context: CommandContext,
): Promise<Parsed<LoadedConfig>> {
  const kubeconfigUse = options.hasNoCluster ? "none" : "required";
  const resolved = await resolveAdHocStack({ ...options, kubeconfigUse }, "working-tree", context);
  if (!resolved.ok) return resolved;
  const { settings, loaded } = resolved.value;
  const stack = { ...resolved.value, settings: { ...settings, prune: { enabled: false } } };
  const survey = await surveyRepository(stack, options, context);
  if (!survey.ok) return survey;
  const { config } = survey.value;
  return { ok: true, value: { ...loaded, config, stacks: config.stacks } };
}

function listSpecs({ children }: StackTree): readonly JsonObject[] {
  return [...children.values()].flatMap(({ declarations }) => declarations.map(({ spec }) => spec));
}

/**
 * The URLs by which the objects name the local repository. Its `origin` decides. If no object names that,
 * as in a fork, the paths do.
 */
function findOwnUrls(
  tree: StackTree,
  entries: readonly TreeEntry[],
  { origin, url: ownUrl }: AdHocStack["located"],
  known: ReadonlySet<string>,
): readonly string[] {
  if (isRemoteUrl(ownUrl)) return [];
  const specs = listSpecs(tree);
  const urls = [...known, ...specs.flatMap((spec) => textAt(spec, "source", "url") ?? [])];
  const ofOrigin = urls.filter((url) => origin !== undefined && repositoryKey(url) === origin);
  return ofOrigin.length > 0 ? ofOrigin : findAliases(specs, entries);
}

async function readRootTree(
  { config, preview }: LoadedConfig,
  context: CommandContext,
): Promise<readonly TreeEntry[]> {
  const [root] = config.stacks;
  if (root === undefined) return [];
  const source = context.openSource(config, root, preview);
  return withTip(source, async (tip) => source.readRepositoryTree(tip));
}
