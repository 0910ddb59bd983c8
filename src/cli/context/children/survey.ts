import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import type { Declaration } from "../../../core/config/children/declarations.ts";
import { findRefMismatch } from "../../../core/config/children/self-declaration.ts";
import type { StackTree } from "../../../core/config/children/tree.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import {
  findAliases,
  findRequiredSettings,
  withRequiredSettings,
} from "../../../core/config/init/needs.ts";
import type { ToolName } from "../../../core/manifests/files/conventions.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import { countText } from "../../../core/model/base/text.ts";
import { isJsonEqual, type JsonObject } from "../../../core/model/object/json.ts";
import type { CommandOptions, PreviewSource } from "../../arguments/command.ts";
import { type AdHocStack, buildAdHocConfig, resolveAdHocStack } from "../ad-hoc-stack.ts";
import type { CommandContext } from "../command-context.ts";
import type { LoadedConfig } from "../config.ts";
import { findDeclaredStacks } from "./declared.ts";

/**
 * The most times that the repository is rendered. Each round allows the hosts and repositories that the
 * previous one was denied, and so gets one step further: a repository, its charts, their downloads.
 */
const ROUNDS_MAX = 12;

export interface SurveyOptions extends CommandOptions {
  readonly tool: ToolName;
  /** If set, a host that would be sent a Secret of the cluster is allowed only if it is listed here. */
  readonly secretHosts?: readonly string[] | undefined;
}

export interface Survey {
  /** The `stacks` entry for the top-level stack that syncs the repository. */
  readonly settings: JsonObject;
  readonly config: AgentConfig;
}

/**
 * Renders a repository of Flux or Argo CD without a cluster, to find the hosts, repositories and
 * service accounts that its stack must allow.
 * @throws {AgentError}
 */
export async function surveyRepository(
  {
    settings: initialSettings,
    loaded: {
      preview = {},
      config: { agent },
    },
  }: AdHocStack,
  options: SurveyOptions,
  context: CommandContext,
): Promise<Parsed<Survey>> {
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
  const baseSettings = { ...initialSettings, children: { from: [options.tool] } };
  let settings: JsonObject = baseSettings;
  for (let round = 1; ; round += 1) {
    const config = await buildAdHocConfig(settings, options, context, agent.workDir);
    if (!config.ok) return config;
    const search = { isOffline: true, previewOf: () => preview };
    undecryptedFileByStack.clear();
    const { tree, close } = await findDeclaredStacks(config.value, search, recordingContext);
    await close();
    // These stacks were rendered with placeholders for encrypted values. Drop the cached results, so
    // that no later render uses the placeholders as real values.
    for (const name of undecryptedFileByStack.keys()) context.renders?.delete(name);
    const foundAliases = await findRepositoryAliases(tree, config.value, preview, context);
    const hasNewAlias = foundAliases.some((url) => !aliases.has(url));
    for (const url of foundAliases) aliases.add(url);
    // A new alias changes which repositories the objects need, so ignore this round's tree and render
    // again.
    const needs = findRequiredSettings(
      hasNewAlias ? undefined : tree,
      [...deniedHosts],
      options.secretHosts,
    );
    const nextSettings = withRequiredSettings(baseSettings, { ...needs, aliases: [...aliases] });
    if (isJsonEqual(nextSettings, settings) || round === ROUNDS_MAX) {
      for (const url of aliases) context.log.warn(`reading ${url} from the local repository`);
      for (const { what, expected } of tree.stacks.flatMap((each) => findRefMismatch(each) ?? [])) {
        context.log.warn(`${what}; expected ${expected}`);
      }
      if (undecryptedFileByStack.size > 0) {
        context.log.warn(describeMissingKeys([...undecryptedFileByStack.values()]));
      }
      return { ok: true, value: { settings, config: config.value } };
    }
    settings = nextSettings;
  }
}

/** @param paths One encrypted file of each stack that has no key. */
function describeMissingKeys(paths: readonly string[]): string {
  return `no object names the Secret that decrypts the SOPS files of ${countText(paths.length, "stack")}, such as ${paths.toSorted()[0]}; to run them, set decryption.secretRef or decryption.ageKeyFile in the agent's configuration`;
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
  const resolved = await resolveAdHocStack(options, "working-tree", context);
  if (!resolved.ok) return resolved;
  const { settings, loaded } = resolved.value;
  const stack = { ...resolved.value, settings: { ...settings, prune: { enabled: false } } };
  const survey = await surveyRepository(stack, options, context);
  if (!survey.ok) return survey;
  const { config } = survey.value;
  return { ok: true, value: { ...loaded, config, stacks: config.stacks } };
}

/**
 * The remote URLs by which the Flux or Argo CD objects refer to the local repository that contains
 * them.
 */
async function findRepositoryAliases(
  tree: StackTree,
  config: AgentConfig,
  preview: PreviewSource,
  context: CommandContext,
): Promise<readonly string[]> {
  const root: StackConfig | undefined = config.stacks[0];
  if (root === undefined || isRemoteUrl(root.source.url)) return [];
  const declarations: readonly Declaration[] = [...tree.children.values()].flatMap(
    (each) => each.declarations,
  );
  const source = context.openSource(config, root, preview);
  try {
    return findAliases(declarations, await source.readRepositoryTree(await source.findTip()));
  } finally {
    await source.close();
  }
}
