import { afterEach, beforeEach, expect, test } from "vitest";
import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { type LockstepResult, lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { type AuditEntry, auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { grantShippedRoles } from "../../support/cluster/shipped-roles.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../support/manifests/kube-manifests.ts";
import {
  podWithEnv,
  secret,
  secretConsumer,
  WATCH_LABEL,
} from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";

const SKY = configMapManifest("sky", { colour: "blue" });
const WEB = secretConsumer("web", "db");
const RESTART_SETTINGS = { window: "300ms" } as const;

describeReal("restarts with the rights of the shipped rbac.yaml", () => {
  let workspace: Workspace;
  let kubeconfig = "";
  beforeEach(async () => {
    workspace = await openWorkspace();
    kubeconfig = await grantShippedRoles(workspace);
    await workspace.configure({ cluster: { kubeconfig }, stack: { secrets: RESTART_SETTINGS } });
    await workspace.commit(manifestFiles(SKY, WEB));
    const db = secret("db", { password: "one" });
    const metadata = { ...objectAt(db, "metadata"), namespace: workspace.namespace };
    await admin().create({ ...db, metadata });
  });
  afterEach(async () => workspace.close());

  async function run(...args: readonly string[]): Promise<LockstepResult> {
    return lockstep(args, { folder: workspace.folder });
  }

  async function deniedRequestsSince(mark: number): Promise<readonly AuditEntry[]> {
    const user = `system:serviceaccount:${workspace.agentNamespace}:lockstep`;
    return (await auditSince(mark, { user })).filter(({ code }) => code === 403);
  }

  async function changePassword(password: string): Promise<void> {
    const data = { password: Buffer.from(password).toString("base64") };
    await admin().patch(secretIn(workspace), { merge: { data } }, { fieldManager: "person" });
  }

  /** The Deployment's revision number. */
  async function revisionOf(workload: JsonObject): Promise<string | undefined> {
    const live = await admin().get(addressIn(workspace.namespace, workload));
    return textAt(live, "metadata", "annotations", "deployment.kubernetes.io/revision");
  }

  test("the rights suffice for `sync` to restart a Secret's consumer, and no request is denied", async () => {
    expect(await run("sync")).toMatchObject({ code: 0 });
    expect(await revisionOf(WEB)).toBe("1");
    // The audit starts after the first pass, which tries to list every served kind and so has
    // denied requests.
    const mark = await auditMark();
    await changePassword("two");
    const plan = await run("plan");
    expect(plan.code).toBe(1);
    expect(plan.stdout).toMatch(
      / restart Deployment\/\S+\/web .*\n {7}Restart due.*: its pods restart now: Secret\/\S+\/db changed/,
    );
    expect(await run("sync")).toMatchObject({ code: 0 });
    expect(await revisionOf(WEB)).toBe("2");
    await changePassword("three");
    await run("sync", "--one-pass");
    expect(await revisionOf(WEB)).toBe("3");
    const status = await run("status");
    expect(status.stdout).toMatch(
      /restart: restarted 1 consumer because Secret\/\S+\/db changed \d+s ago: Deployment\/\S+\/web/,
    );
    expect(await deniedRequestsSince(mark)).toEqual([]);
  });

  test("without access to Secrets, the agent warns, keeps syncing, and does not retry on every pass", async () => {
    await admin().delete(roleIn(workspace, "sources"));
    await revokeSecretAccess(roleIn(workspace, "own"));
    const agent = startLockstep(["run"], workspace);
    const state = addressIn(workspace.agentNamespace, configMapManifest("lockstep-shop", {}));
    await eventually("the stored status is in sync", async () =>
      textAt(await admin().get(state), "data", "status.json")?.includes('"inSync":true'),
    );
    const lints = lintsIn(await run("status", "--output", "json"));
    expect(lints.map((each) => textAt(each, "what") ?? "")).toEqual([
      expect.stringMatching(
        /^revisions are not stored, .*cannot get resource "secrets".*, or set history\.revisions: 0$/,
      ),
      expect.stringMatching(
        /^changes to Secrets and ConfigMaps do not restart pods: .*cannot list resource "secrets".*; grant the agent read access, or set secrets\.watch: off$/,
      ),
      expect.stringMatching(
        /^changes to Secrets in namespace \S+ do not restart pods: .*cannot list resource "secrets".*; grant the agent read access, or set secrets\.watch: off$/,
      ),
    ]);
    const mark = await auditMark();
    for (let round = 0; round < 12; round += 1) {
      // A different field each time, so that this is not a fight.
      const dataKey = `key-${round}`;
      await admin().patch(
        addressIn(workspace.namespace, SKY),
        { merge: { data: { [dataKey]: "white" } } },
        { fieldManager: "kubectl-edit" },
      );
      await eventually("the added key is reverted", async () => {
        const live = await admin().get(addressIn(workspace.namespace, SKY));
        return textAt(live, "data", dataKey) === undefined ? true : undefined;
      });
    }
    await changePassword("two");
    const deniedRequests = await deniedRequestsSince(mark);
    // The two denied lists of Secrets are retried with backoff, independently of the passes.
    const requests = deniedRequests.map(({ resource, verb }) => `${verb} ${resource}`);
    expect(requests.filter((each) => each !== "list secrets")).toEqual([]);
    expect(deniedRequests.length).toBeLessThan(12);
    expect(await revisionOf(WEB)).toBe("1");
    const warningCount = agent.output().split("do not restart pods").length - 1;
    expect(warningCount).toBeLessThanOrEqual(2);
    agent.signal("SIGTERM");
    await agent.exited;
  });

  test("with access to the digest keys only, ConfigMaps restart their consumers, and Secrets get a warning", async () => {
    // The digest keys are a Secret in the agent's namespace, which the Role `own` still covers.
    await admin().delete(roleIn(workspace, "sources"));
    const mapConsumer = deployment("map", { pod: podWithEnv({ configMapRef: { name: "map" } }) });
    await workspace.commit(manifestFiles(WEB, mapConsumer, watchedConfigMap("one")));
    expect((await run("sync")).code).toBe(0);
    await workspace.commit(manifestFiles(WEB, mapConsumer, watchedConfigMap("two")));
    await changePassword("two");
    const synced = await run("sync", "--output", "json");
    expect(synced.code).toBe(0);
    expect([await revisionOf(mapConsumer), await revisionOf(WEB)]).toEqual(["2", "1"]);
    const [lint, ...otherLints] = lintsIn(synced);
    expect([textAt(lint, "what"), otherLints]).toEqual([
      expect.stringMatching(/^changes to Secrets in namespace \S+ do not restart pods: /),
      [],
    ]);
    const consumers = await run("consumers", idIn(workspace.namespace, secret("db", {})));
    expect(consumers.stdout).toContain("which the agent has no permission to read");
  });
});

// The warnings in the status. The text of each is in `what`.
function lintsIn({ stdout }: LockstepResult): readonly Json[] {
  return listAt(checkSchema("status-document", stdout), "stacks", 0, "lints");
}

function watchedConfigMap(value: string): JsonObject {
  const map = configMapManifest("map", { value });
  return withMetadata(map, { labels: WATCH_LABEL });
}

function secretIn({ namespace }: Workspace): ObjectAddress {
  return { apiVersion: "v1", kind: "Secret", namespace, name: "db" };
}

/**
 * A Role from rbac.yaml, under its name in tests. `lockstep-own` covers the agent's namespace, and
 * `lockstep-sources` lets it read the Secrets and ConfigMaps that pods use.
 */
function roleIn(workspace: Workspace, name: "own" | "sources"): ObjectAddress {
  const namespace = name === "own" ? workspace.agentNamespace : workspace.namespace;
  return {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "Role",
    namespace,
    name: `lockstep-${name}-${workspace.namespace}`,
  };
}

async function revokeSecretAccess(role: ObjectAddress): Promise<void> {
  const live = await admin().get(role);
  const rules = listAt(live, "rules").filter(
    (rule) => !listAt(rule, "resources").includes("secrets"),
  );
  await admin().patch(role, { merge: { rules } });
}
