import { ownAndInheritedTools } from "../../../core/compat/tools/tools.ts";
import { AccessPolicy, mayReadStack } from "../../../core/config/access/policy.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { listHealthCheckRefs } from "../../../core/config/health-checks.ts";
import { compileHealth } from "../../../core/config/health-rules.ts";
import { inputSourcesOf } from "../../../core/config/input-sources.ts";
import { isOwnRole, isUserRole } from "../../../core/config/install/own-roles.ts";
import {
  loginPermissions,
  USER_ROLE_PERMISSIONS,
  withPodDetails,
} from "../../../core/config/install/page.ts";
import { type Permission, RBAC_GROUP } from "../../../core/config/install/rbac.ts";
import { autoscalerKindsOf } from "../../../core/drift/unmanaged/autoscalers.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import type { Mode } from "../../../core/model/base/mode.ts";
import { type JsonObject, objectAt, textAt } from "../../../core/model/object/json.ts";
import { isBuiltInKind, POD_CONTROLLERS } from "../../../core/model/object/kind-family.ts";
import {
  apiVersionOf,
  groupOf,
  kindKey,
  type ObjectId,
  objectKey,
  parseKind,
} from "../../../core/model/object/object-id.ts";
import type { ResourceNames } from "../../../core/model/object/resource-names.ts";
import { chooseMode, modeInManifest, modeRulesOf } from "../../../core/plan/model/mode.ts";
import { isProtectedKind } from "../../../core/plan/policy/keep.ts";
import { USED_BY_PODS } from "../../../core/plan/prune/pod-use.ts";
import { indexSecretProviders } from "../../../core/plan/prune/secret-successors.ts";
import { mayRunPods } from "../../../core/release/judgement/kinds.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import {
  findLockstepDependentKinds,
  indexAssociations,
} from "../../../core/rollout/graph/associations/association-index.ts";
import { findVersionCheckedKeys } from "../../../core/rollout/graph/unversioned.ts";
import { findWorkloadNamespaces, namespacesOf } from "../../../core/rollout/owned/scope.ts";
import { OWNED_KINDS } from "../../../core/rollout/pods/owner-index.ts";
import { findRelatedReads } from "../../../core/rollout/pods/related-reads.ts";
import { podSelectionOf } from "../../../core/rollout/pods/selector.ts";
import {
  indexPodTemplatePaths,
  podTemplatePathOf,
  restartAnnotationOf,
} from "../../../core/rollout/restart/rules.ts";
import { findConfigSources, findOperatorSources } from "../../../core/rollout/restart/sources.ts";
import { kindKeyOf } from "../../runtime/selections.ts";
import { type AccessRules, APPLY, type Kind, READ, WATCH } from "./access-rule.ts";
import { type ChartReads, chartAccess, formerReleaseAccess } from "./charts.ts";
import { createdObjectAccess } from "./created-objects.ts";
import type { StackOrphans } from "./orphans.ts";
import { agentSecretAccess, tenantSecretAccess } from "./secret-refs.ts";
import {
  argoAccess,
  childAccess,
  otherAgentAccess,
  revisionAccess,
  stateAccess,
} from "./state-access.ts";

/** The inputs from which a stack's permissions are computed. */
export interface StackContent extends StackOrphans, ChartReads {
  readonly stack: StackConfig;
  readonly desired: Pick<DesiredState, "manifests" | "deleteHooks"> & {
    readonly graph: Pick<DesiredState["graph"], "edges">;
  };
}

/** Resource names, keyed by `Kind.group`. */
export type ResourceNamesByKind = ReadonlyMap<string, ResourceNames>;

export interface StackPermissions {
  readonly agent: readonly Permission[];
  /** What `stacks[].serviceAccount` needs. Empty without one. */
  readonly tenant: readonly Permission[];
}

const POD = parseKind("Pod");
const CRD = parseKind("CustomResourceDefinition.apiextensions.k8s.io");

/**
 * Computes the permissions needed to sync one stack. Kinds missing from `resources` are skipped.
 * @param otherStacks The stacks of the same configuration. They may include this one.
 */
export function permissionsOf(
  given: StackContent,
  agent: AgentConfig["agent"],
  resources: ResourceNamesByKind,
  otherStacks: readonly StackContent[] = [],
): StackPermissions {
  const policy = new AccessPolicy(
    { agent, stacks: otherStacks.map(({ stack }) => stack) },
    given.stack,
  );
  const content = { ...given, orphans: given.orphans.filter((id) => !policy.isClosed(id)) };
  const own = permissionsOfManifests(content, agent, resources, otherStacks);
  const { desired, recordedHooks = [] } = content;
  const hooks = [...(desired.deleteHooks ?? []), ...recordedHooks];
  if (hooks.length === 0 || policy.checkManifests(hooks).length > 0) return own;
  const manifests = [...desired.manifests, ...hooks];
  const removal = { ...content, desired: { ...desired, manifests } };
  const all = permissionsOfManifests(removal, agent, resources, otherStacks);
  // Only a removal needs these rights, and it waits for them.
  return {
    agent: [...own.agent, ...all.agent.map((each) => ({ ...each, isOptional: true }))],
    tenant: [...own.tenant, ...all.tenant.map((each) => ({ ...each, isOptional: true }))],
  };
}

function permissionsOfManifests(
  content: StackContent,
  agent: AgentConfig["agent"],
  resources: ResourceNamesByKind,
  otherStacks: readonly StackContent[],
): StackPermissions {
  const { stack, desired } = content;
  const configSourceRules = desired.manifests.flatMap((each) => configSourceAccess(each, stack));
  // The rules for the agent's own account, even if the stack has a service account.
  const agentRules = [
    ...stateAccess(content, agent.namespace, configSourceRules.length > 0),
    ...revisionAccess(content, agent.namespace),
    ...childAccess(stack, agent.namespace),
    ...otherAgentAccess(stack),
    // Without its CRDs, Argo CD is not installed, and the agent goes on without these rights.
    ...argoAccess(stack).map((each) => ({
      ...each,
      isOptional: !resources.has("AppProject.argoproj.io"),
    })),
    ...crdAccess(content, resources),
    ...agentSecretAccess(stack),
  ];
  const objectRules = [
    ...desired.manifests.flatMap((each) => [
      ...objectAccess(each, stack, agent),
      ...workloadAccess(each, stack),
      ...stuckPodAccess(each, stack),
      ...endpointAccess(each),
      ...roleGrantAccess(each, agent),
    ]),
    ...configSourceRules,
    ...relatedObjectAccess(content),
    ...ownedWorkloadAccess(content, resources),
    ...orphanAccess(content),
    ...createdObjectAccess(stack, desired.manifests),
    ...secretHandoverAccess(content, otherStacks),
    ...dependencyAccess(content),
    ...unreadyResourceAccess(content),
    ...pruneCheckAccess(content),
    ...claimCheckAccess(content),
    ...downgradeAccess(content),
    ...tenantDependentAccess(content, otherStacks),
    ...policyParameterAccess(content),
    ...chartAccess(stack, content),
    ...formerReleaseAccess(stack, content),
    ...tenantSecretAccess(stack, otherStacks),
  ];
  const forObjects = [
    ...withPodDetails(toPermissions(objectRules, resources), agent),
    ...(desired.manifests.some(({ id }) => isUserRole(id, agent)) ? USER_ROLE_PERMISSIONS : []),
  ];
  const forAgent = [...toPermissions(agentRules, resources), ...loginPermissions(agent)];
  if (stack.serviceAccount === undefined) {
    return { agent: [...forAgent, ...forObjects], tenant: [] };
  }
  const account = {
    ...parseKind("ServiceAccount"),
    ...stack.serviceAccount,
    verbs: ["impersonate"],
  };
  return { agent: [...forAgent, ...toPermissions([account], resources)], tenant: forObjects };
}

/**
 * Expands rules into one permission per verb. A group or resource with `*` is dropped, because
 * names from Git must not become wildcards.
 */
function toPermissions(
  accessRules: AccessRules,
  resources: ResourceNamesByKind,
): readonly Permission[] {
  return accessRules.flatMap(
    ({ verbs, group, kind, namespace = "", name = "", isOptional = false }) => {
      const resource = resources.get(kindKey({ group, kind }));
      if (resource === undefined || `${group}${resource.plural}`.includes("*")) return [];
      return verbs.map((verb) => ({
        // A RoleBinding to a ClusterRole is authorized in the binding's namespace.
        namespace: resource.isNamespaced || verb === "bind" ? namespace : "",
        group,
        resource: resource.plural,
        name,
        verb,
        isOptional,
      }));
    },
  );
}

/**
 * Access to CRDs and APIServices. A CRD shows whether its kind reports `observedGeneration`, and
 * listing both kinds distinguishes a removed API from an unavailable one.
 */
function crdAccess(
  { desired, orphans, recordedKinds = [] }: StackContent,
  resources: ResourceNamesByKind,
): AccessRules {
  const members = [...desired.manifests.map(({ id }) => id), ...orphans];
  const targets = desired.graph.edges.map(({ target }) => target);
  const customResources = [...members, ...targets].filter(isCustomKind);
  // Listing is required if the stack has an object of a custom kind. Otherwise the removal of that
  // kind would block every prune.
  const isOptional = ![...members, ...recordedKinds.map(parseKind)].some(isCustomKind);
  if (isOptional && customResources.length === 0) return [];
  return [
    { ...CRD, verbs: ["list"], isOptional },
    { ...parseKind("APIService.apiregistration.k8s.io"), verbs: ["list"], isOptional },
    ...customResources.flatMap((id) => {
      const plural = resources.get(kindKey(id))?.plural;
      const name = `${plural}.${id.group}`;
      return plural === undefined ? [] : { ...CRD, name, verbs: ["get"], isOptional: true };
    }),
  ];
}

function isCustomKind(kind: Kind): boolean {
  return !isBuiltInKind(stubObjectOf({ ...kind, namespace: "", name: "" }));
}

/**
 * Access to an object in Git. Mode `observe` needs `create` and `patch` too, because RBAC treats a
 * dry run as a write.
 */
function objectAccess(
  manifest: Manifest,
  stack: StackConfig,
  agent: AgentConfig["agent"],
): AccessRules {
  const { id } = manifest;
  const mode = modeInStack(id, modeInManifest(manifest.body), stack);
  // Implicit: a Namespace from `createNamespace` without `namespaceMetadata`. It is never deleted.
  const deletes = manifest.isImplicit === true ? [] : deleteVerbs(id, { ...stack, mode });
  const writes = [...(mode === "off" ? [] : APPLY), ...deletes];
  const isLimitedByName = ["Namespace", kindKey(CRD)].includes(kindKey(id)) || isOwnRole(id, agent);
  const rules = [
    ...readAccess(id),
    { ...id, name: isLimitedByName ? id.name : "", verbs: writes },
    { ...parseKind("Event"), namespace: id.namespace || "default", verbs: APPLY, isOptional: true },
  ];
  // A tenant's namespace usually exists, and then it is only read.
  if (manifest.isImplicit !== true || stack.serviceAccount === undefined) return rules;
  return [{ ...id, verbs: ["get"] }, ...rules.map((each) => ({ ...each, isOptional: true }))];
}

/** An object's effective mode. */
function modeInStack(id: ObjectId, annotatedMode: Mode | undefined, stack: StackConfig): Mode {
  return chooseMode(id, annotatedMode, modeRulesOf(stack)).mode;
}

/**
 * The delete verb, if the kind may be deleted. Hooks and recreation delete objects even when
 * pruning is off.
 */
function deleteVerbs(kind: Kind, { mode, prune }: StackConfig): readonly string[] {
  const isProtected = isProtectedKind(kind) && !prune.kinds.includes(kindKey(kind));
  return isProtected || mode === "off" || mode === "observe" ? [] : ["delete"];
}

function workloadAccess({ id, body }: Manifest, { ownership }: StackConfig): AccessRules {
  const autoscalerKinds = autoscalerKindsOf(id, body, ownership.autoscalers);
  return [...podAccess(id, body), ...watchAccess(id, autoscalerKinds)];
}

/** Without this access, a release may be blamed for the outage of a Service that is not in Git. */
function endpointAccess({ id }: Manifest): AccessRules {
  if (id.namespace === "" || !mayRunPods(objectKey(id))) return [];
  const rule = { namespace: id.namespace, verbs: ["list"], isOptional: true };
  return ["Service", "EndpointSlice.discovery.k8s.io"].map((kind) => ({
    ...parseKind(kind),
    ...rule,
  }));
}

/** For `onFailure.deletePods`. Without this access, the status says that the delete was refused. */
function stuckPodAccess({ id, body }: Manifest, stack: StackConfig): AccessRules {
  if (stack.onFailure?.deletePods !== true || kindKey(id) !== "StatefulSet.apps") return [];
  if (modeInStack(id, modeInManifest(body), stack) !== "enforce") return [];
  return [{ ...POD, namespace: id.namespace, verbs: ["delete"], isOptional: true }];
}

function podAccess(id: ObjectId, body = stubObjectOf(id)): AccessRules {
  const pods = podSelectionOf(body);
  if (pods === undefined) return [];
  return watchAccess(id, pods.hasReplicaSets ? [POD, parseKind("ReplicaSet.apps")] : [POD]);
}

/**
 * Access to the objects that are needed to assess a rollout. A PVC's StorageClass shows whether it
 * binds late, and a custom resource's pods may show its running version.
 */
function relatedObjectAccess({ stack, desired }: StackContent): AccessRules {
  const { versionPaths } = compileHealth(stack.health);
  const versionGatedKeys = findVersionCheckedKeys(desired.graph.edges);
  return desired.manifests.flatMap(({ id, body }): AccessRules => {
    if (kindKey(id) === "PersistentVolumeClaim") {
      return [{ ...parseKind("StorageClass.storage.k8s.io"), verbs: WATCH }];
    }
    const hasPods = podSelectionOf(body, versionPaths) !== undefined;
    const { sources = [] } =
      findRelatedReads(body, versionPaths, versionGatedKeys.has(objectKey(id))) ?? {};
    const related = sources.map(({ apiVersion, kind, namespace }) => ({
      group: groupOf(apiVersion),
      kind,
      namespace,
      verbs: WATCH,
      // Required for a custom resource, whose gate stays closed while its running version is
      // unknown.
      isOptional: !isCustomKind(id),
    }));
    return hasPods ? [...watchAccess(id, [POD]), ...related] : related;
  });
}

/**
 * Access to the workloads that custom resources own, which determine their health. Intermediate
 * owners are usually in the resource's API group.
 */
function ownedWorkloadAccess(
  { stack, desired }: StackContent,
  resources: ResourceNamesByKind,
): AccessRules {
  const { health } = compileHealth(stack.health);
  const ids = desired.manifests.map(({ id }) => id);
  const targets = desired.graph.edges
    .filter((each) => !each.informational)
    .map(({ target }) => target);
  const namespaces = namespacesOf(ids);
  const workloads = OWNED_KINDS.map(kindKeyOf).map(parseKind);
  const byGroup = Map.groupBy([...resources.keys()].map(parseKind), ({ group }) => group);
  return uniqueBy([...ids, ...targets], (id) => `${kindKey(id)} ${id.namespace}`).flatMap((id) =>
    findWorkloadNamespaces(stubObjectOf(id), namespaces, health).flatMap((namespace) => {
      const intermediateOwners =
        byGroup.get(id.group)?.filter(({ kind }) => kind !== id.kind) ?? [];
      const kinds = [...workloads, ...intermediateOwners];
      return [
        ...kinds.map((kind) => ({ ...kind, namespace, verbs: WATCH })),
        { ...parseKind("Event"), namespace: id.namespace || "default", verbs: ["list"] },
      ].map((rule) => ({ ...rule, isOptional: true }));
    }),
  );
}

function watchAccess({ namespace }: ObjectId, kinds: readonly Kind[]): AccessRules {
  return namespace === ""
    ? []
    : kinds.map(({ group, kind }) => ({ group, kind, namespace, verbs: WATCH }));
}

function stubObjectOf({ group, kind, namespace, name }: ObjectId): JsonObject {
  return {
    apiVersion: apiVersionOf({ group, version: "v1" }),
    kind,
    metadata: { namespace, name },
  };
}

/** Access to the Secrets and ConfigMaps whose changes restart the object's pods. */
function configSourceAccess(
  manifest: Manifest,
  { secrets, associations }: StackConfig,
): AccessRules {
  const { id, body } = manifest;
  if (secrets.watch === "off" || restartAnnotationOf(body) === "off") return [];
  const template = podTemplatePathOf(id, { templates: indexPodTemplatePaths(secrets) });
  const podSources = template === undefined ? [] : findConfigSources(body, template, secrets);
  const operatorSources = findOperatorSources(manifest, indexAssociations(associations));
  const sources = [...podSources, ...operatorSources];
  return sources.map(({ kind }) => ({ group: "", kind, namespace: id.namespace, verbs: READ }));
}

/**
 * The `escalate` or `bind` verb for a role or binding in Git. An account that already has all of
 * the role's permissions needs neither; see `hasAllPermissionsOfRole`. That is so for the agent's own roles,
 * on which `escalate` would let a commit grant any right.
 * @see
 * https://kubernetes.io/docs/reference/access-authn-authz/rbac/#privilege-escalation-prevention-and-bootstrapping
 */
function roleGrantAccess({ id, body }: Manifest, agent: AgentConfig["agent"]): AccessRules {
  if (id.group !== RBAC_GROUP || isOwnRole(id, agent)) return [];
  if (!id.kind.endsWith("Binding")) return [{ ...id, verbs: ["escalate"] }];
  const [kind, name] = [textAt(body, "roleRef", "kind"), textAt(body, "roleRef", "name")];
  return kind && name ? [{ ...id, kind, name, verbs: ["bind"] }] : [];
}

/**
 * Access to the orphans, so that reinstalling right after a commit keeps the permission to prune
 * them.
 */
function orphanAccess({ stack, orphans }: StackContent): AccessRules {
  return orphans.flatMap(({ ownMode, ...id }) => {
    const mode = modeInStack(id, ownMode, stack);
    const verbs = deleteVerbs(id, { ...stack, mode });
    // Releasing an orphan needs `patch`. A removed child releases the orphans that it does not
    // prune, and a stack configured for Flux or Argo CD releases that tool's objects.
    const releasesOrphans = stack.parent !== undefined || ownAndInheritedTools(stack).length > 0;
    const mayRelease = releasesOrphans && !["off", "observe"].includes(stack.mode);
    const writes = { ...id, verbs: mayRelease ? [...verbs, "patch"] : verbs };
    return [...readAccess(id), ...podAccess(id), writes];
  });
}

/** Access to release the orphaned Secrets that an object in Git now produces. */
function secretHandoverAccess(
  { stack, desired, orphans }: StackContent,
  otherStacks: readonly StackContent[],
): AccessRules {
  const secrets = orphans.filter((id) => kindKey(id) === "Secret");
  if (secrets.length === 0 || !stack.prune.isEnabled) return [];
  const providers = indexSecretProviders(
    [desired, ...otherStacks.map((each) => each.desired)].flatMap(({ manifests }) => manifests),
  );
  return secrets.flatMap(({ ownMode, ...id }) =>
    providers.has(objectKey(id)) && modeInStack(id, ownMode, stack) === "enforce"
      ? [{ ...id, verbs: ["patch"] }]
      : [],
  );
}

/**
 * Read access to an object's whole kind. That is optional for a cluster-scoped object: access by
 * name is enough to sync it, but not to find it as an orphan after a restart.
 */
function readAccess(id: ObjectId): AccessRules {
  const object = { ...id, verbs: READ };
  const wholeKind = { ...object, name: "" };
  return id.namespace === "" ? [object, { ...wholeKind, isOptional: true }] : [wholeKind];
}

function dependencyAccess({ stack, desired }: StackContent): AccessRules {
  const keysInGit = new Set(desired.manifests.map(({ id }) => objectKey(id)));
  const externalEdges = desired.graph.edges.filter(
    ({ informational, target }) => !informational && !keysInGit.has(objectKey(target)),
  );
  return [
    ...externalEdges.flatMap(({ target }) => readinessAccess(target, stack)),
    ...listHealthCheckRefs(stack).flatMap(({ id }) => readinessAccess(id, stack)),
    ...inputSourcesOf(stack).map((id) => ({ group: "", ...id, verbs: READ })),
  ];
}

/**
 * Access to pods, if the stack has custom resources. While a custom resource is not ready, a prune
 * waits until the pods show that they do not use the orphan.
 */
function unreadyResourceAccess({ desired, orphans }: StackContent): AccessRules {
  const ids = desired.manifests.map(({ id }) => id);
  if (!ids.some(isCustomKind)) return [];
  const namespaces = new Set([...ids, ...orphans].map(({ namespace }) => namespace));
  namespaces.delete("");
  return [...namespaces].map((namespace) => ({ ...POD, namespace, verbs: ["list"] }));
}

/**
 * Access to pods and their controllers, to check before a prune that none uses the object. Without
 * this access, the agent checks only the stack's own rollouts.
 */
function pruneCheckAccess({ stack, desired, orphans }: StackContent): AccessRules {
  if (!stack.prune.isEnabled) return [];
  const idsUsableByPods = [...desired.manifests.map(({ id }) => id), ...orphans].filter((id) =>
    USED_BY_PODS.has(kindKey(id)),
  );
  const kinds = ["Pod", ...POD_CONTROLLERS.map(kindKeyOf)].map(parseKind);
  return [...new Set(idsUsableByPods.map(({ namespace }) => namespace))].flatMap((namespace) =>
    kinds.map((kind) => ({ ...kind, namespace, verbs: ["list"], isOptional: true })),
  );
}

/** Access to claims, to check before a prune that none is deleted with its owner. */
function claimCheckAccess({ stack, desired, orphans }: StackContent): AccessRules {
  if (!stack.prune.isEnabled) return [];
  const ids = [...desired.manifests.map(({ id }) => id), ...orphans];
  const rule = { ...parseKind("PersistentVolumeClaim"), verbs: ["list"], isOptional: true };
  return namespacesOf(ids.filter(({ namespace }) => namespace !== "")).map((namespace) => ({
    ...rule,
    namespace,
  }));
}

/**
 * Access to the kinds that can have an `@lockstep` gate to an object in Git. A downgrade waits
 * until these possible dependents have been read in each namespace of the stack.
 */
function downgradeAccess({ stack, desired, orphans }: StackContent): AccessRules {
  const ids = desired.manifests.map(({ id }) => id);
  const usedNamespaces = new Set(
    [...ids, ...orphans].map(({ namespace }) => namespace || stack.namespace),
  );
  const allowedNamespaces = stack.allow?.namespaces ?? [];
  const otherNamespaces = allowedNamespaces.length > 0 ? allowedNamespaces : [""];
  return [...new Set(ids.map(kindKey))]
    .flatMap((kind) => findLockstepDependentKinds(kind, stack.associations))
    .map((kind) => ({ ...parseKind(kind), verbs: READ }))
    .flatMap((rule) => [
      ...[...usedNamespaces].map((namespace) => ({ ...rule, namespace })),
      ...otherNamespaces.map((namespace) => ({ ...rule, namespace, isOptional: true })),
    ]);
}

/**
 * Access to objects that depend on this stack and belong to a tenant (a stack with its own service
 * account). This stack reads them with its own identity.
 */
function tenantDependentAccess(
  { stack, desired }: StackContent,
  otherStacks: readonly StackContent[],
): AccessRules {
  const tenants = otherStacks.filter(
    ({ stack: other }) =>
      other.serviceAccount !== undefined && other.name !== stack.name && mayReadStack(stack, other),
  );
  if (tenants.length === 0) return [];
  const keysInGit = new Set(desired.manifests.map(({ id }) => objectKey(id)));
  return tenants
    .flatMap((each) => each.desired.graph.edges)
    .filter(({ informational, target }) => !informational && keysInGit.has(objectKey(target)))
    .flatMap(({ dependent }) => readinessAccess(dependent, stack));
}

/** The permissions to assess the readiness of an object outside the stack. */
function readinessAccess(id: ObjectId, { health }: StackConfig): AccessRules {
  const hasPods =
    podSelectionOf(stubObjectOf(id), compileHealth(health).versionPaths) !== undefined;
  return [{ ...id, verbs: READ }, ...podAccess(id), ...watchAccess(id, hasPods ? [POD] : [])];
}

/**
 * Access to the parameters of admission policies, which is required to write a policy or its
 * binding. For a policy, the API server checks the literal name `*`, which matches no real object.
 * @see https://github.com/kubernetes/kubernetes/tree/master/pkg/registry/admissionregistration
 */
function policyParameterAccess({ desired }: StackContent): AccessRules {
  const admissionManifests = desired.manifests.filter(
    ({ id }) => id.group === "admissionregistration.k8s.io",
  );
  return admissionManifests.flatMap(({ id, body }): AccessRules => {
    const kind = textAt(body, "spec", "paramKind", "kind");
    if (kind === undefined) return [];
    const group = groupOf(textAt(body, "spec", "paramKind", "apiVersion") ?? "");
    const paramRefs = admissionManifests
      .filter((each) => each.id.kind === `${id.kind}Binding`)
      .filter((each) => textAt(each.body, "spec", "policyName") === id.name)
      .flatMap((each) => objectAt(each.body, "spec", "paramRef") ?? []);
    return [
      { group, kind, name: "*", verbs: ["get"] },
      ...paramRefs.map((ref) => {
        const [namespace = "", name = ""] = [textAt(ref, "namespace"), textAt(ref, "name")];
        return { group, kind, namespace, name, verbs: [name === "" ? "list" : "get"] };
      }),
    ];
  });
}
