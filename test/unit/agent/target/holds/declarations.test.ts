import { assert, expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { type JsonObject, textAt } from "../../../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../../../src/core/state/records/rollout-history.ts";
import { chooseRollback } from "../../../../../src/core/state/rollback/rollback-target.ts";
import { child, PARENT } from "../../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { dataObject } from "../../../../support/agent/flux-inputs.ts";
import { liveValue, stateText } from "../../../../support/agent/pins.ts";

const otherUrl = "https://git.example/team/other";
/** Denies rollouts from 00:20 to 00:25. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "20 0 * * *", duration: "5m" };
const FREEZE_START_MS = 20 * 60_000;

/** Declares the child `web`, which reads `path` in the other repository, with the variable `X`. */
function declareWeb(X: string, path = "one") {
  const spec = { source: { url: otherUrl, path }, substitute: { vars: { X } } };
  return { "clusters/prod/web.yaml": stackDocument("web", spec) };
}

function parentFilesWith(value: string) {
  return { "clusters/prod/own.yaml": configMapText("own", value) };
}

async function runProd(settings: JsonObject = {}, files = {}) {
  const children = { from: ["lockstep", "flux"], allow: { repositories: [otherUrl] } };
  const agent = await runParent({ ...parentFilesWith("1"), ...files }, { children, ...settings });
  agent.repository("other").commit({
    "one/b.yaml": configMapText("b", "one ${X}"),
    "two/b.yaml": configMapText("b", "two ${X}"),
  });
  function records(stack = "prod") {
    return parseRollouts(stateText(agent.cluster, stack, "rollouts"));
  }
  return {
    ...agent,
    records,
    value: (name = "b") => liveValue(agent.cluster, `shop/${name}`),
    async rollBack(stack = "prod"): Promise<void> {
      const nowMs = agent.clock.now();
      const choice = chooseRollback({ stack, records: records(stack), reason: "", nowMs });
      assert(choice.kind === "chosen");
      await agent.editState(stack, { rollback: JSON.stringify(choice.rollback) });
      await agent.clock.advance(20_000);
    },
  };
}

test("a rollback keeps a child in another repository that an earlier commit added", async () => {
  const prod = await runProd();
  await prod.push(declareWeb("a"));
  await prod.push(parentFilesWith("bad"));
  await prod.rollBack();
  expect([prod.value("own"), prod.value(), prod.deletes()]).toEqual(["1", "one a", []]);
});

test.each([
  ["variables", declareWeb("b")],
  ["path", declareWeb("a", "two")],
])(
  "a change of the %s of a child in another repository is a rollout of the parent, but a comment is not",
  async (_, change) => {
    const prod = await runProd();
    await prod.push(declareWeb("a"));
    const commit = await prod.push(change);
    await prod.restart({ "clusters/prod/web.yaml": `# Why\n${change["clusters/prod/web.yaml"]}` });
    expect(prod.records()[0]).toMatchObject({ number: 3, commit, outcome: "succeeded" });
    await prod.rollBack();
    expect(prod.value()).toBe("one a");
    await prod.push(declareWeb("c"));
    expect([prod.value(), prod.statusOf("prod")?.inSync]).toEqual(["one c", true]);
  },
);

test("a changed declaration that has a secret is a rollout, and the secret is in no digest", async () => {
  const digests = [];
  for (const TOKEN of ["first-s3cr3t-value", "other-s3cr3t-value"]) {
    const prod = await runProd({ substitute: { from: [{ kind: "Secret", name: "vars" }] } });
    const secret = dataObject("Secret", "vars", { TOKEN });
    const metadata = { name: "vars", namespace: "shop", uid: "vars", resourceVersion: "1" };
    prod.cluster.put({ ...secret, metadata });
    await prod.restart();
    await prod.push(declareFlux("one"));
    const commit = await prod.push(declareFlux("two"));
    await prod.push({ "clusters/prod/README.md": "unrelated" });
    const { toolObjects } = prod.stackOf("prod")?.source.active?.declarations ?? {};
    expect(toolObjects?.flatMap(({ secrets = [] }) => secrets)).toContain(TOKEN);
    expect(prod.records()[0]).toMatchObject({ commit, outcome: "succeeded" });
    // `declarations` is the digest of the children's declarations.
    digests.push(prod.records()[0]?.declarations);
  }
  expect(digests).toEqual([expect.any(String), digests[0]]);
});

function declareFlux(path: string) {
  return {
    "clusters/prod/web.yaml": [
      "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: { name: other }",
      `spec: { url: "${otherUrl}", ref: { branch: main } }\n---`,
      "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: { name: web }",
      `spec:\n  path: ${path}\n  prune: true\n  targetNamespace: shop`,
      "  sourceRef: { kind: GitRepository, name: other }",
      '  postBuild: { substitute: { X: "${TOKEN}" } }',
    ].join("\n"),
  };
}

test("a parent's commit fails if its declaration breaks a child in another repository, but not if the child's own commit does", async () => {
  const prod = await runProd();
  const apply = prod.cluster.apply.bind(prod.cluster);
  prod.cluster.apply = async (request) => {
    if (textAt(request.body, "data", "x")?.endsWith("bad") !== true) return apply(request);
    throw new ClusterError("invalid", "x is not allowed");
  };
  await prod.push(declareWeb("a"));
  await prod.push(declareWeb("bad"));
  await prod.restart(parentFilesWith("2"));
  const failed = { outcome: "failed", cause: expect.stringMatching(/^stack web: .*not allowed/) };
  expect(prod.records().slice(0, 2)).toMatchObject([
    { outcome: "succeeded", partial: true },
    failed,
  ]);
  await prod.push(declareWeb("b"));
  prod.repository("other").commit({ "one/b.yaml": configMapText("b", "bad") });
  await prod.push(parentFilesWith("3"));
  expect(prod.records().slice(0, 2)).toMatchObject([
    { number: 6, outcome: "succeeded" },
    { outcome: "succeeded" },
  ]);
});

test("during a deny window, a child keeps the declaration that it had before the window began", async () => {
  const prod = await runProd({ windows: [FREEZE] });
  await prod.push(declareWeb("a"));
  await prod.clock.advance(FREEZE_START_MS - prod.clock.now());
  await prod.restart(declareWeb("b"));
  expect([prod.value(), prod.statusOf("prod")?.window]).toEqual(["one a", expect.anything()]);
});

test("a parent that only observes records no rollout for a new declaration", async () => {
  const prod = await runProd();
  await prod.install({ prod: { ...prod.prod, mode: "observe" } });
  await prod.push(declareWeb("a"));
  expect(prod.records()).toHaveLength(1);
});

test("a parent whose state has no rollouts, as from an earlier release, records its current state as succeeded", async () => {
  const prod = await runProd();
  await prod.push(declareWeb("a"));
  await prod.uninstall();
  for (const name of ["prod", "web"]) await prod.editState(name, { rollouts: "" });
  await prod.restart();
  expect(prod.records()).toMatchObject([{ trigger: "found", outcome: "succeeded" }]);
});

test.each([
  ["a grandchild", { "db/a.yaml": configMapText("db", "2") }],
  ["a child in another repository", declareWeb("a")],
])(
  "the top-level stack's rollout record is stored before the first write of %s",
  async (_, change) => {
    const prod = await runProd({}, { ...child("team", PARENT), ...child("db", {}, "team") });
    const storedCommits: unknown[] = [];
    // The parent's own pass is slower than its children's.
    const { planning } = prod.stackOf("prod") ?? assert.fail();
    const plan = planning.plan.bind(planning);
    planning.plan = async (...parameters) => {
      await new Promise<void>((resolve) => {
        prod.clock.after(2_000, resolve);
      });
      return plan(...parameters);
    };
    prod.cluster.onRequest = (line) => {
      if (line.startsWith("apply ConfigMap/shop/")) storedCommits.push(prod.records()[0]?.commit);
    };
    const commit = await prod.push(change);
    expect([storedCommits, prod.records().length]).toEqual([[commit], 2]);
  },
);

const TEAMS = {
  ...child("old", PARENT),
  ...child("new", { ...PARENT, windows: [FREEZE] }),
  ...child("db", {}, "old"),
};
const MOVE_DB_TO_NEW_PARENT = { "old/db.yaml": null, ...child("db", {}, "new") };

test("a child that moves to a parent in a deny window is not removed while that parent is held", async () => {
  const prod = await runProd({}, TEAMS);
  await prod.clock.advance(FREEZE_START_MS - prod.clock.now());
  await prod.push(MOVE_DB_TO_NEW_PARENT);
  expect(prod.deletes()).toEqual([]);
  await prod.restart();
  expect(prod.value("db")).toBe("1");
  await prod.clock.advance(300_000);
  expect([prod.deletes(), prod.configOf("db")?.parent?.name]).toEqual([[], "new"]);
});

test.each(["prod", "old", "new"])(
  "a child that has moved survives a rollback of %s",
  async (name) => {
    const prod = await runProd({}, TEAMS);
    await prod.push(MOVE_DB_TO_NEW_PARENT);
    await prod.rollBack(name);
    expect([prod.deletes(), prod.statusOf("prod")?.inSync]).toEqual([[], false]);
    await prod.editState(name, { rollback: "" });
    expect([prod.configOf("db")?.parent?.name, prod.statusOf("prod")?.inSync]).toEqual([
      "new",
      true,
    ]);
  },
);

test("a child that is removed from Git while it is rolled back is pruned", async () => {
  const prod = await runProd({}, child("db"));
  await prod.push({ "db/a.yaml": configMapText("db", "2") });
  await prod.rollBack("db");
  await prod.push({ "clusters/prod/db.yaml": null });
  await prod.clock.advance(20_000);
  expect([prod.value("db"), prod.statusOf("prod")?.inSync]).toEqual([undefined, true]);
});

test("a parent whose pinned commit is lost removes no child, and is not in sync", async () => {
  const prod = await runProd({}, child("db"));
  await prod.push(parentFilesWith("bad"));
  await prod.rollBack();
  prod.repository("prod").removeCommit(prod.firstCommit);
  await prod.restart();
  await prod.clock.advance(60_000);
  expect([prod.deletes(), prod.value("own"), prod.statusOf("prod")?.inSync]).toEqual([
    [],
    "1",
    false,
  ]);
});
