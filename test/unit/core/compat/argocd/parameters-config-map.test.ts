import { expect, test } from "vitest";
import { toLiveArgo } from "../../../../../src/core/config/surroundings/objects.ts";
import { application, runArgoParent } from "../../../../support/agent/argocd-parent.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { configMapManifest } from "../../../../support/manifests/kube-manifests.ts";

const DATA = {
  "applicationsetcontroller.dryrun": "false",
  "applicationsetcontroller.policy": "create-only",
  "controller.future": "hunter2",
  "controller.log.level": "debug",
  "controller.status.processors": "50",
  "server.insecure": "true",
};
const PARAMETERS = configMapManifest("argocd-cmd-params-cm", DATA, { namespace: "argocd" });
const FILES = {
  "clusters/prod/web.yaml": application("web"),
  "web/a.yaml": configMapText("web", "1"),
};

test.each([
  ["Git", { "clusters/prod/parameters.yaml": JSON.stringify(PARAMETERS) }, []],
  ["the cluster", {}, [PARAMETERS]],
])("the parameters in %s are named if they may change what is deployed", async (_, files, live) => {
  const manager = runFakeManager();
  manager.cluster.namespaces.add("argocd");
  for (const each of live) manager.cluster.put(each);
  const agent = await runArgoParent({ ...FILES, ...files }, {}, manager);
  expect(agent.statusText("prod")).toContain(
    '"argocd-cmd-params-cm: Lockstep ignores applicationsetcontroller.policy, controller.future"',
  );
  expect(agent.statusText("prod")).not.toContain("hunter2");
  expect(agent.values()).toEqual({ web: "1" });
});

test("parameters that the agent may not list hold nothing", () => {
  const denied = { reason: "forbidden", isForbidden: true };
  expect(toLiveArgo("argocd", [[], [], [], denied]).unreadable).toEqual({});
});
