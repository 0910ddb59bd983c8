import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { configMapText, type FakeStack } from "../../../support/agent/fake-stack.ts";
import {
  commitAndRunPasses,
  installStack,
  runPasses,
} from "../../../support/manifests/dropped-kinds.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const DENIAL =
  'User "system:serviceaccount:agents:lockstep" cannot patch resource "secrets" in API group "" in the namespace "shop"';
const BEFORE = { "a.yaml": configMapText("a", "1"), "old.yaml": configMapText("old", "1") };
const SECRET = "{ apiVersion: v1, kind: Secret, metadata: { name: s } }";
const AFTER = { "a.yaml": configMapText("a", "2"), "s.yaml": SECRET };

function valueOf({ cluster }: FakeStack, name: string): string | undefined {
  return textAt(cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`)), "data", "x");
}

function denyWrites({ cluster }: FakeStack, message = DENIAL, id = /Secret\/\w+\/s$/): void {
  cluster.onRequest = (line) => {
    if (/^(?:apply|dry-run) /.test(line) && id.test(line)) {
      throw new ClusterError("forbidden", message);
    }
  };
}

function denyLists({ cluster }: FakeStack): void {
  cluster.listErrorMessage = DENIAL;
  cluster.unlistableKinds.add("Secret");
}

test.each([
  ["list", denyLists],
  ["write", denyWrites],
])(
  "a commit with an object that the stack may not %s waits whole for the right",
  async (_, deny) => {
    const fake = await installStack(BEFORE);
    deny(fake);
    await commitAndRunPasses(fake, AFTER);
    await runPasses(fake, 10);
    expect(valueOf(fake, "a")).toBe("1");
    expect(valueOf(fake, "old")).toBe("1");
    expect(fake.reconciler.status.objects[0]?.blockers).toMatchObject([
      { reason: "MissingRight", to: "Secret/shop/s", have: expect.stringContaining(DENIAL) },
    ]);

    fake.cluster.unlistableKinds.clear();
    fake.cluster.onRequest = () => undefined;
    await runPasses(fake, 20);
    expect(valueOf(fake, "a")).toBe("2");
    expect(valueOf(fake, "old")).toBeUndefined();
  },
);

test("a take-over and a revert go on meanwhile", async () => {
  const fake = await installStack(BEFORE);
  fake.cluster.put(configMapManifest("b", { x: "0" }, { namespace: "shop" }));
  denyWrites(fake);
  await commitAndRunPasses(fake, { ...AFTER, "b.yaml": configMapText("b", "1") });
  expect(valueOf(fake, "b")).toBe("1");
  fake.cluster.remove("ConfigMap/shop/a");
  await runPasses(fake, 2);
  expect(valueOf(fake, "a")).toBe("1");
});

test("a pre-hook does not run for a held commit", async () => {
  const hook = JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate", annotations: { "helm.sh/hook": "pre-upgrade" } },
  });
  const fake = await installStack({ ...BEFORE, "hook.yaml": hook });
  denyWrites(fake);
  await commitAndRunPasses(fake, { ...AFTER, "hook.yaml": hook });
  expect(fake.cluster.writes()).not.toContain("apply Job.batch/shop/migrate");
  fake.cluster.onRequest = () => undefined;
  await runPasses(fake, 12);
  expect(fake.cluster.writes()).toContain("apply Job.batch/shop/migrate");
});

test("a commit that drops the denied object is applied at once", async () => {
  const fake = await installStack(BEFORE);
  denyWrites(fake);
  await commitAndRunPasses(fake, AFTER);
  fake.source.commit({ "a.yaml": AFTER["a.yaml"] });
  await runPasses(fake, 1);
  expect(valueOf(fake, "a")).toBe("2");
});

test("a right that only an unchanged object needs holds nothing", async () => {
  const fake = await installStack({ ...BEFORE, "s.yaml": SECRET });
  denyLists(fake);
  await commitAndRunPasses(fake, AFTER);
  expect(valueOf(fake, "a")).toBe("2");
});

test("a refusal by admission, which has the same code, holds nothing else", async () => {
  const fake = await installStack(BEFORE);
  denyWrites(fake, "error looking up service account");
  await commitAndRunPasses(fake, AFTER);
  expect(valueOf(fake, "a")).toBe("2");
});

test.each([
  [{ kind: "ServiceAccount", namespace: "agents", name: "lockstep" }, "2"],
  [{ kind: "Group", name: "system:serviceaccounts:agents" }, "2"],
  [{ kind: "ServiceAccount", name: "web" }, "1"],
])("with a new binding for %j, the other object has the value %s", async (subject, value) => {
  const fake = await installStack(BEFORE);
  denyWrites(fake);
  const binding = JSON.stringify({
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { name: "edit" },
    roleRef: { kind: "ClusterRole", name: "edit" },
    subjects: [subject],
  });
  fake.source.commit({ ...AFTER, "binding.yaml": binding });
  await runPasses(fake, 1);
  expect(valueOf(fake, "a")).toBe(value);
});

test.each([
  ["may be created, and so may bring the right", false, "2"],
  ["may not be created either", true, "1"],
])("the denied object is in a new Namespace that %s", async (_, isDenied, value) => {
  const fake = await installStack(BEFORE);
  denyLists(fake);
  if (isDenied) denyWrites(fake, DENIAL, /Namespace/);
  await commitAndRunPasses(fake, {
    ...AFTER,
    "s.yaml": "{ apiVersion: v1, kind: Secret, metadata: { name: s, namespace: cart } }",
    "cart.yaml": "{ apiVersion: v1, kind: Namespace, metadata: { name: cart } }",
  });
  expect(valueOf(fake, "a")).toBe(value);
});
