import { expect, test } from "vitest";
import { textAt } from "../../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../../src/core/model/object/object-id.ts";
import {
  EMPTY_STORED_STATE,
  readStoredState,
  renderStateConfigMap,
  stateConfigMapId,
} from "../../../../../src/core/state/objects/state-config-map.ts";
import {
  configMapText,
  type FakeStack,
  openFakeStack,
} from "../../../../support/agent/fake-stack.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const A = keyFrom("ConfigMap/shop/a");
const STATE = keyFrom("ConfigMap/agents/lockstep-shop");
const SECRET = "{ apiVersion: v1, kind: Secret, metadata: { name: db }, data: { pin: MTIzNA== } }";
const ALLOW_TUNER = ['ownership: { allow: [{ manager: tuner, paths: ["/data/x"] }] }'];

async function settle(fake: FakeStack): Promise<void> {
  for (let pass = 0; pass < 3; pass += 1) {
    await fake.clock.advance(10_000);
    await fake.reconciler.source.fetch();
    await fake.reconciler.pass();
  }
}

async function install(
  files: Record<string, string> = {},
  config: string[] = [],
): Promise<FakeStack> {
  const fake = openFakeStack({ config });
  fake.source.commit({
    "a.yaml": configMapText("a", "1"),
    "b.yaml": configMapText("b", "1"),
    ...files,
  });
  await settle(fake);
  return fake;
}

/** Restarts the agent, and returns the names of the objects that it dry-runs. */
async function restartAndListDryRuns(
  previous: FakeStack,
  config: string[] = [],
): Promise<readonly (string | undefined)[]> {
  previous.cluster.requests.length = 0;
  await settle(openFakeStack({ reuseFrom: previous, config }));
  return previous.cluster.requests
    .filter((line) => line.startsWith("dry-run"))
    .map((line) => line.split("/").at(-1));
}

function edit(
  { cluster }: FakeStack,
  key: ObjectKey,
  patch: string,
  manager = "kubectl-edit",
): void {
  cluster.put(editObject(cluster.objects.get(key) ?? {}, manager, yaml(patch)));
}

test("restarts with nothing changed make no dry run and no write", async () => {
  const fake = await install();
  expect([
    await restartAndListDryRuns(fake),
    fake.cluster.writes(),
    await restartAndListDryRuns(fake),
  ]).toEqual([[], [], []]);
});

test.each<[string, (fake: FakeStack) => void]>([
  ["a changed value", (fake) => edit(fake, A, "data: { x: '9' }")],
  ["a removed field", (fake) => edit(fake, A, "data: { x: null }")],
  ["an added field", (fake) => edit(fake, A, "data: { y: '9' }")],
  [
    "an edit that left managedFields alone",
    ({ cluster }) => cluster.put({ ...cluster.objects.get(A), data: { x: "9" } }),
  ],
  ["a deletion", ({ cluster }) => cluster.remove(A)],
])("%s while the agent was down is reverted", async (_, change) => {
  const fake = await install();
  change(fake);
  expect(await restartAndListDryRuns(fake)).not.toContain("b");
  expect(fake.cluster.objects.get(A)?.["data"]).toEqual({ x: "1" });
});

test("the removal of a field that an allowed manager owned is reverted", async () => {
  const fake = await install({}, ALLOW_TUNER);
  edit(fake, A, "data: { x: '9' }", "tuner");
  await settle(fake);
  edit(fake, A, "data: { x: null }");
  await restartAndListDryRuns(fake, ALLOW_TUNER);
  expect(fake.cluster.objects.get(A)?.["data"]).toEqual({ x: "1" });
});

// A receipt is a stored digest that spares an unchanged object its dry run after a restart.
test.each(["null", "not receipts"])(
  "missing or corrupt receipts (`receipts: %s`) cause one dry run per object, on the first restart only",
  async (value) => {
    const fake = await install();
    edit(fake, STATE, `data: { receipts: ${value} }`);
    expect([await restartAndListDryRuns(fake), await restartAndListDryRuns(fake)]).toEqual([
      ["a", "b"],
      [],
    ]);
  },
);

test("changed ownership rules invalidate the receipts", async () => {
  expect(await restartAndListDryRuns(await install(), ALLOW_TUNER)).toEqual(["a", "b"]);
});

// The agent creates its digest keys only once a workload uses a Secret or ConfigMap.
test("without a digest key, nothing derived from a Secret is stored", async () => {
  const fake = await install({ "db.yaml": SECRET });
  // A receipt has ten characters, and only the two ConfigMaps have one.
  expect(textAt(fake.cluster.objects.get(STATE), "data", "receipts")).toHaveLength(20);
  expect(await restartAndListDryRuns(fake)).toEqual(["db"]);
});

test("a hook's Job gets no receipt, because it is never checked for drift", async () => {
  const job = manifest("Job.batch/shop/migrate", {
    annotations: { "helm.sh/hook": "post-install" },
    spec: "template: { spec: { containers: [{ name: job, image: job }] } }",
  });
  const fake = await install({ "job.yaml": JSON.stringify(job.body) });
  expect(fake.cluster.objects.has("Job.batch/shop/migrate")).toBe(true);
  expect(textAt(fake.cluster.objects.get(STATE), "data", "receipts")).toHaveLength(20);
});

test("the receipt of a Secret matches only with the digest key that created it", async () => {
  const web = manifest("Deployment.apps/shop/web", {
    spec: "template: { spec: { containers: [{ name: web, image: web, envFrom: [{ secretRef: { name: db } }] }] } }",
  });
  const fake = await install({ "db.yaml": SECRET, "web.yaml": JSON.stringify(web.body) });
  expect(await restartAndListDryRuns(fake)).toEqual([]);
  fake.cluster.remove("Secret/agents/lockstep-digest-keys");
  expect(await restartAndListDryRuns(fake)).toEqual(["db"]);
});

// The state ConfigMap holds at most 1,000,000 bytes. Only whole receipts fill the remaining room.
test.each([
  [10_000, 400_000],
  [699_992, 300_000],
])(
  "with %i bytes of hook runs, the receipts of 40,000 objects are limited to %i bytes",
  (hookBytes, expected) => {
    const state = {
      ...EMPTY_STORED_STATE,
      hooks: "h".repeat(hookBytes),
      receipts: "r".repeat(400_000),
    };
    const body = renderStateConfigMap(state, {
      id: stateConfigMapId("shop", "agents"),
      stack: "shop",
      applySetId: "",
      version: "",
    });
    expect(readStoredState(body).receipts).toHaveLength(expected);
  },
);
