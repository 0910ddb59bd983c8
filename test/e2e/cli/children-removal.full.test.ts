import { expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { startLockstep } from "../../support/cli/run-lockstep.ts";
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
