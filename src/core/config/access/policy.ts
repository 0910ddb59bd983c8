import { isSameDataObject } from "../../manifests/inputs/data-objects.ts";
import { formatLocation, type Manifest } from "../../manifests/manifest.ts";
import { haveSameItems, memoizeScan } from "../../model/base/memoize.ts";
import type { Problem } from "../../model/base/problem.ts";
import {
  isStoreSecretName,
  sessionsSecretName,
  stackObjectName,
} from "../../model/base/stack-object-name.ts";
import { isOfNamespace, kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { type AgentConfig, rootNameOf, type StackConfig } from "../agent-config.ts";
import { isForeignEnvironment, isInEnvironmentNamespaces } from "../environments/settings.ts";
import { inputSourcesOf } from "../input-sources.ts";
import { isGroupLeaseName } from "../lease-name.ts";
import { findProjectDenial, permitsAllNamespaces } from "../values/project-limits.ts";

const STATE_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "Secret",
  "Lease.coordination.k8s.io",
]);

const RESERVED = "the name is reserved for the agent";
const CLOSED =
  "the agent's namespace holds every stack's secrets, and this child is not in children.allow.agentNamespace";

/** Do not cache `stacks`: stacks are added and removed while a policy is in use. */
type PolicyConfig = Pick<AgentConfig, "agent" | "stacks">;

/**
 * What the configuration lets one stack read and write. RBAC applies in addition. Each `deny`
 * method returns the reason for a denial, or `undefined` if access is allowed.
 *
 * A tenant is a stack that is limited by a service account, `allow.namespaces` or `allow.kinds`.
 */
export class AccessPolicy {
  /** The allowed namespaces. Empty means all. */
  readonly namespaces: readonly string[];
  readonly #config: PolicyConfig;
  readonly #stack: StackConfig;

  constructor(config: PolicyConfig, stack: StackConfig) {
    this.#config = config;
    this.#stack = stack;
    this.namespaces = stack.allow?.namespaces ?? [];
  }

  /** Whether only some namespaces are allowed: `namespaces`, or the patterns of an environment. */
  get limitsNamespaces(): boolean {
    return this.namespaces.length > 0 || this.#stack.parent?.environment !== undefined;
  }

  allowsNamespace(namespace: string): boolean {
    const isListed = this.namespaces.length === 0 || this.namespaces.includes(namespace);
    return isListed && isInEnvironmentNamespaces(this.#stack, namespace);
  }

  /**
   * Checks a read. `allow.kinds` does not limit reads, because health checks and gates need kinds
   * that are not in Git, such as pods.
   */
  denyRead(id: ObjectId): string | undefined {
    if (this.#isStoreSecret(id) || isSessionsSecret(id)) return RESERVED;
    if (!isTenant(this.#stack)) return undefined;
    // The ConfigMaps and Secrets of `substitute.from` and `helm.valuesFrom` may be in any namespace.
    const isInputSource =
      id.group === "" && inputSourcesOf(this.#stack).some((each) => isSameDataObject(each, id));
    return isInputSource ? undefined : this.#denyNamespaceOrName(id);
  }

  denyWrite(id: ObjectId): string | undefined {
    return this.denyMember(id) ?? (this.isClosed(id) ? CLOSED : undefined);
  }

  /** Whether the object is the agent's namespace or is in it, and the stack may not write there. */
  isClosed(id: ObjectId): boolean {
    return isOfNamespace(id, this.closedNamespace);
  }

  /** The agent's namespace, if the stack is a child that the configuration does not admit to it. */
  get closedNamespace(): string | undefined {
    const { agent, stacks } = this.#config;
    return mayWriteInAgentNamespace(this.#stack, agent.namespace, stacks)
      ? undefined
      : agent.namespace;
  }

  /**
   * Checks an object that the stack already has. A child may keep and release what it once wrote in the
   * agent's namespace, so that its other objects stay protected and its removal can finish.
   */
  denyMember(id: ObjectId): string | undefined {
    const kinds = this.#stack.allow?.kinds ?? [];
    const kind = kindKey(id);
    if (kinds.length > 0 && !kinds.includes(kind)) {
      return `kind ${kind} is not in the stack's allow.kinds`;
    }
    const projects = this.#stack.allow?.projects;
    const denial = projects?.map((each) => findProjectDenial(each, id)).find(Boolean);
    if (denial !== undefined) return denial;
    if (kind === "Namespace") {
      return this.#denyNamespaceOrName({ ...id, namespace: id.name, name: "" });
    }
    if (id.namespace === "" && this.limitsNamespaces && kinds.length === 0) {
      return `the cluster-scoped kind ${kind} is not in the stack's allow.kinds`;
    }
    return this.#denyNamespaceOrName(id);
  }

  /**
   * Checks a chart's `lookup`. A chart can copy what it reads into the stack's objects, so a lookup
   * has the limits of a write, and may not read the agent's Secrets. An empty `id.name` means that
   * the chart lists the kind.
   */
  denyLookup(id: ObjectId, isNamespaced: boolean): string | undefined {
    const spansNamespaces = isNamespaced
      ? id.namespace === ""
      : kindKey(id) === "Namespace" && id.name === "";
    if (spansNamespaces && this.limitsNamespaces) {
      return "it reads all namespaces, and the stack has allow.namespaces";
    }
    const project = this.#stack.allow?.projects?.find((each) => !permitsAllNamespaces(each));
    if (spansNamespaces && project !== undefined) {
      return `it reads all namespaces, and project ${project.name} permits only some`;
    }
    return this.#isProtectedSecret(id) ? "the Secret belongs to the agent" : this.denyMember(id);
  }

  #isProtectedSecret(id: ObjectId): boolean {
    const { namespace } = this.#config.agent;
    if (kindKey(id) !== "Secret" || id.namespace !== namespace) return false;
    // Only a top-level stack in the agent's namespace may read Secrets there, and never the agent's
    // own. A child may read none, because any committer can choose a child's namespace.
    const isTopLevel = this.#stack.parent === undefined;
    return this.#stack.namespace !== namespace || !isTopLevel || this.#hasAgentPrefix(id.name);
  }

  #isStoreSecret(id: ObjectId): boolean {
    return (
      id.namespace === this.#config.agent.namespace &&
      kindKey(id) === "Secret" &&
      isStoreSecretName(id.name)
    );
  }

  /** Whether the object is in the agent's namespace, and has a name like those of its installation and state. */
  isOfAgent({ name, namespace }: ObjectId): boolean {
    return namespace === this.#config.agent.namespace && this.#hasAgentPrefix(name);
  }

  #hasAgentPrefix(name: string): boolean {
    return ["lockstep", this.#config.agent.name].some((each) => `${name}-`.startsWith(`${each}-`));
  }

  /** @param revision `applied` checks a revision that has run before, as `denyMember` does. */
  checkManifests(
    manifests: readonly Manifest[],
    revision: "new" | "applied" = "new",
  ): readonly Problem[] {
    return this.#findPossiblyDenied(manifests).flatMap(({ id, location }) => {
      const reason = revision === "new" ? this.denyWrite(id) : this.denyMember(id);
      if (reason === undefined) return [];
      return {
        where: formatLocation(location),
        what: `${objectKey(id)} is not allowed: ${reason}`,
        expected: "only objects that this stack may write",
      };
    });
  }

  /**
   * The manifests that `checkManifests` must check on every call: those that are denied, and those
   * in the agent's namespace, where the reserved names change with the set of stacks. The others
   * stay allowed, so the selection is memoized.
   */
  readonly #findPossiblyDenied = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(
      ({ id }) => id.namespace === this.#config.agent.namespace || this.denyWrite(id) !== undefined,
    ),
  );

  #denyNamespaceOrName(id: ObjectId): string | undefined {
    if (id.namespace === "") return undefined;
    const isOfAgent = id.namespace === this.#config.agent.namespace;
    if (isOfAgent && this.#stack.parent?.environment !== undefined) return RESERVED;
    if (!isInEnvironmentNamespaces(this.#stack, id.namespace)) {
      return `namespace ${id.namespace} is not in children.pullRequests.namespaces`;
    }
    if (!this.allowsNamespace(id.namespace)) {
      return `namespace ${id.namespace} is not in the stack's allow.namespaces`;
    }
    return this.#isReserved(id) ? RESERVED : undefined;
  }

  /**
   * Whether the name is reserved for the agent. A stack that is not a tenant may manage the agent's
   * installation, but not the state of any stack.
   */
  #isReserved(id: ObjectId): boolean {
    const { agent, stacks } = this.#config;
    if (isSessionsSecret(id)) return true;
    if (id.namespace !== agent.namespace) return false;
    if (this.#isStoreSecret(id)) return true;
    if (id.kind === "Lease" && isGroupLeaseName(id.name)) return true;
    if (isTenant(this.#stack)) return this.#hasAgentPrefix(id.name);
    // A stack's state ConfigMap and Lease share one name. The Secret that stores its render inputs
    // (values and variables) has that name plus `-inputs`.
    const suffix = id.kind === "Secret" ? "-inputs" : "";
    return (
      STATE_KINDS.has(kindKey(id)) &&
      id.name.startsWith(stackObjectName("")) &&
      stacks.some(({ name }) => id.name === stackObjectName(name) + suffix)
    );
  }
}

/**
 * A pod in the agent's namespace can mount every stack's secrets. So only the configuration admits a child:
 * by its name, or by the top-level stack's `allow.namespaces`. The child's own list may come from Git.
 */
function mayWriteInAgentNamespace(
  stack: StackConfig,
  agentNamespace: string,
  stacks: readonly StackConfig[],
): boolean {
  if (stack.parent === undefined || stack.children?.allow.agentNamespace?.includes(stack.name)) {
    return true;
  }
  const root = stacks.find(({ name }) => name === rootNameOf(stack));
  return root?.allow?.namespaces.includes(agentNamespace) === true;
}

/**
 * Whether `lockstep.dev/take-over` lets `stack` take an object that the stack `owner` of the same agent still
 * has in Git. A child may do so only from its descendants, whose declarations it controls anyway.
 */
export function mayTakeFrom(stack: StackConfig, owner: StackConfig | undefined): boolean {
  return stack.parent === undefined || owner?.parent?.lineage.includes(stack.name) === true;
}

/**
 * Whether `stack` may use the manifests and cached objects of `other`. A tenant may do so only if both
 * have the same service account and allowed namespaces.
 */
export function mayReadStack(stack: StackConfig, other: StackConfig): boolean {
  return !isTenant(stack) || haveSameReadRights(stack, other);
}

/**
 * Whether two stacks may share a namespace, so that an object could move between them. If not, they
 * do not wait for each other before pruning, even for cluster-scoped objects. Nor does a stack wait for
 * the environment of a pull request.
 */
export function mayOverlap(stack: StackConfig, other: StackConfig): boolean {
  if (isForeignEnvironment(other, stack)) return false;
  const [namespaces, otherNamespaces] = [
    stack.allow?.namespaces ?? [],
    other.allow?.namespaces ?? [],
  ];
  return (
    namespaces.length === 0 ||
    otherNamespaces.length === 0 ||
    namespaces.some((each) => otherNamespaces.includes(each))
  );
}

/** Whether a call may order two stacks. Each must see the other, or a tenant could hold a stack that it may not know of. */
export function arePeers(a: StackConfig, b: StackConfig): boolean {
  return mayReadStack(a, b) && mayReadStack(b, a) && mayOverlap(a, b);
}

/** Write access to any agent's sessions Secret would allow a login as any user. */
function isSessionsSecret(id: ObjectId): boolean {
  return kindKey(id) === "Secret" && id.name.startsWith(sessionsSecretName(""));
}

export function isTenant({ serviceAccount, allow }: StackConfig): boolean {
  return (
    serviceAccount !== undefined ||
    (allow !== undefined && allow.namespaces.length + allow.kinds.length > 0)
  );
}

function haveSameReadRights(a: StackConfig, b: StackConfig): boolean {
  return (
    a.serviceAccount?.namespace === b.serviceAccount?.namespace &&
    a.serviceAccount?.name === b.serviceAccount?.name &&
    haveSameItems(a.allow?.namespaces.toSorted() ?? [], b.allow?.namespaces.toSorted() ?? [])
  );
}
