import { expect, test } from "vitest";
import { reviewPlan } from "../../../../src/core/report/diff/review.ts";
import { AFTER_DB, runTaggedShop, tagged } from "../../../support/agent/tagged-shop.ts";

function shop(db: string, api: string, options = {}, annotations = AFTER_DB) {
  return {
    "apps/shop/db.json": tagged("db", db, options),
    "apps/shop/api.json": tagged("api", api, { annotations, ...options }),
  };
}

function warningsOf(agent): readonly string[] {
  return agent.statusOf("shop").lints.flatMap(({ objects, what }) => (objects ? what : []));
}

const LABELLED = { podMetadata: { labels: { app: "api", "app.kubernetes.io/version": "1.1.0" } } };

test("a gate between hashes says what it still guarantees, and what to add", async () => {
  const agent = await runTaggedShop(shop("sha-9f2c1de", "sha-9f2c1de"));
  expect(warningsOf(agent)).toMatchInlineSnapshot(`
    [
      "StatefulSet.apps/shop/api: its gate @lockstep compares nothing, because neither it nor its target has a version such as 1.2.3. It still waits for the rollout of its target and goes back first in a revert, but nothing holds a commit that changes only one of the two. To compare versions, annotate the pod templates with lockstep.dev/version: "1.2.3". To keep only the order, write lockstep.dev/after: StatefulSet.apps/shop/db@rolled-out",
    ]
  `);
  expect(agent.statusOf("shop").inSync).toBe(true);
});

test("a sidecar that is listed first is named, with the annotation to add", async () => {
  const agent = await runTaggedShop(shop("1.1.0", "1.1.0", { sidecars: ["envoy:v1.30.1"] }));
  await agent.release(shop("1.1.0", "1.2.0", { sidecars: ["envoy:v1.30.1"] }));
  expect(warningsOf(agent)).toMatchInlineSnapshot(`
    [
      "StatefulSet.apps/shop/db takes its version from container envoy, so its gates miss the image of db. Rollouts and reverts keep their order, but nothing holds a commit that changes only one of the two. To compare versions, name the main container in its pod template, with the annotation kubectl.kubernetes.io/default-container: db",
      "StatefulSet.apps/shop/api takes its version from container envoy, so its gates miss the image of api. Rollouts and reverts keep their order, but nothing holds a commit that changes only one of the two. To compare versions, name the main container in its pod template, with the annotation kubectl.kubernetes.io/default-container: api",
    ]
  `);
});

test.each([
  ["a build suffix", (tag) => shop("1.4.0-41", `1.4.0-4${tag}`), shop("1.5.0", "1.5.0")],
  [
    "a label that stays",
    (tag) => ({
      ...shop("1.1.0", "1.1.0"),
      "apps/shop/api.json": tagged("api", `1.${tag}.0`, { ...LABELLED, annotations: AFTER_DB }),
    }),
    shop("1.2.0", "1.2.0"),
  ],
])(
  "an image that changes with %s is reported through a restart, until the version follows",
  async (_, at, fixed) => {
    const agent = await runTaggedShop(at(1));
    expect(warningsOf(agent)).toEqual([]);
    await agent.release(at(2));
    await agent.restart();
    expect(warningsOf(agent)).toEqual([
      expect.stringMatching(/api has the same version with a new image .* lockstep.dev\/version/),
    ]);
    await agent.release(fixed);
    expect(warningsOf(agent)).toEqual([]);
  },
);

const ROLLED_OUT = { "lockstep.dev/after": "StatefulSet.apps/shop/db" };

function withMain(name: string, sidecar: string, annotations = {}) {
  const podMetadata = { annotations: { "kubectl.kubernetes.io/default-container": name } };
  return tagged(name, "1.1.0", { sidecars: [sidecar], podMetadata, annotations });
}

test.each([
  ["semver", shop("1.1.0", "1.1.0"), shop("1.2.0", "1.2.0")],
  [
    "hashes behind @rolled-out",
    shop("sha-1", "sha-1", {}, ROLLED_OUT),
    shop("sha-2", "sha-2", {}, ROLLED_OUT),
  ],
  ["a rebuild of the same tag", shop("1.1.0@sha256:aa", "1.1.0"), shop("1.1.0@sha256:bb", "1.1.0")],
  [
    "a new sidecar beside a named main container",
    ...["envoy:v1.30.1", "envoy:v1.31.0"].map((sidecar) => ({
      "apps/shop/db.json": withMain("db", sidecar),
      "apps/shop/api.json": withMain("api", sidecar, AFTER_DB),
    })),
  ],
])("there is no warning for %s", async (_, first, second) => {
  const agent = await runTaggedShop(first);
  await agent.release(second);
  expect(warningsOf(agent)).toEqual([]);
});

test("a preview shows the warning only if it changes one of the gate's objects", async () => {
  const status = (await runTaggedShop(shop("sha-9f2c1de", "sha-9f2c1de"))).statusOf("shop");
  expect(reviewPlan(status).notes).toEqual([]);
  const objects = status.objects.map((each) => ({
    ...each,
    action: each.id.endsWith("/db") ? "apply" : "keep",
  }));
  expect(reviewPlan({ ...status, objects }).notes).toEqual([
    expect.stringContaining("compares nothing"),
  ]);
});
