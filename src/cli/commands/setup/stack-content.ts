import { findOrphans } from "../../../agent/operations/install/orphans.ts";
import type {
  ResourceNamesByKind,
  StackContent,
} from "../../../agent/operations/install/permissions.ts";
import { readLive, readOrUnreadable } from "../../../agent/runtime/reads.ts";
import { findNameConflict } from "../../../agent/state/child-name.ts";
import { findChildrenFromState } from "../../../core/children/recorded.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import {
  type AgentConfig,
  rootNameOf,
  type StackConfig,
} from "../../../core/config/agent-config.ts";
import { listHealthCheckRefs } from "../../../core/config/health-checks.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { ClusterError, SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import { textAt, valueAt } from "../../../core/model/object/json.ts";
import { kindKey, type ObjectId } from "../../../core/model/object/object-id.ts";
import type { ResourceNames } from "../../../core/model/object/resource-names.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import {
  readStoredState,
  type StoredState,
  stateConfigMapId,
} from "../../../core/state/objects/state-config-map.ts";
import { findLastGood, parseRollouts } from "../../../core/state/records/rollout-history.ts";
import { isGoodRollout } from "../../../core/state/status/rollout-record.ts";
import { checkOutForCluster } from "../../context/checkouts.ts";
import type { ChildRef } from "../../context/children/declared.ts";
import { listChildStates } from "../../context/children/recorded.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { StacksByRef } from "./commits.ts";

/**
 * Makes the agent's configuration usable on a workstation, which has neither the pod's service
 * account nor its work folder.
 */
export async function adaptToWorkstation(
  config: AgentConfig,
  context: CommandContext,
): Promise<AgentConfig> {
  const { connect } = config.cluster;
  if (connect === "embedded" || (connect === "in-cluster" && context.isInPod)) return config;
  return {
    ...config,
    cluster: { ...config.cluster, connect: "kubeconfig" },
    agent: { ...config.agent, workDir: await context.temporaryFolder() },
  };
}

/** A stack at one commit. */
export interface CommitContent extends StackContent {
  readonly desired: DesiredState;
  /** The `--ref` that named the commit. */
  readonly ref?: string;
}

/** Error codes for a ref that does not exist, or that lacks the stack or its folder. */
const ABSENT_CODES = ["no-such-branch", "lost-commit", "not-found"] as const;

/**
 * Renders the commits that a stack's roles must cover. Without `refs`, that is the branch tip. With
 * `refs`, it is also the running commit of the top-level stack, and each ref that has the stack.
 *
 * With `refs`, the branch tip may fail to render, because a ref may be a pull request that repairs
 * the tip or adds the stack's folder. The running commit must then render. For a new stack or a
 * child, one of `refs` is enough.
 * @throws {AgentError}
 */
export async function readStackContents(
  stack: StackConfig,
  refs: readonly string[],
  stacksByRef: StacksByRef,
): Promise<Parsed<readonly CommitContent[]>> {
  const contentsAtRefs: CommitContent[] = [];
  for (const ref of refs) {
    const content = await readContentIfPresent(stack, stacksByRef, ref);
    if (content?.ok === false) return content;
    if (content !== undefined) contentsAtRefs.push({ ...content.value, ref });
  }
  if (refs.length > 0) {
    const runningCommit = await readRunningCommit(rootNameOf(stack), stacksByRef);
    const currentContents = [
      await readContentIfPresent(stack, stacksByRef),
      runningCommit === ""
        ? undefined
        : await readContentIfPresent(stack, stacksByRef, runningCommit),
    ].flatMap((each) => (each?.ok === true ? [each.value] : []));
    const isNewOrChild = runningCommit === "" || stack.parent !== undefined;
    if (currentContents.length > 0 || (isNewOrChild && contentsAtRefs.length > 0)) {
      return { ok: true, value: [...currentContents, ...contentsAtRefs] };
    }
  }
  const tip = await readStackContent(stack, stacksByRef);
  return tip.ok ? { ok: true, value: [tip.value, ...contentsAtRefs] } : tip;
}

/**
 * Renders each stack and its descendants at the stack's rollback target. Without an active
 * rollback, that is the last good commit, or none if the newest rollout succeeded. A commit that no
 * longer renders is left out, because no rollback to it could work.
 * @throws {AgentError}
 */
export async function readRollbackContents(
  stacks: readonly StackConfig[],
  stacksByRef: StacksByRef,
): Promise<readonly CommitContent[]> {
  const states = await Promise.all(stacks.map(async ({ name }) => readState(name, stacksByRef)));
  const stacksToRender: { readonly stack: StackConfig; readonly ref: string | ChildRef }[] = [];
  for (const [index, stack] of stacks.entries()) {
    const commit = findRollbackCommit(states[index]);
    if (commit === undefined) continue;
    const child = findChildWithOwnSource(stack, stacks);
    const ref = child === undefined ? commit : { child, ref: commit };
    const declared = declaresChildren(stack) ? (await stacksByRef.at(ref)).tree.stacks : [];
    const descendants = declared.filter(({ parent }) => parent?.lineage.includes(stack.name));
    stacksToRender.push(...[stack, ...descendants].map((each) => ({ stack: each, ref })));
  }
  const reads = uniqueBy(stacksToRender, ({ stack, ref }) => JSON.stringify([stack.name, ref])).map(
    async ({ stack, ref }) => readContentIfPresent(stack, stacksByRef, ref),
  );
  return (await Promise.all(reads)).flatMap((each) => (each?.ok === true ? each.value : []));
}

/**
 * The name of the nearest child with its own repository or ref, from this stack upwards.
 * `undefined` if the stack shares the commit of its top-level stack.
 */
function findChildWithOwnSource(
  { name, parent }: StackConfig,
  stacks: readonly StackConfig[],
): string | undefined {
  return [...(parent?.lineage ?? []), name].findLast(
    (each) => stacks.find((stack) => stack.name === each)?.parent?.sharesCommit === false,
  );
}

function findRollbackCommit(state: StoredState | undefined): string | undefined {
  const records = parseRollouts(state?.rollouts);
  const lastGood = isGoodRollout(records[0]) ? undefined : findLastGood(records);
  return state?.rollback?.to ?? lastGood?.commit;
}

async function readContentIfPresent(
  ...args: Parameters<typeof readStackContent>
): Promise<Parsed<CommitContent> | undefined> {
  return readStackContent(...args).catch(tolerate(SourceError, ...ABSENT_CODES));
}

/**
 * Reports a child whose state ConfigMap or inputs Secret already belongs to another stack.
 * @throws {ClusterError}
 */
export async function findNameProblems(
  { stack, ref }: CommitContent,
  stacksByRef: StacksByRef,
): Promise<readonly Problem[]> {
  if (stack.parent === undefined) return [];
  const { cluster } = await stacksByRef.context.inspect(stacksByRef.config);
  const { byName } = (await stacksByRef.at(ref)).tree;
  const stateId = stateConfigMapId(stack.name, stacksByRef.config.agent.namespace);
  const state = await readOrUnreadable(cluster, { id: stateId, apiVersion: "v1" });
  // The `permissions` check reports an unreadable state ConfigMap, so it is not reported here too.
  if (state.kind === "unreadable") return [];
  const conflict = await findNameConflict(
    { config: stack, stateId, cluster, findStack: (name) => byName.get(name) },
    state.kind === "present" ? state.object : undefined,
  );
  return conflict === undefined ? [] : [conflict];
}

/** Rejects a ref that no stack has, which is probably misspelled. @throws {SourceError} */
export function requireRefs(refs: readonly string[], contents: readonly CommitContent[]): void {
  const unknownRef = refs.find((ref) => !contents.some((each) => each.ref === ref));
  if (unknownRef === undefined) return;
  throw new SourceError(
    "no-such-branch",
    `no stack has manifests at the branch, tag or full commit SHA "${unknownRef}"`,
  );
}

/** The revision in the stack's state ConfigMap; empty before its first sync. */
export async function readRunningCommit(name: string, stacksByRef: StacksByRef): Promise<string> {
  return (await readState(name, stacksByRef))?.revision ?? "";
}

async function readState(
  name: string,
  { config, context }: StacksByRef,
): Promise<StoredState | undefined> {
  const { cluster } = await context.inspect(config);
  const id = stateConfigMapId(name, config.agent.namespace);
  const state = await readLive(cluster, { id, apiVersion: "v1" });
  return state && readStoredState(state);
}

/** Renders a stack as the agent would, and finds its orphans. @throws {AgentError} */
export async function readStackContent(
  requestedStack: StackConfig,
  stacksByRef: StacksByRef,
  ref?: string | ChildRef,
): Promise<Parsed<CommitContent>> {
  const { config, context } = stacksByRef;
  const { cluster } = await context.inspect(config);
  const declared = await stacksByRef.find(requestedStack, ref);
  if (!declared.ok) return declared;
  const { stack, preview } = declared.value;
  const checkout = await checkOutForCluster(stack, config, context, preview);
  if (!checkout.ok) return checkout;
  const { desired, declarations: _, ...chartReads } = checkout.value;
  const options = { agent: config.agent, cluster, sha256: context.sha256 };
  const orphanSearch = await findOrphans(stack, desired, options);
  return { ok: true, value: { stack, desired, ...chartReads, ...orphanSearch } };
}

/**
 * The child stacks that have a state ConfigMap but are not among `stacks`, because Git no longer
 * declares them. The agent still needs permissions to prune their objects.
 * @throws {ClusterError}
 */
export async function readRemovedChildren(
  stacks: readonly StackConfig[],
  stacksByRef: StacksByRef,
): Promise<readonly StackContent[]> {
  const { config, context } = stacksByRef;
  if (!stacks.some(declaresChildren)) return [];
  const states = await listChildStates(config, context).catch((error: unknown) => {
    if (!(error instanceof ClusterError) || error.code !== "forbidden") throw error;
    context.log.warn(`removed child stacks are not covered: ${error.message}`);
    return new Map<never, never>();
  });
  const removed = findChildrenFromState(stacks, states, config.agent.namespace);
  return readAsEmptyStacks(removed, stacksByRef);
}

/**
 * Treats the stacks as having no manifests, so that the roles cover only their state and the objects
 * that they already applied.
 * @throws {ClusterError}
 */
export async function readAsEmptyStacks(
  stacks: readonly StackConfig[],
  { config, context }: StacksByRef,
): Promise<readonly StackContent[]> {
  const { cluster } = await context.inspect(config);
  const options = { agent: config.agent, cluster, sha256: context.sha256 };
  const desired = { manifests: [], graph: { edges: [] } };
  return Promise.all(
    stacks.map(async (stack) => ({
      stack,
      desired,
      ...(await findOrphans(stack, desired, options)),
    })),
  );
}

/**
 * The API resources that the cluster serves or the stacks' CRDs define. For any other kind that the
 * stacks use, this guesses the resource name and logs a warning.
 * @throws {ClusterError}
 */
export async function findApiResources(
  contents: readonly StackContent[],
  { config, context }: StacksByRef,
): Promise<ResourceNamesByKind> {
  const inspector = await context.inspect(config);
  const manifests = contents.flatMap(({ desired }) => desired.manifests);
  const knownResources = [
    ...manifests.flatMap(resourcesDefinedBy),
    ...(await inspector.listResources()),
  ];
  const resources = new Map(knownResources.map((each) => [kindKey(each), each]));
  const targets = contents.flatMap(({ desired, stack }) => [
    ...desired.graph.edges.map(({ target }) => target),
    ...listHealthCheckRefs(stack).map(({ id }) => id),
  ]);
  const orphans = contents.flatMap((each) => each.orphans);
  for (const id of [...manifests.map((each) => each.id), ...targets, ...orphans]) {
    if (resources.has(kindKey(id))) continue;
    const guess = guessResource(id);
    context.log.warn(
      `the cluster does not serve ${kindKey(id)}; assuming the resource name ${guess.plural}`,
    );
    resources.set(kindKey(id), guess);
  }
  return resources;
}

function resourcesDefinedBy({ id, body }: Manifest): readonly ResourceNames[] {
  if (kindKey(id) !== "CustomResourceDefinition.apiextensions.k8s.io") return [];
  const group = textAt(body, "spec", "group") ?? "";
  const kind = textAt(body, "spec", "names", "kind") ?? "";
  const plural = textAt(body, "spec", "names", "plural") ?? "";
  const isNamespaced = valueAt(body, "spec", "scope") !== "Cluster";
  return [{ group, kind, plural, shortNames: [], isNamespaced }];
}

/** Guesses a kind's resource name by English plural rules: `ingresses`, `policies`. */
function guessResource({ group, kind, namespace }: ObjectId): ResourceNames {
  const stem = kind
    .toLowerCase()
    .replace(/(?:s|x|ch|sh)$/, "$&e")
    .replace(/(?<=[^aeiou])y$/, "ie");
  return { group, kind, plural: `${stem}s`, shortNames: [], isNamespaced: namespace !== "" };
}
