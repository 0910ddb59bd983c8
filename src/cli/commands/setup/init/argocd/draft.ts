import {
  argoAnnotationOf,
  syncsAutomatically,
} from "../../../../../core/compat/argocd/sync-policy.ts";
import { describeToolObject } from "../../../../../core/compat/tool.ts";
import { isRemoteUrl } from "../../../../../core/config/git/address.ts";
import { entryOf } from "../../../../../core/config/values/entries.ts";
import type {
  ArgoInstallation,
  LiveApplication,
} from "../../../../../core/init/argocd/installation.ts";
import {
  findMostCommon,
  hasCredentials,
  listRepositories,
} from "../../../../../core/init/argocd/locations.ts";
import { type RenderedTree, RootSelection } from "../../../../../core/init/argocd/selection.ts";
import { SourceError } from "../../../../../core/model/base/errors.ts";
import type { Parsed } from "../../../../../core/model/base/problem.ts";
import { listText } from "../../../../../core/model/base/text.ts";
import { objectAt, textAt } from "../../../../../core/model/object/json.ts";
import type { SourceArgument } from "../../../../../ports/source-locator.ts";
import { invalid } from "../../../../arguments/problems.ts";
import { type AdHocStack, resolveAdHocStack } from "../../../../context/ad-hoc-stack.ts";
import type { SurveyOptions } from "../../../../context/children/survey.ts";
import type { CommandContext } from "../../../../context/command-context.ts";
import { type Draft, toStackDraft } from "../drafting/draft.ts";
import { validateDraft } from "../drafting/draft-validation.ts";
import { readOriginals } from "../drafting/originals.ts";
import type { InitCommand, Question } from "../drafting/questions.ts";
import { finishToolStack, resolveFolder, resolveRevision } from "../drafting/tool-stack.ts";
import {
  askForAddress,
  askForCluster,
  askForClusterFirst,
  findTargetCluster,
  listKnownClusters,
  type TargetCluster,
} from "./cluster.ts";
import { type ArgoDiscovery, discoverArgo } from "./discovery.ts";
import { findOwnFolder, findRevision, type OwnFolder } from "./layout.ts";
import { draftWithoutRepository, surveyWithRoots, withRootsLast } from "./survey.ts";

const NAMES_MAX = 10;

/** What is settled before the repository is read. */
interface Outline {
  readonly command: InitCommand;
  readonly discovery: ArgoDiscovery;
  readonly cluster: TargetCluster;
  readonly source: SourceArgument;
  readonly folder: OwnFolder | undefined;
  readonly selection: RootSelection;
  /** The draft without its stack. */
  readonly empty: Draft;
}

/** Drafts one stack for the Applications that an Argo CD has for one cluster. @throws {AgentError} */
export async function draftFromArgo(
  command: InitCommand,
  context: CommandContext,
): Promise<Parsed<Draft>> {
  const discovered = await discoverArgo(command, context);
  if (!discovered.ok) return discovered;
  const { installation, unmapped } = selectImportable(discovered.value.installation, command);
  const discovery = { ...discovered.value, installation };
  const cluster = findTargetCluster(command, discovery);
  const empty = { context: cluster.context, cluster: cluster.settings, stacks: [], unmapped };
  const question = askForClusterFirst(command, discovery, cluster);
  if (question !== undefined) return { ok: true, value: { ...empty, questions: [question] } };
  const only = findNamedRoots(command.roots, installation);
  if (!only.ok) return only;
  const { objects: roots } = new RootSelection(installation, cluster.identity, [], only.value);
  const source = command.source ?? inferSource(roots);
  if (source === undefined) return withoutStack({ command, discovery, cluster, empty });
  const folder =
    command.source &&
    findOwnFolder({ ...command, source }, installation.applications, { ...cluster, roots });
  const selection = new RootSelection(
    installation,
    cluster.identity,
    folder?.replaced ?? [],
    only.value,
  );
  const outline = { command, discovery, cluster, source, folder, selection, empty };
  let stack: Parsed<AdHocStack & { readonly root?: OwnFolder["root"] }>;
  try {
    stack = await resolveStack(outline, context);
  } catch (error) {
    if (!(error instanceof SourceError) || command.source !== undefined) throw error;
    return draftUnrendered(outline, error, context);
  }
  return stack.ok ? draftRendered(outline, stack.value, context) : stack;
}

function selectImportable(
  installation: ArgoInstallation,
  { source, namespace }: InitCommand,
): Pick<Draft, "unmapped"> & { readonly installation: ArgoInstallation } {
  // With a URL, `--namespace` is the stack's.
  const selected = installation.applications.filter(
    ({ id }) => source !== undefined || (namespace ?? id.namespace) === id.namespace,
  );
  const what = "its repoURL contains credentials";
  return {
    installation: {
      ...installation,
      applications: selected.filter((each) => !hasCredentials(each)),
    },
    unmapped: selected.filter(hasCredentials).map(({ entry }) => ({ object: entry, what })),
  };
}

function findNamedRoots(
  names: readonly string[],
  { applications }: ArgoInstallation,
): Parsed<readonly LiveApplication[] | undefined> {
  const found = names.map((name) =>
    applications.filter(({ id, entry }) => [id.name, entry].includes(name)),
  );
  const unknown = names.find((_, index) => found[index]?.length === 0);
  if (unknown === undefined) {
    return { ok: true, value: names.length === 0 ? undefined : found.flat() };
  }
  const known = listText(
    applications.map(({ entry }) => entry),
    NAMES_MAX,
  );
  const expected = known === "" ? "Argo CD's objects, from --hub-context or -f" : `one of ${known}`;
  return invalid("--root", `Argo CD has no Application or ApplicationSet ${unknown}`, expected);
}

/** Without a URL, the stack's repository is the one that most roots use. */
function inferSource(roots: readonly LiveApplication[]): SourceArgument | undefined {
  const location = findMostCommon(
    roots
      .flatMap(listRepositories)
      .map(({ url }) => url)
      .filter(isRemoteUrl),
  );
  return location === undefined
    ? undefined
    : { location, ref: undefined, path: undefined, tokenEnv: undefined };
}

function withoutStack({
  command,
  discovery,
  cluster,
  empty,
}: Pick<Outline, "command" | "discovery" | "cluster" | "empty">): Parsed<Draft> {
  const question = askForCluster(listKnownClusters(discovery.installation), false, discovery);
  if (question && !cluster.isKnown) return { ok: true, value: { ...empty, questions: [question] } };
  const expected =
    command.source === undefined
      ? "objects of Argo CD for this cluster with a Git source, or a URL for the stack"
      : "an Application or ApplicationSet for this cluster, or the folder that has them as --path";
  const problems = empty.unmapped.map(({ object, what }) => ({
    where: object,
    what,
    expected: "",
  }));
  const where = command.filenames[0] ?? command.hubContext ?? "the cluster";
  return { ok: false, problems: [...problems, { where, what: "has nothing to import", expected }] };
}

function optionsOf({
  command,
  discovery,
  cluster,
  source,
}: Outline): Parameters<typeof resolveFolder>[1] & SurveyOptions {
  return {
    ...command,
    source,
    tool: "argocd",
    cluster: cluster.settings,
    exported: cluster.isSpoke ? discovery.installation.live : discovery.exported,
    namespace: command.source && command.namespace,
    // The agent of a spoke will not see the hub, and a cluster that is down would delay each survey.
    ...((discovery.failure !== undefined || cluster.isSpoke) && {
      hasNoCluster: true,
    }),
  };
}

/** @throws {AgentError} */
async function resolveStack(
  outline: Outline,
  context: CommandContext,
): Promise<Parsed<AdHocStack & { readonly root?: OwnFolder["root"] }>> {
  const { folder, source, selection, discovery } = outline;
  const options = optionsOf(outline);
  if (folder !== undefined) {
    return resolveFolder(discovery.failure ?? folder.root, options, context);
  }
  const revision =
    source.ref === undefined ? findRevision(selection.objects, source.location) : undefined;
  const ref = revision === undefined ? {} : await resolveRevision({ revision }, source, context);
  const name = source.ref ?? textAt(ref, "branch") ?? textAt(ref, "tag") ?? textAt(ref, "commit");
  const whole = { ...options, source: { ...source, path: undefined, ref: name } };
  const resolved = await resolveAdHocStack(
    { ...whole, kubeconfigUse: "optional" },
    "committed",
    context,
  );
  if (!resolved.ok) return resolved;
  const { path: _, ...keys } = objectAt(resolved.value.settings, "source") ?? {};
  return {
    ok: true,
    value: { ...resolved.value, settings: { ...resolved.value.settings, source: keys } },
  };
}

async function draftUnrendered(
  outline: Outline,
  { message }: SourceError,
  context: CommandContext,
): Promise<Parsed<Draft>> {
  const { source, selection, discovery, empty, cluster } = outline;
  const { location: url } = source;
  const start = {
    url,
    revision: findRevision(selection.objects, url) ?? "HEAD",
    roots: selection.roots,
  };
  const drafted = await draftWithoutRepository(
    start,
    discovery.installation,
    optionsOf(outline),
    context,
  );
  if (!drafted.ok) return drafted;
  const notes = [
    ...cluster.warnings,
    `not checked, because the repository cannot be read (${message}); add its login, and run lockstep validate`,
  ];
  for (const each of notes) context.log.warn(each);
  const stack = { ...drafted.value, settings: withRootsLast(drafted.value.settings), notes };
  return {
    ok: true,
    value: { ...empty, stacks: [stack], roots: selection.objects.map(({ entry }) => entry) },
  };
}

async function draftRendered(
  outline: Outline,
  resolved: AdHocStack & { readonly root?: OwnFolder["root"] },
  context: CommandContext,
): Promise<Parsed<Draft>> {
  const { command, selection, empty, cluster, source } = outline;
  const options = optionsOf(outline);
  const survey = await surveyWithRoots(resolved, outline, options, context);
  if (survey === undefined) return withoutStack(outline);
  if (!survey.ok) return survey;
  const { rendered } = survey.value;
  const notes = [...survey.value.notes, ...cluster.warnings, ...describeRoots(outline, rendered)];
  const stack = finishToolStack(resolved, { ...survey.value, notes }, options, context);
  const validation = await validateDraft(stack, options, context);
  if (!validation.ok) return validation;
  const { settings, ...rest } = toStackDraft(stack, { ...command, source });
  const roots = selection.objects.map(({ entry }) => entry);
  const { applications } = validation.value;
  const questions = [
    !cluster.isKnown &&
      askForCluster(
        listKnownClusters(outline.discovery.installation, rendered),
        (applications?.total ?? 0) > 0,
        outline.discovery,
      ),
    applications && askForAddress(applications, rendered, stack.argocd),
    command.roots.length === 0 && askForRoots(roots),
  ].flatMap((each) => each || []);
  const stacks = [{ ...rest, settings: withRootsLast(settings) }];
  const originals = await readOriginals(stack, survey.value, context);
  return {
    ok: true,
    value: { ...empty, stacks, originals, roots, questions, validation: validation.value },
  };
}

function askForRoots(roots: readonly string[]): Question | undefined {
  if (roots.length < 2) return undefined;
  const text = "Nothing in Git declares these. Which should Lockstep run?";
  const choices = roots.map((root) => ({ root }));
  return { topic: "roots", text, choices, fallback: "all", isMinor: true };
}

/** Warnings about what Lockstep will do otherwise than Argo CD, or not at all. */
function describeRoots(
  { selection, folder, source }: Outline,
  rendered: RenderedTree,
): readonly string[] {
  const { objects } = selection;
  const parents = new Set(
    rendered.tree.stacks.flatMap(({ name, parent }) =>
      parent?.tool && rendered.tree.children.get(name)?.stacks.length
        ? entryOf(parent.tool.id)
        : [],
    ),
  );
  const groups: readonly (readonly [string, readonly LiveApplication[]])[] = [
    ["not imported, although Argo CD has them for this cluster", selection.listMissing(rendered)],
    [
      "paused in Argo CD, so Git may be ahead of the cluster",
      objects.filter(({ body }) => argoAnnotationOf(body, "skip-reconcile") === "true"),
    ],
    [
      "without syncPolicy.automated in children.roots, a change to the Applications that these declare waits for lockstep sync",
      objects.filter(
        ({ id, entry, body }) =>
          id.kind === "Application" &&
          parents.has(entry) &&
          !syncsAutomatically({ spec: body["spec"] ?? {} }),
      ),
    ],
    [
      "--ref does not change the targetRevision of the roots",
      objects.filter(
        (each) =>
          !folder &&
          source.ref &&
          ![source.ref, undefined].includes(findRevision([each], source.location)),
      ),
    ],
  ];
  return groups.flatMap(([text, group]) =>
    group.length === 0
      ? []
      : `${text}: ${listText(
          group.map(({ id }) => describeToolObject(id)),
          NAMES_MAX,
        )}`,
  );
}
