import {
  readCurrentState,
  readStatusJson,
  type StackToRelease,
} from "../../../agent/operations/release/state.ts";
import {
  requireStackInCluster,
  type StackIdentity,
} from "../../../agent/operations/stack-identity.ts";
import { readOrUnreadable } from "../../../agent/runtime/reads.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import {
  isOwnEntry,
  readManagerEntries,
} from "../../../core/drift/ownership/fields/manager-entry.ts";
import { formatLocation, type Manifest } from "../../../core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import { suggestionText, suggestKey } from "../../../core/model/base/spelling.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  kindKey,
  type ObjectId,
  type ObjectRef,
  objectKey,
  parseObjectId,
} from "../../../core/model/object/object-id.ts";
import type { Observation } from "../../../core/model/object/observation.ts";
import type { ReleasedObject } from "../../../core/report/documents/release-document.ts";
import { stateConfigMapId } from "../../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import { invalid } from "../../arguments/problems.ts";
import { checkOutAllOffline, modeInStack } from "../../context/checkouts.ts";
import type { CommandContext, OpenedStack } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import { findDescendantStacks, findStillManagedError } from "./children.ts";

/**
 * A target that has passed the checks for a release. If the checks read Git, `revision` is the
 * commit they read. The kind `nothing` is an object that is absent, unmanaged or unreadable.
 */
export type ReleaseTarget =
  | {
      readonly kind: "stack";
      readonly stack: StackToRelease;
      /** The stack's descendants, each listed before its parent. */
      readonly children: readonly StackToRelease[];
      readonly revision: undefined;
    }
  | {
      readonly kind: "object";
      readonly stack: StackToRelease;
      readonly ref: ObjectRef;
      readonly revision: string | undefined;
    }
  | ({ readonly kind: "nothing" } & ReleasedObject);

interface LookupContext {
  readonly loaded: LoadedConfig;
  /** Any configured stack. Only its cluster connection and settings are used. */
  readonly opened: OpenedStack;
  readonly context: CommandContext;
}

/**
 * Resolves the argument of `release`, and rejects a target that the agent would manage again.
 * @throws {ClusterError}
 */
export async function findReleaseTarget(
  target: string,
  lookup: LookupContext,
): Promise<Parsed<ReleaseTarget>> {
  if (STACK_NAME.test(target)) return findStack(target, lookup);
  const id = parseObjectId(target);
  if (id === undefined) {
    const expected = "an object ID such as Deployment.apps/shop/web, or the name of a stack";
    return invalid("arguments", `invalid object ID "${target}"`, expected);
  }
  const found = await findObject(id, lookup);
  // Check that this is the right cluster: on a wrong one, every object looks absent or unmanaged.
  // (The outcome `refused` means that the read failed.)
  if (found.ok && found.value.kind === "nothing" && found.value.outcome !== "refused") {
    await requireStackInCluster(
      lookup.loaded.config.stacks.map(({ name }) => identityOf(name, lookup)),
    );
  }
  return found;
}

/**
 * The state ConfigMaps and ApplySet ids by which a stack is recognized in a cluster, under any of its
 * names.
 */
function identityOf(name: string, lookup: LookupContext): StackIdentity {
  const { applySetId, earlierNames, earlierApplySetIds, stateId, ports } = stackToRelease(
    name,
    lookup,
  );
  const stateIds = [name, ...earlierNames].map((each) => stateConfigMapId(each, stateId.namespace));
  return { name, stateIds, applySetIds: [applySetId, ...earlierApplySetIds], ports };
}

/** A valid stack name. An object id never matches, because it contains a slash. */
const STACK_NAME = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/;

async function findStack(name: string, lookup: LookupContext): Promise<Parsed<ReleaseTarget>> {
  const config = lookup.loaded.config.stacks.find((each) => each.name === name);
  const stillManagedError = config && findStillManagedError(config);
  if (stillManagedError !== undefined) return stillManagedError;
  if (config !== undefined) await requireStackInCluster([identityOf(name, lookup)]);
  const stack = stackToRelease(name, lookup);
  const names = lookup.loaded.config.stacks.map((each) => each.name);
  const unknownStackError =
    config === undefined ? await findUnknownStackError(stack, names) : undefined;
  if (unknownStackError !== undefined) return unknownStackError;
  const children = (await findDescendantStacks(stack, lookup.loaded, lookup.context)).map(
    (each) => ({
      ...stackToRelease(each.name, lookup),
      ...each,
    }),
  );
  return { ok: true, value: { kind: "stack", stack, children, revision: undefined } };
}

/**
 * A cluster client that acts as the stack's configured service account, or else as the agent. The
 * stack's `allow` limits are not applied, since its objects may predate them.
 */
function clusterClientOf(
  name: string | undefined,
  { loaded, opened }: LookupContext,
): StackToRelease["ports"]["cluster"] {
  const { config, userPortsFor } = opened.stack.setup;
  const stack = loaded.config.stacks.find((each) => each.name === name) ?? {
    ...config,
    serviceAccount: undefined,
  };
  return userPortsFor({ ...stack, allow: undefined }).cluster;
}

/**
 * Reads an object as the agent, or else as each stack's service account. The object's stack is not
 * known yet, and may be the only one with access.
 */
async function readAsAnyStack(ref: ObjectRef, lookup: LookupContext): Promise<Observation> {
  const agentObservation = await readOrUnreadable(clusterClientOf(undefined, lookup), ref);
  if (agentObservation.kind !== "unreadable") return agentObservation;
  for (const { name, serviceAccount } of lookup.loaded.config.stacks) {
    if (serviceAccount === undefined) continue;
    const observed = await readOrUnreadable(clusterClientOf(name, lookup), ref);
    if (observed.kind !== "unreadable") return observed;
  }
  return agentObservation;
}

export function stackToRelease(name: string, lookup: LookupContext): StackToRelease {
  const { loaded, opened } = lookup;
  const { agent, stacks } = loaded.config;
  const { setup } = opened.stack;
  const { ports, applySetIdOf } = setup;
  const config = stacks.find((each) => each.name === name);
  const previousNames = config?.renamedFrom ?? [];
  return {
    name,
    applySetId: applySetIdOf(name),
    earlierApplySetIds: new Set(previousNames.map(applySetIdOf)),
    stateId: stateConfigMapId(name, agent.namespace),
    ...(config?.parent && { parent: config.parent }),
    earlierNames: previousNames,
    manager: agent.name,
    renamedFrom: agent.renamedFrom,
    ports: {
      cluster: clusterClientOf(name, lookup),
      agentCluster: setup.userPortsFor(setup.config).agentCluster,
      lease: opened.lease,
      clock: ports.clock,
    },
  };
}

async function findObject(id: ObjectId, lookup: LookupContext): Promise<Parsed<ReleaseTarget>> {
  const { cluster } = lookup.opened.stack.setup.ports;
  const servedKind = await cluster.findKind(id);
  if (servedKind === undefined) {
    const what = `the cluster does not serve the kind ${kindKey(id)}`;
    return invalid("arguments", what, "a kind with its API group, such as Deployment.apps");
  }
  if (servedKind.isNamespaced !== (id.namespace !== "")) {
    const expected = servedKind.isNamespaced
      ? `${kindKey(id)}/<namespace>/${id.name}`
      : `${kindKey(id)}/${id.name}`;
    return invalid("arguments", `${objectKey(id)} does not match the scope of its kind`, expected);
  }
  const ref = { id, apiVersion: apiVersionOf(servedKind) };
  const observed = await readAsAnyStack(ref, lookup);
  if (observed.kind === "unreadable") return nothingToRelease(id, "refused", observed.reason);
  return observed.kind === "present"
    ? resolveLiveObject(ref, observed.object, lookup)
    : resolveAbsentObject(id, lookup);
}

function nothingToRelease(
  id: ObjectId,
  outcome: ReleasedObject["outcome"],
  message: string,
): Parsed<ReleaseTarget> {
  return { ok: true, value: { kind: "nothing", id: objectKey(id), outcome, message } };
}

/**
 * Resolves an object that is not in the cluster. It is an error if the object is still managed in
 * Git, or if neither Git nor a stored status has it, which suggests a mistyped id.
 */
async function resolveAbsentObject(
  id: ObjectId,
  lookup: LookupContext,
): Promise<Parsed<ReleaseTarget>> {
  const { config } = lookup.loaded;
  const gone = nothingToRelease(id, "gone", "not found in the cluster");
  const checkouts = await checkOutAllOffline(config.stacks, config, lookup.context, lookup.loaded);
  const knownIds: ObjectId[] = [];
  for (const [index, each] of checkouts.entries()) {
    const stack = config.stacks[index];
    // Accept the id if Git cannot be read, because the object may be there.
    if (stack === undefined || !each.ok) return gone;
    const { manifests } = each.value.desired;
    const manifest = manifests.find((candidate) => isSameObject(candidate.id, id));
    if (manifest !== undefined) {
      return modeInStack(manifest, stack) === "off" ? gone : stillInGitError(manifest, id);
    }
    knownIds.push(...manifests.map((candidate) => candidate.id));
  }
  const storedKeys = await Promise.all(
    config.stacks.map(async ({ name }) => listStoredKeys(stackToRelease(name, lookup))),
  );
  if (storedKeys.flat().includes(objectKey(id))) return gone;
  const storedIds = storedKeys.flat().flatMap((text) => parseObjectId(text) ?? []);
  return unknownObjectError(id, [...knownIds, ...storedIds]);
}

async function resolveLiveObject(
  ref: ObjectRef,
  live: JsonObject,
  lookup: LookupContext,
): Promise<Parsed<ReleaseTarget>> {
  const owner = findLiveOwner(live, lookup);
  if (owner.kind === "none") return nothingToRelease(ref.id, "not-ours", "not managed by Lockstep");
  if (owner.kind === "other-agent") {
    const what = `it belongs to ${owner.name}, which another agent syncs`;
    return invalid(objectKey(ref.id), what, "the configuration of that agent (--config)");
  }
  const stack = stackToRelease(owner.name, lookup);
  const config = lookup.loaded.config.stacks.find((each) => each.name === owner.name);
  const target = { kind: "object", stack, ref, revision: undefined } as const;
  if (config === undefined || config.mode === "off") return { ok: true, value: target };
  return checkAgainstGit(target, config, lookup);
}

/** Who manages a live object: no agent, a stack of this agent, or a stack of another agent. */
type LiveOwner =
  { readonly kind: "none" } | { readonly kind: "stack" | "other-agent"; readonly name: string };

/**
 * Finds the owner from the object's labels. An object without them is assigned to the first selected
 * stack if it has Lockstep's managedFields entry.
 */
function findLiveOwner(live: JsonObject, { loaded, opened }: LookupContext): LiveOwner {
  const { agent, stacks } = loaded.config;
  const { applySetIdOf } = opened.stack.setup;
  const applySetId = labelOf(live, CONTROL_KEYS.partOf);
  const stackLabel = labelOf(live, CONTROL_KEYS.stack);
  if (applySetId === undefined) {
    const names = [agent.name, ...agent.renamedFrom];
    const isOurs = readManagerEntries(live).entries.some((entry) =>
      names.some((name) => isOwnEntry(entry, name)),
    );
    if (!isOurs && stackLabel === undefined) return { kind: "none" };
    return { kind: "stack", name: stackLabel ?? loaded.stacks[0]?.name ?? "" };
  }
  const configured = stacks.find(({ name, renamedFrom }) =>
    [name, ...renamedFrom].some((each) => applySetIdOf(each) === applySetId),
  );
  if (configured !== undefined) return { kind: "stack", name: configured.name };
  const hasMatchingLabels = stackLabel !== undefined && applySetIdOf(stackLabel) === applySetId;
  return hasMatchingLabels
    ? { kind: "stack", name: stackLabel }
    : { kind: "other-agent", name: stackLabel ?? applySetId };
}

/** Rejects an object that is still managed in Git, because the next pass would manage it again. */
async function checkAgainstGit(
  target: Extract<ReleaseTarget, { readonly kind: "object" }>,
  config: StackConfig,
  { loaded, context }: LookupContext,
): Promise<Parsed<ReleaseTarget>> {
  const [checkout] = await checkOutAllOffline([config], loaded.config, context, loaded);
  if (checkout?.ok !== true) return { ok: false, problems: checkout?.problems ?? [] };
  const { manifests, revision } = checkout.value.desired;
  const { id } = target.ref;
  const manifest = manifests.find((each) => isSameObject(each.id, id));
  if (manifest === undefined || modeInStack(manifest, config) === "off") {
    return { ok: true, value: { ...target, revision } };
  }
  return stillInGitError(manifest, id);
}

function stillInGitError({ location }: Manifest, id: ObjectId): Parsed<never> {
  const where = formatLocation(location);
  const what = `${objectKey(id)} is still in Git, so the agent would manage it again`;
  const expected = `the annotation ${CONTROL_KEYS.mode}: "off" in its manifest; once released, it can be removed from Git without being pruned`;
  return invalid(where, what, expected);
}

/**
 * Compares an id from Git with a live one. The namespace is ignored for a cluster-scoped object,
 * because a checkout without a cluster treats unknown kinds as namespaced.
 */
function isSameObject(inGit: ObjectId, live: ObjectId): boolean {
  const isSameNamespace = live.namespace === "" || inGit.namespace === live.namespace;
  return kindKey(inGit) === kindKey(live) && inGit.name === live.name && isSameNamespace;
}

/**
 * Returns an error if a stack that is not configured has neither state nor members in the cluster.
 * Returns `undefined` if it has either, or if the search is incomplete.
 *
 * @throws {ClusterError} if its state ConfigMap cannot be read, or belongs to another tool.
 */
async function findUnknownStackError(
  stack: StackToRelease,
  configuredNames: readonly string[],
): Promise<Parsed<never> | undefined> {
  if ((await readCurrentState(stack)) !== undefined) return undefined;
  const { kinds, unavailableKinds } = await stack.ports.cluster.findKindsOf(
    `${CONTROL_KEYS.partOf}=${stack.applySetId}`,
  );
  if (kinds.length > 0 || unavailableKinds.length > 0) return undefined;
  const what = `unknown stack ${stack.name}${suggestionText(suggestKey(stack.name, configuredNames))}`;
  const expected =
    "a configured stack, or one that still has objects in the cluster (a released stack has none)";
  return invalid("arguments", what, expected);
}

/**
 * The error for an id that is not in the cluster, Git or any stored status. It suggests a similar
 * id.
 */
function unknownObjectError(id: ObjectId, knownIds: readonly ObjectId[]): Parsed<never> {
  const key = objectKey(id);
  const sameKindAndNamespace = knownIds.filter(
    ({ group, kind, namespace }) =>
      group === id.group && kind === id.kind && namespace === id.namespace,
  );
  const name = suggestKey(
    id.name,
    sameKindAndNamespace.map((each) => each.name),
  );
  const suggestion =
    name === undefined ? suggestKey(key, knownIds.map(objectKey)) : objectKey({ ...id, name });
  const what = `object ${key} not found in the cluster or in Git${suggestionText(suggestion)}`;
  const expected = "the ID of a managed object, as shown by `lockstep status`";
  return invalid("arguments", what, expected);
}

/** The object keys in a stack's stored status. @throws {ClusterError} like `readCurrentState`. */
async function listStoredKeys(stack: StackToRelease): Promise<readonly string[]> {
  const status = readStatus(await readStatusJson(stack));
  return [...(status?.objects ?? []), ...(status?.orphans ?? [])].map(({ id }) => id);
}
