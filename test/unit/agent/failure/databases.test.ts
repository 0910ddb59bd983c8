import { assert, expect, test } from "vitest";
import { listKeepingChildren } from "../../../../src/cli/commands/rollback/children.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const KIND = "MariaDB.k8s.mariadb.com";

function release(version: string, tag: string) {
  const database = {
    apiVersion: "k8s.mariadb.com/v1",
    kind: "MariaDB",
    metadata: { name: "db" },
    spec: { image: `mariadb:${version}` },
  };
  return {
    "apps/shop/db.yaml": JSON.stringify(database),
    "apps/shop/client.yaml": workload("client", tag, { "lockstep.dev/after": `${KIND}/db` }),
  };
}

async function runShop() {
  const agent = await runParentWithStatefulSets(release("11.4", "1.0.0"), {
    health: [{ kind: KIND, ready: "true" }],
  });
  return {
    ...agent,
    versions: () => [
      textAt(agent.cluster.objects.get(keyFrom(`${KIND}/shop/db`)), "spec", "image"),
      agent.tagOf("shop/client"),
    ],
  };
}

test("automatic rollbacks keep a database's version, and their revert warns of the downgrade", async () => {
  const agent = await runShop();
  for (const tag of ["2.0.9", "2.1.9"]) {
    await agent.deploy(release("11.8", tag));
    await agent.wait();
    expect(agent.versions()).toEqual(["mariadb:11.8", "1.0.0"]);
    expect(agent.statusOf("shop")?.rollout).toBe("complete");
    expect(JSON.stringify(agent.pulls().at(-1))).toMatch(/downgrades a database.*`11.8` to `11.4`/);
  }
  await agent.deploy(release("11.4", "1.0.0"));
  expect(agent.versions()).toEqual(["mariadb:11.4", "1.0.0"]);
});

test.each([
  [false, "mariadb:11.4"],
  [true, "mariadb:11.8"],
])("a parent's manual rollback succeeds (downgrade refused: %s)", async (isRefused, image) => {
  const agent = await runShop();
  const { cluster, clock } = agent;
  await agent.deploy(release("11.8", "2.0.0"));
  const apply = cluster.apply.bind(cluster);
  cluster.apply = async (request) => {
    if (isRefused && textAt(request.body, "spec", "image") === "mariadb:11.4") {
      throw new ClusterError("invalid", "no downgrades");
    }
    return apply(request);
  };
  requestRollback(cluster, "prod", clock.now());
  await agent.wait();
  expect(agent.versions()).toEqual([image, "1.0.0"]);
  const [child, rollback] = [agent.statusOf("shop"), agent.statusOf("prod")?.rollback];
  assert(child && rollback);
  const shown = listKeepingChildren(rollback, [child]);
  expect(shown.map(({ name }) => name)).toEqual(isRefused ? ["shop"] : []);
  expect(agent.stackOf("shop").rollouts.records[0]).toMatchObject({
    trigger: "rollback",
    outcome: "succeeded",
  });
});
