import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import {
  admin,
  createNamespace,
  describeReal,
  freshNamespace,
  reserveUser,
} from "../../support/cluster/real-cluster.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { secret, secretConsumer } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";

const RBAC = "rbac.authorization.k8s.io";
const EVERYTHING = { apiGroups: ["*"], resources: ["*"], verbs: ["*"] };
const SKY = configMapManifest("sky", { colour: "blue" });
const DB = secret("db", { password: "one" });
const WEB = secretConsumer("web", "db");

/** Grants the rules to the user in the namespace, or in the whole cluster if there is none. */
async function grant(
  user: string,
  namespace: string | undefined,
  ...rules: JsonObject[]
): Promise<void> {
  const kind = namespace === undefined ? "ClusterRole" : "Role";
  const base = {
    apiVersion: `${RBAC}/v1`,
    metadata: { name: user.replaceAll(":", "-"), namespace },
  };
  await admin().apply({ ...base, kind, rules }, { fieldManager: "admin" });
  await admin().apply(
    {
      ...base,
      kind: `${kind}Binding`,
      roleRef: { apiGroup: RBAC, kind, name: base.metadata.name },
      subjects: [{ apiGroup: RBAC, kind: "User", name: user }],
    },
    { fieldManager: "admin" },
  );
}

/** Opens a workspace whose agent has rights only in its own namespace. */
async function openRestrictedWorkspace() {
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  const { name: agent, kubeconfig } = await reserveUser({ isAdmin: false });
  await createNamespace(workspace.agentNamespace);
  await grant(agent, workspace.agentNamespace, EVERYTHING);
  await workspace.configure({ cluster: { kubeconfig } });
  return { workspace, agent, cluster: { kubeconfig } };
}

async function sync(workspace: Workspace) {
  const result = await lockstep(["sync", "--output", "json"], workspace);
  const stacks: StackStatus[] = JSON.parse(result.stdout).stacks;
  return {
    ...result,
    stacks,
    // `refusals` lists the errors in the status.
    errors: stacks.flatMap(({ refusals }) => refusals.map(({ message }) => message)).join("\n"),
  };
}

function deletionsOf(...objects: JsonObject[]): Record<string, null> {
  return Object.fromEntries(Object.keys(manifestFiles(...objects)).map((file) => [file, null]));
}

describeReal("limited rights", () => {
  test("rights in one namespace are enough to apply, revert, and prune after the state was lost", async () => {
    const { workspace, cluster } = await openRestrictedWorkspace();
    const namespace = workspace.agentNamespace;
    await workspace.configure({ cluster, stack: { namespace } });
    await workspace.commit(manifestFiles(SKY, DB, WEB));
    const firstSync = await sync(workspace);
    expect([firstSync.code, firstSync.errors]).toEqual([0, ""]);
    // `lints` lists the warnings.
    expect(firstSync.stacks[0].lints).toEqual([]);

    await admin().delete(addressIn(namespace, configMapManifest("lockstep-shop", {})));
    await commitFiles(workspace.repository, {
      files: deletionsOf(DB, WEB),
      message: "Remove the last workload\n\nLockstep-Confirm-Prune: shop",
    });
    startLockstep(["run"], workspace);
    await eventually(
      "the Secret is pruned",
      async () => (await admin().find(addressIn(namespace, DB))) === undefined,
    );
    for (let round = 0; round < 2; round += 1) {
      await admin().delete(addressIn(namespace, SKY));
      await eventually("the ConfigMap is recreated", async () =>
        admin().find(addressIn(namespace, SKY)),
      );
    }
  });

  test("the error for a missing right names the RBAC rule, and rights on Secrets are needed only in namespaces where Git has some", async () => {
    const { workspace, agent } = await openRestrictedWorkspace();
    const { namespace } = workspace;
    const otherNamespace = await freshNamespace();
    await grant(
      agent,
      undefined,
      { ...EVERYTHING, resources: ["configmaps"] },
      { ...EVERYTHING, resources: ["namespaces"], resourceNames: [otherNamespace] },
    );
    const otherNamespaceConfigMap = configMapManifest("far", {}, { namespace: otherNamespace });
    await workspace.commit(
      manifestFiles(DB, otherNamespaceConfigMap, {
        apiVersion: "v1",
        kind: "Namespace",
        metadata: { name: otherNamespace },
      }),
    );
    const denied = await lockstep(["sync"], workspace);
    expect(denied.code).toBe(1);
    expect(denied.stdout + denied.stderr).toContain(
      `{apiGroups: [""], resources: [secrets], verbs: [get, list, watch]} to a Role in namespace ${namespace}`,
    );
    expect(denied.stdout).not.toContain("rolling out");

    await grant(agent, namespace, { ...EVERYTHING, resources: ["secrets"] });
    expect(await sync(workspace)).toMatchObject({ code: 0, errors: "" });
    expect(await admin().find(addressIn(namespace, DB))).toBeDefined();
  });

  test("the role admin is enough for createNamespace if the namespace exists", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { namespace } = workspace;
    await admin().apply(
      {
        apiVersion: `${RBAC}/v1`,
        kind: "RoleBinding",
        metadata: { name: "deployer", namespace },
        roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "admin" },
        subjects: [{ kind: "ServiceAccount", name: "deployer", namespace }],
      },
      { fieldManager: "admin" },
    );
    const allow = { namespaces: [namespace] };
    await workspace.configure({
      stack: { serviceAccount: "deployer", allow, createNamespace: true },
    });
    await workspace.commit(manifestFiles(SKY));
    expect(await sync(workspace)).toMatchObject({ code: 0, errors: "" });
    expect(await admin().find(addressIn(namespace, SKY))).toBeDefined();
    expect(await lockstep(["check"], workspace)).toMatchObject({ code: 0 });
  });

  test("two tenants can neither write nor read each other's objects", async () => {
    const { workspace, agent, cluster } = await openRestrictedWorkspace();
    const [shop, bank] = [workspace.namespace, await freshNamespace()];
    for (const namespace of [shop, bank]) {
      await grant(`system:serviceaccount:${namespace}:deployer`, namespace, EVERYTHING);
      await grant(agent, namespace, {
        apiGroups: [""],
        resources: ["serviceaccounts"],
        resourceNames: ["deployer"],
        verbs: ["impersonate"],
      });
    }
    const bankRepository = await makeRepository(join(workspace.folder, "bank.git"));
    const stack = {
      serviceAccount: "deployer",
      substitute: { from: [{ kind: "Secret", name: "vars" }] },
    };
    await admin().create({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "vars", namespace: shop },
      stringData: { WORD: "shop-only" },
    });
    const bankStack = {
      name: "bank",
      namespace: bank,
      serviceAccount: `${bank}/deployer`,
      source: { url: "bank.git" },
    };
    await workspace.configure({ cluster, stack, extraStacks: [bankStack] });
    const vault = configMapManifest("vault", { pin: "bank-only" });
    const word = configMapManifest("word", { word: `\${WORD}` });
    await workspace.commit(manifestFiles(word, DB, WEB));
    await commitFiles(bankRepository, { files: manifestFiles(vault, deployment("teller")) });
    expect(await sync(workspace)).toMatchObject({ code: 0, errors: "" });
    expect(textAt(await admin().get(addressIn(shop, word)), "data", "word")).toBe("shop-only");

    // Each tenant commits an object in the other's namespace. Shop also commits objects that wait
    // for bank's Deployment and for the agent's state ConfigMap.
    const gated = [
      `Deployment.apps/${bank}/teller`,
      `ConfigMap/${workspace.agentNamespace}/lockstep-shop`,
    ].map((target, index) =>
      configMapManifest(`gated-${index}`, {}, { annotations: { "lockstep.dev/after": target } }),
    );
    await workspace.commit(
      manifestFiles(
        configMapManifest(
          "vault",
          { pin: "0" },
          { namespace: bank, annotations: { "lockstep.dev/take-over": "bank" } },
        ),
        ...gated,
      ),
    );
    await commitFiles(bankRepository, {
      files: manifestFiles(configMapManifest("planted", {}, { namespace: shop })),
    });
    const crossTenantSync = await sync(workspace);
    expect(crossTenantSync.errors).toContain(`${shop}:deployer" cannot list resource "configmaps"`);
    expect(crossTenantSync.errors).toContain(`${bank}:deployer" cannot list resource "configmaps"`);
    await workspace.commit(deletionsOf(vault));
    const gatedSync = await sync(workspace);
    expect(gatedSync.errors).toContain(
      `resources: [deployments], verbs: [get, list, watch]} to a Role in namespace ${bank}`,
    );
    expect(gatedSync.errors).toContain("reserved for the agent");
    expect(textAt(await admin().get(addressIn(bank, vault)), "data", "pin")).toBe("bank-only");
    for (const object of [...gated, configMapManifest("planted", {})]) {
      expect(await admin().find(addressIn(shop, object))).toBeUndefined();
    }
    expect(
      JSON.stringify([
        crossTenantSync,
        gatedSync,
        await git(workspace.repository, ["log", "--all", "-p"]),
      ]),
    ).not.toContain("bank-only");

    // Without `cluster`, the agent is an administrator and could read the variables itself. It must
    // still read them as the tenant.
    await workspace.configure({
      stack: {
        ...stack,
        substitute: { from: [{ kind: "ConfigMap", name: "vault", namespace: bank }] },
      },
    });
    // `problems` lists the reasons why a commit cannot be rendered.
    expect((await sync(workspace)).stacks[0].problems[0].what).toContain(
      `${shop}:deployer" cannot get resource "configmaps"`,
    );

    await workspace.commit(deletionsOf(...gated));
    await workspace.configure({ cluster, stack: { ...stack, mode: "off" } });
    expect(await lockstep(["release", "shop"], workspace)).toMatchObject({ code: 0 });
    expect(
      await admin().find(
        addressIn(workspace.agentNamespace, configMapManifest("lockstep-shop", {})),
      ),
    ).toBeUndefined();
  });

  test("`allow` restricts a stack even if its agent is an administrator", async () => {
    const { workspace } = await openRestrictedWorkspace();
    await workspace.configure({
      stack: { allow: { namespaces: [workspace.namespace], kinds: ["ConfigMap"] } },
    });
    const outside = configMapManifest("outside", {}, { namespace: workspace.agentNamespace });
    await workspace.commit(manifestFiles(SKY, DB, outside));
    for (const command of ["validate", "sync"]) {
      const { code, stdout, stderr } = await lockstep([command], workspace);
      expect(code).toBe(2);
      expect(stdout + stderr).toMatch(
        /allow\.namespaces[^]*allow\.kinds|allow\.kinds[^]*allow\.namespaces/,
      );
    }
    expect(await admin().find(addressIn(workspace.namespace, SKY))).toBeUndefined();

    const gated = configMapManifest(
      "gated",
      {},
      { annotations: { "lockstep.dev/after": "Service/default/kubernetes" } },
    );
    await workspace.commit({ ...deletionsOf(DB, outside), ...manifestFiles(gated) });
    expect((await sync(workspace)).errors).toContain(
      "namespace default is not in the stack's allow.namespaces",
    );
    expect(await admin().find(addressIn(workspace.namespace, SKY))).toBeDefined();
    expect(await admin().find(addressIn(workspace.namespace, gated))).toBeUndefined();
  });
});
