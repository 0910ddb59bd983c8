import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn, deployment, service } from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import {
  openTestStack,
  type RegisterCleanup,
  type TestStack,
} from "../../../support/stack/test-stack.ts";
import { commitExactly, commitExactlyAndSync } from "../../../support/stack/whole-commits.ts";

/** The webhook's Service. It is headless, so calls to it fail without any network traffic. */
const SERVICE = service("policy", { clusterIP: "None", ports: [{ port: 443 }] });

const BACKEND_EXEMPTION = {
  objectSelector: { matchExpressions: [{ key: "app", operator: "NotIn", values: ["policy"] }] },
};

function backend(version: string): JsonObject {
  return deployment("policy", {
    metadata: { labels: { app: "policy" } },
    spec: { strategy: { type: "Recreate" } },
    pod: { containers: [{ name: "main", image: `policy:${version}` }] },
  });
}

function rulesFor(group: string, resource: string, operation: string): JsonObject {
  return {
    rules: [
      { apiGroups: [group], apiVersions: ["v1"], operations: [operation], resources: [resource] },
    ],
  };
}

function webhook({ namespace }: TestStack, overrides: JsonObject, type = "Validating"): JsonObject {
  return {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: `${type}WebhookConfiguration`,
    metadata: { name: namespace },
    webhooks: [
      {
        name: "policy.example.org",
        admissionReviewVersions: ["v1"],
        sideEffects: "None",
        clientConfig: { service: { namespace, name: "policy" } },
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
        ...rulesFor("apps", "deployments", "UPDATE"),
        ...overrides,
      },
    ],
  };
}

async function openWithDeadWebhook(
  registerCleanup: RegisterCleanup,
  overrides: JsonObject,
  type?: string,
): Promise<TestStack> {
  const stack = await openTestStack({ registerCleanup });
  await commitExactlyAndSync(stack, SERVICE, backend("1.0.0"), webhook(stack, overrides, type));
  return stack;
}

async function imageOf(stack: TestStack): Promise<string | undefined> {
  const live = await admin().get(addressIn(stack.namespace, backend("")));
  return textAt(live, "spec", "template", "spec", "containers", 0, "image");
}

function deadlockMessages({ objects }: StackStatus): readonly string[] {
  return objects.flatMap(({ conditions }) =>
    conditions.filter(({ type }) => type === "Deadlock").map(({ message }) => message),
  );
}

describeReal("A webhook that is down and intercepts its own backend", () => {
  test.concurrent.for(
    sampleRows(
      [
        { what: "an exemption", type: "Validating", repair: BACKEND_EXEMPTION },
        { what: "other rules", type: "Mutating", repair: rulesFor("", "secrets", "CREATE") },
        { what: "failurePolicy: Ignore", type: "Validating", repair: { failurePolicy: "Ignore" } },
      ],
      ({ what }) => what === "an exemption",
    ),
  )(
    "one sync applies a webhook change ($what) together with the backend fix",
    async ({ type, repair }, { onTestFinished }) => {
      const stack = await openWithDeadWebhook(onTestFinished, {}, type);
      await commitExactlyAndSync(stack, SERVICE, backend("2.0.0"), webhook(stack, repair, type));
      expect(await imageOf(stack)).toBe("policy:2.0.0");
    },
  );

  test.concurrent("a fix of only the backend is reported as a Deadlock until the webhook is removed", async ({
    onTestFinished,
  }) => {
    const stack = await openWithDeadWebhook(onTestFinished, {});
    await commitExactly(stack, SERVICE, backend("2.0.0"), webhook(stack, {}));
    const advice = [expect.stringContaining("in Git, exempt the backend in Validating")];
    expect(deadlockMessages(await stack.preview())).toEqual(advice);
    expect(deadlockMessages(await stack.sync())).toEqual(advice);
    expect(await imageOf(stack)).toBe("policy:1.0.0");

    await commitExactlyAndSync(stack, SERVICE, backend("2.0.0"));
    expect(await imageOf(stack)).toBe("policy:2.0.0");
  });

  test.concurrent("a commit that exempts the backend's pods from the webhook ends the deadlock", async ({
    onTestFinished,
  }) => {
    const podRules = rulesFor("", "pods", "CREATE");
    const stack = await openWithDeadWebhook(onTestFinished, podRules);
    stack.start();
    await commitExactly(stack, SERVICE, backend("2.0.0"), webhook(stack, podRules));
    await stack.until("the deadlock is reported", (status) => deadlockMessages(status).length > 0);

    await commitExactly(
      stack,
      SERVICE,
      backend("2.0.0"),
      webhook(stack, { ...podRules, ...BACKEND_EXEMPTION }),
    );
    await stack.until("the backend runs", ({ inSync }) => inSync);
    expect(deadlockMessages(stack.reconciler.status)).toEqual([]);
  });
});
