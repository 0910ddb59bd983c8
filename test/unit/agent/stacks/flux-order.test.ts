import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { yamlOf } from "../../../support/agent/tool-repository.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const CRASH = { "infra/shipper.yaml": workload("shipper", "1.9") };
const NESTED_CRASH = { "logs/agent.yaml": workload("agent", "1.9") };
const RELEASE = { "web/a.yaml": configMapText("web", "2") };

function dbAfterShipper(gate: string): Record<string, string> {
  const annotations = { "lockstep.dev/after": `StatefulSet.apps/shop/shipper@${gate}` };
  return { "infra/db.yaml": workload("db", "1.1", annotations) };
}

function check(name: string): JsonObject {
  return { healthChecks: [{ kind: "StatefulSet", namespace: "shop", name }] };
}

/** `apps`, which declares `web` and `mail`, depends on `infra`, which declares `logs`. */
async function run(infra: JsonObject = {}, children: JsonObject = {}) {
  const agent = await runParentWithStatefulSets(
    {
      "clusters/prod/all.yaml": yamlOf(
        kustomization("infra", { timeout: "30s", ...infra }),
        kustomization("apps", { dependsOn: [{ name: "infra" }] }),
      ),
      "infra/shipper.yaml": workload("shipper", "1.0"),
      "infra/db.yaml": workload("db", "1.0"),
      "infra/logs.yaml": yamlOf(kustomization("logs")),
      "logs/agent.yaml": workload("agent", "1.0"),
      "apps/web.yaml": yamlOf(kustomization("web")),
      "apps/mail.yaml": yamlOf(kustomization("mail")),
      "web/a.yaml": configMapText("web", "1"),
      "mail/a.yaml": configMapText("mail", "1"),
    },
    { onFailure: {}, children: { from: ["flux"], ...children } },
  );
  return {
    ...agent,
    isReleased: (name = "web") => textAt(agent.find(`shop/${name}`), "data", "x") === "2",
  };
}

test.each<[string, boolean, JsonObject, JsonObject, Record<string, string>]>(
  sampleRows(
    [
      ["without wait", true, {}, {}, CRASH],
      ["below a dependency without wait", true, {}, {}, NESTED_CRASH],
      ["as an invalid child", true, {}, {}, { "logs/agent.yaml": "kind: [" }],
      ["in a child without wait", true, { wait: true }, {}, NESTED_CRASH],
      ["beside what healthChecks names", true, check("db"), {}, CRASH],
      ["in what healthChecks names", false, check("shipper"), {}, CRASH],
      ["that holds another object", true, {}, {}, { ...CRASH, ...dbAfterShipper("ready") }],
      ["at a version gate", false, {}, {}, dbAfterShipper(">=3.0.0")],
      ["with wait", false, { wait: true }, {}, CRASH],
      ["as a rejected object", false, {}, {}, { "infra/x.yaml": configMapText("x", "bad") }],
      ["with waitForRollouts", false, {}, { waitForRollouts: true }, CRASH],
      [
        "with stableFor",
        false,
        {},
        { gates: [{ stacks: ["logs"], stableFor: "1s" }] },
        NESTED_CRASH,
      ],
    ],
    ([title]) => /^with(out)? wait|healthChecks|version gate/.test(title),
  ),
)("an earlier failure %s lets a release pass: %s", async (...row) => {
  const [, passes, infra, children, failure] = row;
  const agent = await run(infra, children);
  await agent.deploy(failure);
  await agent.deploy(RELEASE);
  expect(agent.isReleased()).toBe(passes);
});

test("a change that came with a failure waits for it, through later commits and a restart", async () => {
  const agent = await run();
  await agent.deploy({ ...NESTED_CRASH, ...RELEASE });
  await agent.deploy({ "mail/a.yaml": configMapText("mail", "2") });
  await agent.restart();
  await agent.deploy({ "web/b.yaml": configMapText("b", "1") });
  expect([agent.isReleased(), agent.isReleased("mail")]).toEqual([false, true]);
  await agent.deploy({ "logs/agent.yaml": workload("agent", "1.1") });
  expect(agent.isReleased()).toBe(true);
});

test.each([
  ["1.1", true],
  ["2.9", false],
])(
  "beside an earlier failure, a release waits only for its own companion %s",
  async (tag, passes) => {
    const agent = await run();
    await agent.deploy(CRASH);
    await agent.deploy({ ...RELEASE, "infra/db.yaml": workload("db", tag) });
    expect(agent.isReleased()).toBe(passes);
  },
);

test("a changed declaration, a new child and a removal pass an earlier failure", async () => {
  const agent = await run();
  const role = "{ apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: { name: mail } }";
  await agent.deploy({ "mail/a.yaml": role });
  await agent.deploy({ "apps/own.yaml": configMapText("own", "1") });
  await agent.deploy(CRASH);
  await agent.deploy({
    "apps/web.yaml": yamlOf(kustomization("web", { path: "./next" })),
    "apps/mail.yaml": null,
    "apps/new.yaml": yamlOf(kustomization("new")),
    "next/a.yaml": configMapText("web", "2"),
    "new/a.yaml": configMapText("new", "2"),
  });
  expect([agent.isReleased(), agent.isReleased("new")]).toEqual([true, true]);
  expect(agent.deletes()).toContain("Role.rbac.authorization.k8s.io/shop/mail");
});

test("a release that arrives during a restart passes an earlier failure", async () => {
  const agent = await run();
  await agent.deploy(CRASH);
  await agent.restart(RELEASE);
  await agent.wait();
  expect(agent.isReleased()).toBe(true);
});

test.each([
  ["after a failure passes it", [CRASH], {}, true],
  ["with a failure waits for it", [], CRASH, false],
])("a variable in Git that changes %s", async (_, earlier, companion, passes) => {
  const agent = await run();
  const reads = { postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "vars" }] } };
  await agent.deploy({
    "apps/vars.yaml": configMapText("vars", "1"),
    "apps/web.yaml": yamlOf(kustomization("web", reads, { namespace: "shop" })),
    "web/a.yaml": configMapText("web", "${x}"),
  });
  expect(textAt(agent.find("shop/web"), "data", "x")).toBe("1");
  for (const each of earlier) await agent.deploy(each);
  await agent.deploy({ ...companion, "apps/vars.yaml": configMapText("vars", "2") });
  expect(agent.isReleased()).toBe(passes);
});
