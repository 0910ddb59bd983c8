import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { sha256Base64Url } from "../../../src/adapters/digest/digests.ts";
import { connectKubernetes } from "../../../src/adapters/kubernetes/connection.ts";
import type { ChartReads } from "../../../src/agent/operations/install/charts.ts";
import { findOrphans } from "../../../src/agent/operations/install/orphans.ts";
import {
  permissionsOf,
  type StackContent,
} from "../../../src/agent/operations/install/permissions.ts";
import { findApiResources } from "../../../src/cli/commands/setup/stack-content.ts";
import type { AgentConfig, StackConfig } from "../../../src/core/config/agent-config.ts";
import { installationManifestsOf } from "../../../src/core/config/install/manifests.ts";
import {
  minimalPermissions,
  type Permission,
  RBAC_GROUP,
  rulesByNamespace,
} from "../../../src/core/config/install/rbac.ts";
import type { LookupRequest } from "../../../src/core/manifests/render/lookup.ts";
import { type JsonObject, textAt, valueAt } from "../../../src/core/model/object/json.ts";
import type { ClusterInspector } from "../../../src/ports/inspector.ts";
import type { Release } from "../../../src/ports/renderer.ts";
import { KubeError } from "../cluster/kube-client.ts";
import { admin, realCluster, type TestUser } from "../cluster/real-cluster.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { SILENT_LOG, SYSTEM_CLOCK } from "../time/system-ports.ts";

type Desired = StackContent["desired"];

const EMPTY_CONTENT = { desired: { manifests: [], graph: { edges: [] } }, orphans: [] };

/** The installations by agent namespace. */
const installations = new Map<string, Installation>();

/**
 * Creates a ServiceAccount for the agent. Each stack gets its own, which identifies its requests in
 * the audit log.
 */
export async function createAgentAccount(namespace: string): Promise<TestUser> {
  if (!installations.has(namespace)) installations.set(namespace, new Installation(namespace));
  const name = `lockstep-${randomBytes(4).toString("hex")}`;
  await createNamespace(namespace);
  await admin().create({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name, namespace } });
  const { body } = await admin().request({
    method: "POST",
    path: `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`,
    body: { spec: { expirationSeconds: 86_400 } },
  });
  const token = textAt(body, "status", "token") ?? "";
  const { folder, url, ca } = realCluster();
  const kubeconfig = await writeKubeconfig(join(folder, `${name}.kubeconfig`), { url, ca, token });
  return { name: `system:serviceaccount:${namespace}:${name}`, token, kubeconfig };
}

/** The user's installation, or `undefined` if `createAgentAccount` did not create the user. */
export function installationOf({ name }: TestUser): Installation | undefined {
  return installations.get(name.split(":")[2] ?? "");
}

/**
 * Keeps an agent's roles up to date, as running `lockstep install | kubectl apply -f -` after each
 * commit would. The roles are bound to every ServiceAccount in the agent's namespace.
 */
export class Installation {
  readonly #namespace: string;
  /**
   * The stacks, keyed by their whole configuration, because a test may run one stack in several
   * modes at once.
   */
  readonly #installedStacks = new Map<string, StackConfig>();
  /** The manifests and orphans of each stack's newest commit. */
  readonly #contentsByStack = new Map<string, StackContent>();
  /** The cluster reads that each stack's Helm charts have needed, by stack name. */
  readonly #chartReads = new Map<string, ChartReads>();
  #grantedPermissions: ReadonlySet<string> = new Set();
  #queue = Promise.resolve();

  constructor(namespace: string) {
    this.#namespace = namespace;
  }

  /**
   * Grants the permissions that the stack needs for `desired`, and revokes those that it no longer
   * needs. Without `desired`, it only adds permissions.
   */
  async install(agent: AgentConfig["agent"], stack: StackConfig, desired?: Desired): Promise<void> {
    const task = this.#queue.then(async () => {
      const inspector = connectAsAdmin();
      try {
        return await this.#install(agent, stack, desired, inspector);
      } finally {
        await inspector.cluster.close();
      }
    });
    this.#queue = task.catch(() => undefined);
    await task;
  }

  /**
   * Wraps `chooseRelease`, so that the agent gets the permission for each cluster read of a Helm
   * chart, such as a `lookup`, just before the read is sent.
   */
  grantReads(
    { agent }: AgentConfig,
    stack: StackConfig,
    chooseRelease: (chartsKey: string) => Promise<Release>,
  ): (chartsKey: string) => Promise<Release> {
    const grant = async (reads: ChartReads) => {
      const before = this.#chartReads.get(stack.name);
      if (isDeepStrictEqual(before, reads)) return;
      this.#chartReads.set(stack.name, { ...before, ...reads });
      // Otherwise `#install` would skip the stack, because it is already installed.
      this.#installedStacks.delete(JSON.stringify(stack));
      await this.install(agent, stack);
    };
    return async (chartsKey) => {
      const { namespace } = stack;
      const secrets = await admin().list({ apiVersion: "v1", kind: "Secret", namespace });
      await grant({
        lookups: this.#chartReads.get(stack.name)?.lookups ?? [],
        hasHelmRecords: secrets.some((each) => each["type"] === "helm.sh/release.v1"),
      });
      const { lookups, ...release } = await chooseRelease(chartsKey);
      if (lookups === undefined) return release;
      const read = async (request: LookupRequest) => {
        await grant({ lookups: [...(this.#chartReads.get(stack.name)?.lookups ?? []), request] });
        return lookups.read(request);
      };
      return {
        ...release,
        lookups: { id: lookups.id, read, isOwn: (each) => lookups.isOwn(each) },
      };
    };
  }

  async #install(
    agent: AgentConfig["agent"],
    stack: StackConfig,
    newDesired: Desired | undefined,
    inspector: ClusterInspector,
  ): Promise<void> {
    const key = JSON.stringify(stack);
    if (newDesired === undefined && this.#installedStacks.has(key)) return;
    const desired = newDesired ?? EMPTY_CONTENT.desired;
    const options = { agent, cluster: inspector.cluster, sha256: sha256Base64Url };
    // A first commit has no orphans, so the search, which lists every kind, is skipped.
    const isFirstCommit = ![stack.name, ...stack.renamedFrom].some((name) =>
      this.#contentsByStack.has(name),
    );
    const orphanSearch =
      newDesired && !isFirstCommit ? await findOrphans(stack, desired, options) : { orphans: [] };
    const content = { stack, desired, ...orphanSearch };
    if (newDesired) this.#contentsByStack.set(stack.name, content);
    const contents = [content, ...this.#contentsByStack.values()];
    const context = { inspect: async () => inspector, log: SILENT_LOG };
    const resources = await findApiResources(contents, { context });
    this.#installedStacks.set(key, stack);
    const permissions = [...this.#installedStacks.values()].flatMap((installedStack) => {
      const latest = {
        ...(this.#contentsByStack.get(installedStack.name) ?? EMPTY_CONTENT),
        ...this.#chartReads.get(installedStack.name),
        stack: installedStack,
      };
      return permissionsOf(latest, agent, resources, contents).agent;
    });
    await this.#grant(permissions);
  }

  async #grant(permissions: readonly Permission[]): Promise<void> {
    const requiredPermissions = minimalPermissions(
      permissions.map((each) => ({ ...each, isOptional: false })),
    );
    const addedPermissions = requiredPermissions.filter(
      (each) => !this.#grantedPermissions.has(JSON.stringify(each)),
    );
    if (
      addedPermissions.length === 0 &&
      requiredPermissions.length === this.#grantedPermissions.size
    ) {
      return;
    }
    this.#grantedPermissions = new Set(requiredPermissions.map((each) => JSON.stringify(each)));
    await Promise.all(
      [...rulesByNamespace(requiredPermissions)].map(async ([scope, rules]) => {
        if (scope !== "" && !(await createNamespace(scope))) return;
        await this.#applyRole(scope, rules);
        const addedPermission = addedPermissions.find(({ namespace }) => namespace === scope);
        if (addedPermission === undefined) return;
        await eventually("the new role is in effect", async () => this.#isAllowed(addedPermission));
      }),
    );
  }

  /** `scope` is a namespace, or empty for the whole cluster. */
  async #applyRole(scope: string, rules: readonly JsonObject[]): Promise<void> {
    const [role = {}, binding = {}] = installationManifestsOf({
      name: "lockstep",
      namespace: this.#namespace,
      rules: new Map([[scope, rules]]),
      image: "",
      config: {},
      credentials: [],
    }).filter((each) => each["apiVersion"] === `${RBAC_GROUP}/v1`);
    const subjects = [{ apiGroup: RBAC_GROUP, kind: "Group", name: this.#serviceAccountGroup }];
    await Promise.all(
      [role, { ...binding, subjects }].map(async (each) =>
        admin().apply(each, { fieldManager: "installer", force: true }),
      ),
    );
  }

  get #serviceAccountGroup(): string {
    return `system:serviceaccounts:${this.#namespace}`;
  }

  async #isAllowed({ namespace, group, resource, name, verb }: Permission): Promise<boolean> {
    const resourceAttributes = { namespace, group, resource, name, verb };
    const { body } = await admin().request({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/subjectaccessreviews",
      body: { spec: { groups: [this.#serviceAccountGroup], resourceAttributes } },
    });
    return valueAt(body, "status", "allowed") === true;
  }
}

/** Creates the namespace if it is missing. @returns whether roles can be created in it. */
async function createNamespace(name: string): Promise<boolean> {
  const live = await admin().find({ apiVersion: "v1", kind: "Namespace", name });
  if (live !== undefined) return textAt(live, "status", "phase") !== "Terminating";
  try {
    await admin().create({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
    return true;
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    return error.status === 409;
  }
}

/**
 * Opens a new administrator connection. It is not reused, because it caches discovery and tests add
 * CRDs.
 */
function connectAsAdmin(): ClusterInspector {
  return connectKubernetes({
    credentials: { kind: "kubeconfig", files: [realCluster().kubeconfig], context: undefined },
    manager: "installer",
    namespace: "default",
    holder: "installer",
    userAgent: "installer/test",
    // Kept low, because each concurrent request costs a TLS handshake.
    concurrency: 2,
    log: SILENT_LOG,
    clock: SYSTEM_CLOCK,
  }).inspector;
}
