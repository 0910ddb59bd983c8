import { expect, test } from "vitest";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const MANIFESTS = `apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  selector: { app: web, track: null }
  ports: [{ port: 80 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations: { note: null }
    spec:
      containers: [{ name: main, image: "web:1.0.0", resources: { limits: { memory: null } } }]
`;

describeReal("keys without a value that kubectl apply has dropped", () => {
  test("stay absent after a take-over, so that a selector matches and no pod restarts", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    await runKubectl(["-n", namespace, "apply", "--validate=false", "-f", "-"], {
      input: MANIFESTS,
    });
    await stack.commit({ "web.yaml": MANIFESTS });
    await passUntil(stack, "in sync", ({ inSync, writes }) => inSync && writes > 0);
    const address = { namespace, name: "web" };
    const service = await admin().find({ ...address, apiVersion: "v1", kind: "Service" });
    expect(service.spec.selector).toEqual({ app: "web" });
    const sets = await runKubectl(["-n", namespace, "get", "replicasets", "-o", "name"]);
    expect(sets.trim().split("\n")).toHaveLength(1);
    expect(stack.reconciler.status.drift).toEqual([]);
  });
});
