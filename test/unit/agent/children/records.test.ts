import { describe, expect, test } from "vitest";
import { childConfigFromRecord } from "../../../../src/core/children/tree.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { readRecordedChild } from "../../../../src/core/state/records/child-record.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.

type Agent = Awaited<ReturnType<typeof runParent>>;

function stateOf({ cluster }: Agent, name: string) {
  return cluster.objects.get(keyFrom(`ConfigMap/agents/lockstep-${name}`)) ?? {};
}

function recordedConfig(agent: Agent, name: string) {
  const recorded = readRecordedChild(stateOf(agent, name));
  const parent = agent.configOf("prod");
  return recorded && parent && childConfigFromRecord(recorded, parent, "agents");
}

const FILES = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "clusters/prod/db.yaml": stackDocument("db", {
    source: { path: "db" },
    allow: { namespaces: ["shop"] },
    prune: { enabled: false },
    dependsOn: ["a"],
    helm: { values: { password: "hunter2" } },
  }),
  "db/db.yaml": configMapText("db", "1"),
};

describe("the state ConfigMap of a child", () => {
  test("names its parent and root, unlike the state ConfigMap of a configured stack", async () => {
    const agent = await runParent(FILES);
    expect(objectAt(stateOf(agent, "a"), "metadata", "labels")).toMatchObject({
      "lockstep.dev/child-of": "prod",
      "lockstep.dev/root": "prod",
    });
    expect(JSON.stringify(stateOf(agent, "prod"))).not.toMatch(/child-of|child\.json/);
  });

  test("holds the settings needed to prune the child later, but no Helm values", async () => {
    const agent = await runParent(FILES);
    expect(recordedConfig(agent, "a")).toMatchObject({
      namespace: "a",
      source: { path: "apps/a" },
    });
    expect(recordedConfig(agent, "a")?.parent.invalid).toBeUndefined();
    expect(recordedConfig(agent, "db")).toMatchObject({
      allow: { namespaces: ["shop"] },
      prune: { isEnabled: false },
      dependsOn: ["a"],
      parent: { name: "prod", sharesCommit: true },
    });
    expect(JSON.stringify(stateOf(agent, "db"))).not.toContain("hunter2");
  });

  test("records that pruning is disabled if the child never had a valid declaration", async () => {
    const agent = await runParent({ "clusters/prod/db.yaml": stackDocument("db", { sorce: {} }) });
    const config = recordedConfig(agent, "db");
    expect([config?.prune.isEnabled, config?.parent.invalid]).toEqual([false, undefined]);
  });
});
