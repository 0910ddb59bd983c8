import { assert, expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { chooseRollback } from "../../../../src/core/plan/inventory/rollback-target.ts";
import { parseRollouts } from "../../../../src/core/plan/inventory/rollout-history.ts";
import { readStoredState } from "../../../../src/core/plan/inventory/state-config-map.ts";
import { readStatus } from "../../../../src/core/plan/inventory/stored-status.ts";
import {
  CLAIM,
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
} from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

type Parent = Awaited<ReturnType<typeof runParent>>;

function stateOf(parent: Parent, stack: string) {
  return readStoredState(live(parent, `ConfigMap/agents/lockstep-${stack}`));
}

async function rollBack(parent: Parent): Promise<void> {
  const records = parseRollouts(stateOf(parent, "prod").rollouts);
  const choice = chooseRollback({ stack: "prod", records, reason: "", nowMs: parent.clock.now() });
  assert(choice.kind === "chosen");
  parent.cluster.requests.length = 0;
  await parent.editState("prod", { rollback: JSON.stringify(choice.rollback) });
  await parent.clock.advance(30_000);
}

test("a rollback removes a new child, unless it has data or a child with data depends on it", async () => {
  const parent = await runParent(child("web"));
  await parent.push({
    ...child("operator"),
    ...child("db", { dependsOn: ["operator"] }),
    "db/claim.yaml": CLAIM,
    ...child("cache"),
  });
  await rollBack(parent);
  expect(parent.deletes()).toEqual(["ConfigMap/shop/cache", "ConfigMap/agents/lockstep-cache"]);
  const claim = live(parent, "PersistentVolumeClaim/shop/data");
  expect(textAt(claim, "metadata", "labels", "lockstep.dev/stack")).toBe("db");
  expect(readStatus(stateOf(parent, "prod").status)?.rollout).toBe("complete");
  await parent.restart();
  await parent.clock.advance(30_000);
  expect(parent.deletes()).toEqual([]);
  await parent.editState("prod", { rollback: "" });
  await parent.clock.advance(30_000);
  expect(parent.statusOf("db")).toMatchObject({ orphans: [], objects: [{}, {}] });
  expect(parent.deletes()).toEqual([]);
});

test("a trailer in the commit that a rollback returns to confirms no prune", async () => {
  const parent = await runParent(child("web"));
  await parent.push({ "web/a.yaml": configMapText("web", "2") }, CONFIRM_PRUNE_COMMIT_MESSAGE);
  const names = Array.from({ length: 11 }, (_, at) => "abcdefghijk"[at] ?? "");
  await parent.push(
    Object.fromEntries(names.map((each) => [`web/x${each}.yaml`, configMapText(each, "1")])),
  );
  await rollBack(parent);
  expect(parent.deletes()).toEqual([]);
  expect(readStatus(stateOf(parent, "web").status)?.orphans[0]?.reason).toContain(
    "--confirm-prune",
  );
});

test("a child is rolled back before the children that it depends on", async () => {
  const names = ["db", "api", "web"];
  const parent = await runParent({
    ...child("db"),
    ...child("api", { dependsOn: ["db"] }),
    ...child("web", { dependsOn: ["api"] }),
  });
  await parent.clock.advance(20_000);
  await parent.push(
    Object.fromEntries(names.map((each) => [`${each}/a.yaml`, configMapText(each, "2")])),
  );
  await parent.clock.advance(20_000);
  await rollBack(parent);
  const applied = parent.cluster.requests.flatMap(
    (line) => /^apply ConfigMap\/shop\/(\w+)/.exec(line)?.[1] ?? [],
  );
  expect(applied).toEqual(["web", "api", "db"]);
});
