import { expect, test } from "vitest";
import type { DriftStatus } from "../../../../src/core/state/status/status-document.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { deployment, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const SECRET = {
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "own" },
  stringData: { a: "1" },
};
const INGRESS = {
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  metadata: { name: "own" },
  spec: { tls: [{ secretName: "tls" }], rules: [{ host: "shop.example.com" }] },
};

async function run({ namespace }: TestStack, ...commands: readonly string[]): Promise<void> {
  for (const each of commands) {
    expect(await kubectl(["-n", namespace, ...each.split(" ")])).toMatchObject({ code: 0 });
  }
}

async function untilListed(stack: TestStack, count: number): Promise<readonly DriftStatus[]> {
  return eventually(`${count} objects are listed`, async () => {
    const { drift } = await stack.pass();
    return drift.length === count && drift.toSorted((a, b) => a.id.localeCompare(b.id));
  });
}

describeReal("Objects made outside Git", () => {
  test("they are listed with a clean manifest under the generated roles, until they are deleted or committed", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    await stack.commit(
      manifestFiles(deployment("api", { spec: { replicas: 2 } }), SECRET, INGRESS),
    );
    await stack.pass();
    await run(
      stack,
      "create secret generic tls --from-literal a=1",
      "create secret generic extra --from-literal password=hunter2hunter2",
      "create configmap flags --from-literal debug=true",
      "autoscale deployment/api --min 2 --max 8",
      "expose deployment/api --port 80 --type NodePort --selector app=api",
    );

    const [flags, autoscaler, secret, service] = await untilListed(stack, 4);

    expect(flags).toMatchObject({
      class: "created",
      action: "observed",
      live: { data: { debug: "true" } },
    });
    expect(autoscaler?.manager).toMatch(/^kubectl/);
    expect(secret).toMatchObject({ id: `Secret/${namespace}/extra`, live: "(secret)" });
    expect(service?.live).toHaveProperty("spec", {
      type: "NodePort",
      ports: [{ port: 80 }],
      selector: { app: "api" },
    });
    expect(JSON.stringify(service)).not.toContain("lockstep.dev");
    expect(stack.reconciler.status.lints).toContainEqual(
      expect.objectContaining({ what: expect.stringContaining("commit it or delete it") }),
    );
    await eventually("the stack is in sync", async () => (await stack.pass()).inSync);

    await run(stack, "delete service/api secret/extra hpa/api");
    await stack.commit({ "flags.yaml": JSON.stringify(flags?.live) });
    expect(await untilListed(stack, 0)).toEqual([]);
  });
});
