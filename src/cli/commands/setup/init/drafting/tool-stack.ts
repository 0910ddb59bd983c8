import { selectAll } from "../../../../../agent/runtime/selections.ts";
import type { ToolName } from "../../../../../core/catalogue/delivery/tool-names.ts";
import type { Tool } from "../../../../../core/compat/tool.ts";
import { TOOLS } from "../../../../../core/compat/tools/tools.ts";
import { isRemoteUrl } from "../../../../../core/config/git/address.ts";
import { entryOf } from "../../../../../core/config/values/entries.ts";
import { withAutomation } from "../../../../../core/init/automation.ts";
import type { StackDraft } from "../../../../../core/init/draft.ts";
import {
  copyAsRoot,
  coversCluster,
  findUnappliedObjects,
} from "../../../../../core/init/flux-roots.ts";
import {
  describeRefKeys,
  findLiveRoot,
  type LiveRoot,
  listRootWarnings,
  withRef,
} from "../../../../../core/init/root.ts";
import { normalizeFolder } from "../../../../../core/manifests/files/source-tree.ts";
import { ClusterError, SourceError, tolerate } from "../../../../../core/model/base/errors.ts";
import { invariant } from "../../../../../core/model/base/invariant.ts";
import type { Parsed } from "../../../../../core/model/base/problem.ts";
import { listText } from "../../../../../core/model/base/text.ts";
import { type JsonObject, objectAt, textAt } from "../../../../../core/model/object/json.ts";
import { idOf } from "../../../../../core/model/object/live-object.ts";
import { apiVersionOf, parseKind } from "../../../../../core/model/object/object-id.ts";
import type { ClusterInspector } from "../../../../../ports/inspector.ts";
import { NOTICE } from "../../../../../ports/log-port.ts";
import type { SourceArgument } from "../../../../../ports/source-locator.ts";
import type { CommandOptions } from "../../../../arguments/command.ts";
import {
  type AdHocStack,
  buildAdHocConfig,
  resolveAdHocStack,
} from "../../../../context/ad-hoc-stack.ts";
import type { CommandContext } from "../../../../context/command-context.ts";
import type { Draft } from "./draft.ts";
import { type LenientSurvey, surveyLeniently, withWarningsTo } from "./lenient-survey.ts";
import { readOriginals } from "./originals.ts";

const NAMES_MAX = 10;

type Options = CommandOptions & { readonly source: SourceArgument; readonly tool: ToolName };

/**
 * Drafts a stack for a Flux repository. The ref and render settings are copied from the live object that
 * applies the folder. That object is read from the cluster, as Git often lacks it. Other objects that Git
 * lacks become roots.
 * @throws {AgentError}
 */
export async function draftFluxStack(
  options: Options,
  context: CommandContext,
): Promise<Parsed<AdHocStack & StackDraft & Pick<Draft, "originals" | "roots">>> {
  const { root, live = [] } = await readLiveRoot(options, context);
  const resolved = await resolveFolder(root, options, context);
  if (!resolved.ok) return resolved;
  const own = typeof root === "string" ? undefined : root.object;
  const unapplied = findUnappliedObjects(live).filter((each) => entryOf(idOf(each)) !== own);
  const undeclared = await keepUndeclared(unapplied, resolved.value, options, context);
  const entries = undeclared.map((each) => entryOf(idOf(each)));
  const areCopied = coversCluster(live, options.source.location, own);
  const copiedRoots = areCopied ? undeclared.map(copyAsRoot) : [];
  // Render the repository to find the hosts and accounts that the stack must allow.
  const survey = await surveyLeniently(resolved.value, { ...options, copiedRoots }, context);
  if (!survey.ok) return survey;
  const notes = [...survey.value.notes];
  if (entries.length > copiedRoots.length) {
    notes.push(
      `not imported, because the stack's folder is not the root of this cluster: ${listText(entries, NAMES_MAX)}`,
    );
  }
  const stack = finishToolStack(resolved.value, { ...survey.value, notes }, options, context);
  const originals = await readOriginals(stack, survey.value, context);
  return { ok: true, value: { ...stack, originals, roots: areCopied ? entries : [] } };
}

/** The live objects that no folder of the stack declares. One that was applied by hand may be in Git too. */
async function keepUndeclared(
  live: readonly JsonObject[],
  stack: AdHocStack,
  options: Options,
  context: CommandContext,
): Promise<readonly JsonObject[]> {
  if (live.length === 0) return [];
  // The final survey repeats the warnings and errors of this one.
  const log = withWarningsTo(context.log, () => undefined);
  const survey = await surveyLeniently(stack, options, { ...context, log });
  const objects = survey.ok
    ? survey.value.declarations.flatMap((each) => each.toolObjects ?? [])
    : [];
  const declared = new Set(objects.map(({ id }) => entryOf(id)));
  return live.filter((each) => !declared.has(entryOf(idOf(each))));
}

/** @param found The object that applies the folder, or a text that says why it is unknown. @throws {AgentError} */
export async function resolveFolder(
  found: LiveRoot | string,
  options: Options,
  context: CommandContext,
): Promise<Parsed<AdHocStack & { readonly root: LiveRoot | string }>> {
  const root =
    typeof found === "string"
      ? found
      : { ...found, ref: await resolveRevision(found.ref, options.source, context) };
  const resolved = await (typeof root === "string"
    ? resolveAdHocStack({ ...options, kubeconfigUse: "optional" }, "committed", context)
    : resolveLikeRoot(root, options, context));
  return resolved.ok ? { ok: true, value: { ...resolved.value, root } } : resolved;
}

/** Adds what the survey has found, and logs the notes. `root` is unset if the stack has no folder. */
export function finishToolStack(
  { root, ...resolved }: AdHocStack & { readonly root?: LiveRoot | string },
  survey: LenientSurvey,
  { tool }: Options,
  context: CommandContext,
): AdHocStack & StackDraft {
  const [stack] = survey.config.stacks;
  invariant(stack !== undefined, "a survey has one stack");
  const { settings, ...automation } = withAutomation(survey.settings, stack, survey.declarations);
  const warnings =
    typeof root === "string"
      ? [
          `not compared with ${TOOLS[tool].title}: ${root}; check that it follows ${describeRefKeys(resolved.located.ref ?? {})}, and add any Helm or kustomize settings that it has outside Git`,
        ]
      : root && listRootWarnings(settings, root);
  const notes = [...automation.warnings, ...survey.notes, ...(warnings ?? [])];
  for (const warning of notes) context.log.warn(warning);
  const origin = typeof root === "object" ? [`From ${root.object}`] : [];
  return { ...resolved, settings, argocd: survey.argocd, notes: [...origin, ...notes] };
}

/**
 * Finds the root: the Kustomization in the cluster that applies the source's folder.
 * @returns the root, or a text that says why it is unknown, and all live objects of Flux.
 */
async function readLiveRoot(
  options: Options,
  context: CommandContext,
): Promise<{ readonly root: LiveRoot | string; readonly live?: readonly JsonObject[] }> {
  const { location: url, path = "" } = options.source;
  if (!isRemoteUrl(url)) return { root: "the repository is local" };
  try {
    const inspector = await inspectCluster(options, context);
    if (!inspector.ok) return { root: "the arguments are invalid" };
    const live = await listToolObjects(TOOLS.flux, inspector.value.cluster);
    return { root: findLiveRoot(TOOLS.flux, live, { url, path: normalizeFolder(path) }), live };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { root: `cannot read the cluster (${error.message})` };
  }
}

/** Converts Argo CD's `revision` to a branch, tag or commit, because pull requests need a branch. */
export async function resolveRevision(
  ref: JsonObject,
  source: SourceArgument,
  context: CommandContext,
): Promise<JsonObject> {
  const revision = textAt(ref, "revision");
  if (revision === undefined) return ref;
  const name = revision === "HEAD" ? undefined : revision.replace(/^refs\/heads\//, "");
  // Keep a `revision` that does not resolve, such as a version range. If the repository is
  // unreadable, the next request reports that.
  const located = context.locateSource({ ...source, ref: name }, "committed");
  return (await located.catch(tolerate(SourceError)))?.ref ?? ref;
}

/** Builds the stack with the root's ref and settings. `--ref` and `--namespace` override them. */
async function resolveLikeRoot(
  root: LiveRoot,
  options: Options,
  context: CommandContext,
): Promise<Parsed<AdHocStack>> {
  context.log.info(`found ${root.object}, which follows ${describeRefKeys(root.ref)}`, NOTICE);
  const { source, namespace = textAt(root.settings, "namespace") } = options;
  const ref =
    source.ref ??
    textAt(root.ref, "branch") ??
    textAt(root.ref, "tag") ??
    textAt(root.ref, "commit");
  const resolved = await resolveAdHocStack(
    { ...options, namespace, source: { ...source, ref }, kubeconfigUse: "optional" },
    "committed",
    context,
  );
  if (!resolved.ok) return resolved;
  const adHocSettings = resolved.value.settings;
  const merged = {
    ...adHocSettings,
    ...root.settings,
    namespace: textAt(adHocSettings, "namespace") ?? "default",
    source: { ...objectAt(adHocSettings, "source"), ...objectAt(root.settings, "source") },
  };
  const settings = source.ref === undefined ? withRef(merged, root.ref) : merged;
  return { ok: true, value: { ...resolved.value, settings } };
}

/** Opens the cluster of the options' kubeconfig context, without a request. */
export async function inspectCluster(
  command: CommandOptions,
  context: CommandContext,
): Promise<Parsed<ClusterInspector>> {
  const config = await buildAdHocConfig({ name: "stack", source: { url: "." } }, command, context);
  return config.ok ? { ok: true, value: await context.inspect(config.value) } : config;
}

/** @throws {ClusterError} */
export async function listToolObjects(
  { fieldTables }: Tool,
  cluster: ClusterInspector["cluster"],
): Promise<readonly JsonObject[]> {
  // `fieldTables` has an entry for each of the tool's kinds that Lockstep reads.
  const lists = [...fieldTables.keys()].map(async (kind) => {
    const served = await cluster.findKind(parseKind(kind));
    if (served === undefined) return [];
    // List all namespaces, because an object may use a source from another namespace.
    return cluster.list(selectAll(apiVersionOf(served), served.kind));
  });
  return (await Promise.all(lists)).flat();
}
