import { expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { deployment } from "../../../support/manifests/kube-manifests.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const POD_NAME = { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } };
const REPEATING = "A=1 B=2 E= A=3";

function web(variables: string): string {
  const pairs = variables.split(" ").map((each) => each.split("="));
  const env = [...pairs.map(([name = "", value = ""]) => ({ name, value })), POD_NAME];
  const ports = [{ containerPort: 80 }, { containerPort: 80, name: "http" }];
  const containers = [{ name: "main", image: "web:1.0.0", env, ports }];
  return JSON.stringify(deployment("web", { pod: { containers } }));
}

async function takeOver(command: readonly string[]) {
  const stack = await openTestStack();
  const { namespace } = stack;
  await runKubectl(["-n", namespace, ...command, "-f", "-"], { input: web(REPEATING) });
  await stack.commit({ "web.json": web(REPEATING) });
  await passUntil(stack, "in sync", ({ inSync, writes }) => inSync && writes > 0);
  async function readVariables(): Promise<string> {
    const path = "{range .spec.template.spec.containers[0].env[*]}{.name}={.value} {end}";
    return runKubectl(["-n", namespace, "get", "deployment/web", "-o", `jsonpath=${path}`]);
  }
  return { stack, readVariables: async () => (await readVariables()).replace(" POD=", "").trim() };
}

describeReal("a Deployment with repeated variables and ports", () => {
  test.each([
    { command: ["apply"], next: "B=2 E= A=4" },
    { command: ["create", "--field-manager=helm"], next: "B=5" },
  ])("is taken over from $command without a restart, and follows Git", async (row) => {
    const { readVariables, stack } = await takeOver(row.command);
    const sets = await runKubectl(["-n", stack.namespace, "get", "replicasets", "-o", "name"]);
    expect(sets.trim().split("\n")).toHaveLength(1);
    expect(stack.reconciler.status.drift).toEqual([]);

    const commit = await stack.commit({ "web.json": web(row.next) });
    await passUntil(stack, "in sync", ({ inSync, revision }) => inSync && revision === commit);
    expect(await readVariables()).toBe(row.next);
    expect(stack.reconciler.status.drift).toEqual([]);
  });

  test("has an edit of its variables reverted", async () => {
    const { readVariables, stack } = await takeOver(["apply"]);
    await runKubectl(["-n", stack.namespace, "set", "env", "deployment/web", "B=edit", "C=edit"]);
    await passUntil(stack, "reverted", ({ drift, inSync }) => inSync && drift.length > 0);
    expect(await readVariables()).toBe("B=2 E= A=3");
  });
});
