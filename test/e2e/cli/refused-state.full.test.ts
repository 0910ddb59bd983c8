import { type TestContext, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { lockstep, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { type ObjectAddress, objectAddressOf } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { configMapManifest, manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { eventually } from "../../support/runner/eventually.ts";

function configMapIn(namespace: string, name: string): ObjectAddress {
  return { apiVersion: "v1", kind: "ConfigMap", namespace, name };
}

async function patch(address: ObjectAddress, body: JsonObject): Promise<void> {
  await admin().patch(address, { merge: body }, { fieldManager: "kubectl-edit" });
}

/** Each cause returns the function that removes it. */
async function demandLabel({ agentNamespace: name }: Workspace): Promise<() => Promise<void>> {
  const common = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name } };
  const rule = {
    apiGroups: [""],
    apiVersions: ["v1"],
    operations: ["UPDATE"],
    resources: ["configmaps"],
  };
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": name } };
  const validation = {
    expression: "'team' in object.metadata.labels",
    message: "needs the label team",
  };
  const objects = [
    {
      ...common,
      kind: "ValidatingAdmissionPolicy",
      spec: {
        matchConstraints: { resourceRules: [rule], namespaceSelector },
        validations: [validation],
      },
    },
    {
      ...common,
      kind: "ValidatingAdmissionPolicyBinding",
      spec: { policyName: name, validationActions: ["Deny"] },
    },
  ];
  for (const object of objects) await admin().create(object);
  await eventually("the policy is in force", async () =>
    patch(configMapIn(name, "lockstep-shop"), { data: { probe: String(Date.now()) } }).then(
      () => false,
      () => true,
    ),
  );
  return async () => {
    for (const object of objects) await admin().delete(objectAddressOf(object));
  };
}

async function fill({ agentNamespace }: Workspace): Promise<() => Promise<void>> {
  const state = configMapIn(agentNamespace, "lockstep-shop");
  const live = await admin().get(state);
  const values = Object.keys(objectAt(live, "data") ?? {}).map((key) => textAt(live, "data", key));
  const used = Buffer.byteLength(values.join(""));
  await patch(state, { data: { filler: "x".repeat(2 ** 20 - used - 20) } });
  return async () => patch(state, { data: { filler: null } });
}

function startAgent(workspace: Workspace, { onTestFinished }: TestContext): () => Promise<void> {
  const agent = spawnLockstep(["run"], workspace);
  async function stop(): Promise<void> {
    agent.signal("SIGTERM");
    await agent.exited;
  }
  onTestFinished(stop);
  return stop;
}

describeReal("a state that cannot be written", () => {
  test.concurrent.for([
    { title: "an admission policy", refuse: demandLabel, cause: "needs the label team" },
    { title: "a foreign key", refuse: fill, cause: "1048576 bytes" },
  ])(
    "because of $title holds a commit, but no revert",
    { timeout: 120_000 },
    async ({ refuse, cause }, context) => {
      const { expect } = context;
      const workspace = await openWorkspace();
      context.onTestFinished(async () => workspace.close());
      async function run(...args: string[]) {
        return lockstep(args, workspace);
      }
      async function commit(a: string) {
        return workspace.commit(manifestFiles(configMapManifest("settings", { a })));
      }
      const settings = configMapIn(workspace.namespace, "settings");
      async function readValue() {
        return textAt(await admin().get(settings), "data", "a");
      }
      const first = await commit("1");
      const stop = startAgent(workspace, context);
      expect(await run("wait", "--commit", first)).toMatchObject({ code: 0 });

      const allow = await refuse(workspace);
      const second = await commit("2");
      const status = await eventually("status fails", async () => {
        const result = await run("status");
        return result.code === 3 && result;
      });
      expect(status.stdout).toContain(cause);
      await patch(settings, { data: { a: "edited" } });
      await eventually("the edit is reverted", async () => (await readValue()) === "1");
      const waited = await run("wait", "--commit", second, "--timeout", "2s");
      expect(waited).toMatchObject({ code: 1, stdout: expect.stringContaining(cause) });
      expect(await run("sync")).toMatchObject({ code: 3, stdout: expect.stringContaining(cause) });

      await stop();
      await patch(settings, { data: { a: "edited" } });
      const own = await run("sync");
      expect(own).toMatchObject({ code: 3, stdout: expect.stringContaining(cause) });
      expect(await readValue()).toBe("1");
      await patch(settings, { data: { a: "edited" } });
      startAgent(workspace, context);
      await eventually("a new agent reverts the edit", async () => (await readValue()) === "1");

      await allow();
      expect(await run("wait", "--commit", second, "--timeout", "30s")).toMatchObject({ code: 0 });
      expect(await readValue()).toBe("2");
    },
  );
});
