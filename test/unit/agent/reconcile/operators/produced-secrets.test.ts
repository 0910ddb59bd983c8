import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { OperatedStack, resource } from "../../../../support/drift/operated-stack.ts";
import { configMapManifest } from "../../../../support/manifests/kube-manifests.ts";
import { codesOf } from "../../../../support/plan/message-codes.ts";
import { fromSecret, podWithEnv } from "../../../../support/plan/restart-fixture.ts";
import { workload } from "../../../../support/restarts/fake-restart-stack.ts";

const SEALED = "SealedSecret.bitnami.com";
const EXTERNAL = "ExternalSecret.external-secrets.io";
const CERTIFICATE = "Certificate.cert-manager.io";
const OTHER = configMapManifest("other", { a: "b" });

function web(hostname = "first", reference: JsonObject = {}): JsonObject {
  return workload("web", { ...podWithEnv(fromSecret("db", reference)), hostname });
}

function statusOf(kind: string, generation: number, status = "True"): JsonObject {
  const conditions = [{ type: kind === SEALED ? "Synced" : "Ready", status }];
  return kind === EXTERNAL
    ? { conditions, syncedResourceVersion: `${generation}-abc` }
    : { conditions, observedGeneration: generation };
}

async function open(
  kind: string,
  consumer = web(),
  name = "db",
  spec: JsonObject = {},
): Promise<OperatedStack> {
  const stack = new OperatedStack();
  await stack.commit(OTHER, consumer, resource(kind, name, spec));
  stack.putSecret("db", "first");
  await stack.report(`${kind}/shop/${name}`, statusOf(kind, 1));
  return stack;
}

test.each([
  [SEALED, "db", {}, true],
  [SEALED, "unused", {}, false],
  [EXTERNAL, "db", {}, true],
  [EXTERNAL, "a", { target: { name: "db" } }, true],
  [EXTERNAL, "db", { target: { name: "unused" } }, false],
  [EXTERNAL, "db", { target: { creationPolicy: "None" } }, false],
  [CERTIFICATE, "a", { secretName: "db" }, true],
])(
  "the prune of %s %s with %j waits for the consumer and its pod: %s",
  async (kind, name, spec, waits) => {
    const stack = await open(kind, web(), name, spec);
    await stack.commit(OTHER, web());
    expect(stack.status.inSync).toBe(!waits);
    await stack.commit(OTHER);
    await stack.confirmPrune();
    expect(stack.deletes).toHaveLength(waits ? 1 : 2);
    stack.cluster.remove("Pod/shop/web-0");
    await stack.settle(60_000);
    expect(stack.deletes).toHaveLength(2);
  },
);

test("a custom resource that names the Secret holds the prune of its producer", async () => {
  const apicast = resource("APIcast.apps.3scale.net", "a", {
    embeddedConfigurationSecretRef: { name: "db" },
  });
  const stack = await open(SEALED, apicast);
  await stack.commit(OTHER, apicast);
  expect(codesOf(stack.status.orphans[0]?.why)).toContain("DependentInGit(");
});

test.each([SEALED, EXTERNAL])(
  "pods roll once, after a changed %s has written its Secret",
  async (kind) => {
    const stack = await open(kind);
    await stack.commit(OTHER, web("second"), resource(kind, "db", { value: 2 }));
    await stack.report(`${kind}/shop/db`, statusOf(kind, kind === SEALED ? 2 : 1, "False"));
    expect(stack.rollouts()).toBe(0);
    stack.putSecret("db", "second");
    await stack.report(`${kind}/shop/db`, statusOf(kind, 2));
    expect([stack.rollouts(), stack.status.inSync]).toEqual([1, true]);
  },
);

test.each([
  ["fails to refresh", {}, "False"],
  ["is written only once", { refreshPolicy: "CreatedOnce" }, "True"],
  ["is never refreshed", { refreshInterval: "0s" }, "True"],
])("an ExternalSecret that %s holds no consumer", async (_, spec, ready) => {
  const stack = await open(EXTERNAL);
  await stack.report(`${EXTERNAL}/shop/db`, statusOf(EXTERNAL, 1, ready));
  await stack.commit(OTHER, web("second"), resource(EXTERNAL, "db", spec));
  expect(stack.rollouts()).toBe(1);
});

test.each([
  ["acme", "a", true],
  ["selfSigned", "a", false],
  ["selfSigned", "outside-git", true],
])(
  "with an issuer of type %s, the consumer starts before a Certificate from %s is ready: %s",
  async (type, name, starts) => {
    const stack = new OperatedStack();
    const certificate = resource(CERTIFICATE, "a", { secretName: "db", issuerRef: { name } });
    await stack.commit(
      web("first", { optional: true }),
      certificate,
      resource("Issuer.cert-manager.io", "a", { [type]: {} }),
    );
    await stack.report("Issuer.cert-manager.io/shop/a", statusOf(CERTIFICATE, 1));
    expect(stack.cluster.writes().includes("apply StatefulSet.apps/shop/web")).toBe(starts);
  },
);

test.each([true, false])(
  "while the store is not ready, a consumer starts if its Secret is optional: %s",
  async (optional) => {
    const stack = new OperatedStack();
    const store = resource("SecretStore.external-secrets.io", "vault");
    await stack.commit(
      web("first", { optional }),
      store,
      resource(EXTERNAL, "db", { secretStoreRef: { name: "vault" } }),
    );
    expect(stack.cluster.writes().includes("apply StatefulSet.apps/shop/web")).toBe(optional);
  },
);

test("a replaced producer leaves its Secret to the successor, for which the consumer waits", async () => {
  const stack = await open(SEALED);
  await stack.commit(OTHER, web("second"), resource(EXTERNAL, "db"));
  expect(stack.deletes).toMatchObject([
    { ref: { id: { kind: "SealedSecret" } }, keepsDependents: true },
  ]);
  expect(stack.rollouts()).toBe(0);
});

test.each([
  ["has never read its secret", {}, false],
  ["only fails to refresh", { secretMAC: "bWFj" }, true],
])("the consumer of a VaultStaticSecret that %s (%j) starts: %s", async (_, fields, starts) => {
  const kind = "VaultStaticSecret.secrets.hashicorp.com";
  const stack = new OperatedStack();
  await stack.commit(web(), resource(kind, "a", { destination: { name: "db", create: true } }));
  const conditions = [{ type: "Ready", status: "False" }];
  await stack.report(`${kind}/shop/a`, { conditions, lastGeneration: 1, ...fields });
  expect(stack.cluster.writes().includes("apply StatefulSet.apps/shop/web")).toBe(starts);
});
