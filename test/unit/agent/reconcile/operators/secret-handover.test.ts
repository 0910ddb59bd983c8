import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { OperatedStack, resource } from "../../../../support/drift/operated-stack.ts";
import { withMetadata } from "../../../../support/manifests/kube-manifests.ts";
import { consumer } from "../../../../support/restarts/fake-restart-stack.ts";

const SEALED = "SealedSecret.bitnami.com";
const EXTERNAL = "ExternalSecret.external-secrets.io";
const VAULT = "VaultStaticSecret.secrets.hashicorp.com";
const DESTINATION = { name: "db", create: true };
const KEY = "Secret/shop/db";
const SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "db" }, data: { a: "YQ==" } };
const WEB = consumer("web", "db");
const READY = {
  conditions: ["Ready", "Synced"].map((type) => ({ type, status: "True" })),
  observedGeneration: 1,
};

async function open(secret: JsonObject = SECRET): Promise<OperatedStack> {
  const stack = new OperatedStack();
  await stack.commit(WEB, secret);
  return stack;
}

function ownerOf(stack: OperatedStack): string | undefined {
  return labelOf(stack.live(KEY), "lockstep.dev/stack");
}

test.each([
  [EXTERNAL, {}, []],
  [SEALED, {}, []],
  ["Certificate.cert-manager.io", { secretName: "db" }, []],
  [VAULT, { destination: { ...DESTINATION, overwrite: true } }, []],
  [EXTERNAL, {}, [[WEB]]],
  [EXTERNAL, {}, [[WEB, SECRET, resource(EXTERNAL, "db")]]],
])("a Secret is released once %s has taken it over (%#)", async (kind, spec, earlierCommits) => {
  const stack = await open();
  const uid = uidOf(stack.live(KEY));
  for (const manifests of earlierCommits) await stack.commit(...manifests);
  await stack.commit(WEB, resource(kind, "db", spec));
  expect(stack.status.orphans).toMatchObject([{ id: KEY, action: "keep" }]);
  expect(ownerOf(stack)).toBeDefined();

  await stack.report(`${kind}/shop/db`, READY);
  await stack.settle(60_000);
  expect([ownerOf(stack), uidOf(stack.live(KEY))]).toEqual([undefined, uid]);
  expect([stack.status.orphans, stack.status.inSync, stack.rollouts()]).toEqual([[], true, 0]);
  await stack.editAs("operator", KEY, { data: { a: "Yg==" } });
  expect(objectAt(stack.live(KEY), "data")).toEqual({ a: "Yg==" });
});

test.each([
  ["Ingress.networking.k8s.io", { tls: [{ secretName: "db" }] }],
  [
    "Gateway.gateway.networking.k8s.io",
    { listeners: [{ tls: { certificateRefs: [{ name: "db" }] } }] },
  ],
])(
  "a Secret that an %s asks cert-manager for is released once it is issued",
  async (kind, spec) => {
    const stack = await open();
    const annotations = { "cert-manager.io/cluster-issuer": "acme" };
    await stack.commit(WEB, withMetadata(resource(kind, "web", spec), { annotations }));
    expect(stack.status.orphans).toMatchObject([{ id: KEY, action: "keep" }]);
    const mark = { "cert-manager.io/certificate-name": "db" };
    await stack.editAs("cert-manager", KEY, { metadata: { annotations: mark } });
    expect([ownerOf(stack), stack.deletes, stack.status.orphans]).toEqual([undefined, [], []]);
  },
);

test.each([{ target: { name: "other" } }, { target: { manifest: { kind: "ConfigMap" } } }])(
  "a Secret that is not taken over is pruned when its producer changes to %j",
  async (spec) => {
    const stack = new OperatedStack();
    await stack.commit(SECRET);
    await stack.commit(resource(EXTERNAL, "db"));
    expect(stack.deletes).toEqual([]);
    await stack.commit(resource(EXTERNAL, "db", spec));
    expect(stack.deletes).toMatchObject([{ ref: { id: { kind: "Secret" } } }]);
  },
);

test.each([
  [SEALED, {}, {}, "kubectl annotate secret db -n shop sealedsecrets.bitnami.com/managed=true"],
  [VAULT, { destination: DESTINATION }, {}, "set spec.destination.overwrite: true"],
  [EXTERNAL, {}, { immutable: true }, "it is immutable"],
  [EXTERNAL, { target: { template: { type: "kubernetes.io/tls" } } }, {}, "its type cannot change"],
])("the status says why %s %j cannot take over %j", async (kind, spec, fields, advice) => {
  const stack = await open({ ...SECRET, ...fields });
  await stack.commit(WEB, resource(kind, "db", spec));
  expect(stack.status.orphans[0]?.reason).toContain(advice);
});

test("a SealedSecret that is refused a Secret from outside Git says what to do", async () => {
  const stack = new OperatedStack();
  await stack.commit(resource(SEALED, "db"));
  const message = `failed update: Resource "db" already exists and is not managed by SealedSecret`;
  const conditions = [{ type: "Synced", status: "False", message }];
  await stack.report(`${SEALED}/shop/db`, { conditions, observedGeneration: 1 });
  expect(stack.status.objects[0]?.conditions).toContainEqual(
    expect.objectContaining({
      type: "ActionRequired",
      message: expect.stringContaining("kubectl annotate secret db"),
    }),
  );
});

test("a revert takes the Secret back, and waits while the operator would delete it", async () => {
  const stack = await open();
  const producer = `${EXTERNAL}/shop/db`;
  await stack.commit(WEB, resource(EXTERNAL, "db", { target: { deletionPolicy: "Delete" } }));
  await stack.report(producer, READY);
  // Without a template, External Secrets copies the resource's labels and annotations.
  const { labels = {}, annotations = {} } = objectAt(stack.live(producer), "metadata") ?? {};
  const written = { metadata: { labels, annotations }, data: { a: "Yg==" } };
  await stack.editAs("externalsecrets.external-secrets.io/db", KEY, written);

  await stack.commit(WEB, SECRET);
  expect(stack.status.orphans[0]?.reason).toContain("kubectl patch externalsecret db -n shop");
  await stack.editAs("kubectl-patch", producer, { spec: { target: { deletionPolicy: "Retain" } } });
  expect(stack.deletes).toMatchObject([
    { ref: { id: { kind: "ExternalSecret" } }, keepsDependents: true },
  ]);
  expect([objectAt(stack.live(KEY), "data"), stack.status.inSync]).toEqual([SECRET.data, true]);
});

test.each([
  [VAULT, { destination: DESTINATION }, undefined],
  [EXTERNAL, { target: { name: "db" } }, true],
])("a VaultStaticSecret leaves its Secret to a new %s %j: %s", async (kind, spec, keepsSecret) => {
  const stack = new OperatedStack();
  await stack.commit(resource(VAULT, "old", { destination: DESTINATION }));
  await stack.commit(resource(kind, "new", spec));
  expect(stack.deletes.map(({ keepsDependents }) => keepsDependents)).toEqual([keepsSecret]);
});
