import { expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { settings } from "../../support/cli/children-workspace.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { pathWith } from "../../support/real/programs.ts";
import { eventually } from "../../support/runner/eventually.ts";

/** The password changes on a reinstall, and the hook records the Helm revision. */
const CHART = {
  "db/Chart.yaml": "{ apiVersion: v2, name: db, version: 1.0.0 }\n",
  "db/templates/secret.yaml": `apiVersion: v1
kind: Secret
metadata: { name: "{{ .Release.Name }}" }
stringData: { password: "{{ randAlphaNum 24 }}" }
`,
  "db/templates/token.yaml": `{{- $live := lookup "v1" "Secret" .Release.Namespace "token" }}
apiVersion: v1
kind: Secret
metadata: { name: token }
data: { token: {{ dig "data" "token" (randAlphaNum 24 | b64enc) $live | quote }} }
`,
  "db/templates/hook.yaml": `apiVersion: v1
kind: ConfigMap
metadata: { name: hook, annotations: { helm.sh/hook: "pre-install,pre-upgrade" } }
data: { revision: "{{ .Release.Revision }}" }
`,
};

describeReal("a child stack with a chart", () => {
  test("keeps its objects and password when it is renamed; removing it deletes its objects, state ConfigMap and inputs Secret", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { agentNamespace, folder, namespace } = workspace;
    await workspace.configure({
      source: { path: "cluster" },
      stack: { schedule: "* * * * * *", children: { from: ["lockstep"] } },
    });
    async function find(kind: string, name: string, inNamespace = namespace) {
      return admin().find({ apiVersion: "v1", kind, namespace: inNamespace, name });
    }
    async function readUidsAndValues() {
      const [secret = {}, hook = {}] = [
        await find("Secret", "db"),
        await find("ConfigMap", "hook"),
      ];
      const values = [textAt(secret, "data", "password"), textAt(hook, "data", "revision")];
      return [uidOf(secret), uidOf(hook), ...values];
    }
    async function declareChild(name: string): Promise<void> {
      const spec = { source: { path: "db" }, helm: { releaseName: "db" } };
      const files = {
        "cluster/README.md": "Stacks\n",
        "cluster/db.yaml": stackDocument(name, spec),
      };
      await workspace.commit({ ...CHART, ...files });
      await eventually(`stack ${name} has the Secret`, async () => {
        return labelOf((await find("Secret", "db")) ?? {}, "lockstep.dev/stack") === name;
      });
    }
    /** Waits until a stack's state ConfigMap and the Secret with its Helm values are deleted. */
    async function waitUntilGone(name: string): Promise<void> {
      await eventually(`the state of ${name} is gone`, async () => {
        const state = await find("ConfigMap", `lockstep-${name}`, agentNamespace);
        return (
          (state ?? (await find("Secret", `lockstep-${name}-inputs`, agentNamespace))) === undefined
        );
      });
    }
    await workspace.commit({ "cluster/README.md": "Stacks\n" });
    startLockstep(["run"], { folder, env: { PATH: pathWith("helm") } });

    await declareChild("old");
    const installed = await readUidsAndValues();
    await declareChild("new");
    await waitUntilGone("old");
    expect(await readUidsAndValues()).toEqual(installed);

    await workspace.commit({ "cluster/db.yaml": null });
    await waitUntilGone("new");
    expect(await find("Secret", "db")).toBeUndefined();
  }, 90_000);
});

/** The account `deployer`, with all rights in its namespace. */
function rightsIn(namespace: string): string {
  const [apiVersion, metadata] = ["rbac.authorization.k8s.io/v1", { name: "deployer" }];
  const roleRef = { apiGroup: "rbac.authorization.k8s.io", kind: "Role", ...metadata };
  const subjects = [{ kind: "ServiceAccount", namespace, ...metadata }];
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    {
      apiVersion,
      kind: "Role",
      metadata,
      rules: [{ apiGroups: ["*"], resources: ["*"], verbs: ["*"] }],
    },
    { apiVersion, kind: "RoleBinding", metadata, roleRef, subjects },
  ]
    .map((each) => JSON.stringify(each))
    .join("\n---\n");
}

describeReal("a release that runs as a tenant's account", () => {
  test.each([
    ["goes before the rights that its parent removes in the same commit", false],
    ["is removed although it has taken over its own rights, which stay", true],
  ])(
    "%s",
    async (_, ownsRights) => {
      const workspace = await openWorkspace();
      onTestFinished(async () => workspace.close());
      const { folder, namespace } = workspace;
      const children = {
        from: ["lockstep"],
        allow: { serviceAccounts: [`${namespace}/deployer`] },
      };
      await workspace.configure({ source: { path: "cluster" }, stack: { children } });
      async function sync(files: Parameters<typeof workspace.commit>[0]): Promise<void> {
        await workspace.commit(files);
        const env = { PATH: pathWith("helm") };
        const result = await lockstep(["sync", "--timeout", "30s"], { folder, env });
        expect(result).toMatchObject({ code: 0 });
      }
      async function exists(kind: string, name: string, apiVersion = "v1"): Promise<boolean> {
        return (await admin().find({ apiVersion, kind, namespace, name })) !== undefined;
      }
      const spec = {
        source: { path: "app" },
        helm: { record: true },
        serviceAccount: `${namespace}/deployer`,
      };
      const rights = rightsIn(namespace);
      await sync({ "cluster/own.yaml": settings("1", "own"), "cluster/rights.yaml": rights });
      await sync({
        "cluster/app.yaml": stackDocument("app", spec),
        "app/Chart.yaml": "{ apiVersion: v2, name: app, version: 1.0.0 }\n",
        "app/templates/settings.yaml": settings("1"),
        ...(ownsRights && { "cluster/rights.yaml": null, "app/templates/rights.yaml": rights }),
      });
      expect(await exists("Secret", "sh.helm.release.v1.app.v1")).toBe(true);

      await sync({ "cluster/app.yaml": null, ...(!ownsRights && { "cluster/rights.yaml": null }) });
      expect(await exists("ConfigMap", "settings")).toBe(false);
      expect(await exists("Secret", "sh.helm.release.v1.app.v1")).toBe(false);
      expect(await exists("ServiceAccount", "deployer")).toBe(ownsRights);
      expect(await exists("RoleBinding", "deployer", "rbac.authorization.k8s.io/v1")).toBe(
        ownsRights,
      );
    },
    90_000,
  );
});

describeReal("a renamed folder with a claim", () => {
  test("is held by plan and sync, and installed by the sync that confirms the prune", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { folder, namespace } = workspace;
    await workspace.configure({
      source: { path: "apps" },
      stack: { children: { folders: ["*"] } },
    });
    const [before, after] = [`${namespace}-a`, `${namespace}-b`];
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
    const text = `${JSON.stringify({ ...claim, metadata: { name: "data" }, spec })}\n---\n${settings("1")}`;
    async function run(commandLine: string) {
      return lockstep(commandLine.split(" "), { folder });
    }
    await workspace.commit({ [`apps/${before}/a.yaml`]: text });
    await run("sync --timeout 10s");
    const commit = await workspace.commit({
      [`apps/${before}/a.yaml`]: null,
      [`apps/${after}/a.yaml`]: text,
    });
    for (const command of ["plan", `sync --timeout 20s --stack ${after}`, "sync --timeout 20s"]) {
      expect((await run(command)).stdout).toContain("held as a probable move");
    }
    expect(await admin().find({ ...claim, namespace: after, name: "data" })).toBeUndefined();
    await run(`sync --timeout 10s --stack shop --confirm-prune ${commit}`);
    expect(await admin().find({ ...claim, namespace: after, name: "data" })).toBeDefined();
  }, 90_000);
});
