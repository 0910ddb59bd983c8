import { expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { type AuditEntry, auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { configMapsInOrder } from "../../../support/manifests/config-maps-in-order.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import {
  elasticFiles,
  NEW,
  openElasticStack,
  summarizeWritesSince,
} from "../../../support/rollout/elastic-stack.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const NEWER = "9.2.0";

describeReal("Changes while a gate is closed", () => {
  test("a second commit supersedes a held change, which is never written", async () => {
    const fixture = await openElasticStack();
    const { stack, es, kibana, apm } = fixture;
    const mark = await auditMark();
    const firstCommit = await stack.commit(elasticFiles(NEW, { kibanaCount: 3 }));
    await fixture.untilApplied("Elasticsearch");
    await runPasses(stack, 3);
    const secondCommit = await stack.commit(elasticFiles(NEWER, { kibanaCount: 5 }));
    await rollOut(es);
    await untilWatchDelivers(stack, es);
    await runPasses(stack, 3);
    await rollOutAll(stack, [es, kibana, apm]);

    const written = await writesSince(stack, mark);
    expect(written.map(describeWrite)).toEqual([
      `elasticsearches/logs at ${firstCommit} version ${NEW}`,
      `elasticsearches/logs at ${secondCommit} version ${NEWER}`,
      `kibanas/ui at ${secondCommit} version ${NEWER}`,
      `apmservers/traces at ${secondCommit} version ${NEWER}`,
    ]);
    expect(numberAt(await admin().get(kibana), "spec", "count")).toBe(5);
  });

  test("a commit during a pass ends the pass after the write in flight", async () => {
    const names = ["a0", "a1", "a2", "a3", "a4", "a5"];
    let secondCommit = "";
    const stack = await openTestStack({
      wrapCluster: (cluster) =>
        interpose(cluster, {
          async afterApply({ ref }) {
            if (ref.id.name !== "a2" || secondCommit !== "") return;
            secondCommit = await stack.commit(configMapsInOrder(names, "second"));
            await eventually(
              "the agent has fetched the second commit",
              () => stack.reconciler.source.tip === secondCommit,
            );
          },
        }),
    });
    const mark = await auditMark();
    const firstCommit = await stack.commit(configMapsInOrder(names, "first"));
    stack.start();
    await stack.until("in sync", (status) => status.inSync && status.revision === secondCommit);
    const written = await writesSince(stack, mark);
    // Each write as the object's name and the number of its commit.
    const order = written.map((each) => `${each.name} ${revisionOf(each) === firstCommit ? 1 : 2}`);
    expect(order.slice(0, 3)).toEqual(["a0 1", "a1 1", "a2 1"]);
    expect(order.slice(3)).toEqual(["a0 2", "a1 2", "a2 2", "a3 2", "a4 2", "a5 2"]);
  });

  test("a deleted target that the agent recreates holds its dependents until it has rolled out", async () => {
    const fixture = await openElasticStack();
    const { stack, es, kibana } = fixture;
    const mark = await auditMark();
    const commit = await stack.commit(elasticFiles(NEW));
    await fixture.untilApplied("Elasticsearch");
    await rollOut(es);
    await admin().delete(es);
    await eventually("Elasticsearch is held, because it would start empty", async () => {
      await stack.pass();
      return JSON.stringify(stack.reconciler.status).includes("DataLost");
    });
    await confirmPrune(stack.reconciler, commit);
    const recreated = await eventually("Elasticsearch is recreated", async () => {
      await stack.pass();
      return admin().find(es);
    });
    expect(recreated["status"]).toBeUndefined();
    await runPasses(stack, 5);
    expect(await summarizeWritesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch elasticsearches/logs 201",
    ]);

    await rollOut(es);
    await fixture.untilApplied("Kibana");
    expect(textAt(await admin().get(kibana), "spec", "version")).toBe(NEW);
  });
});

function describeWrite(entry: AuditEntry): string {
  const version = textAt(entry.body, "spec", "version") ?? "";
  return `${entry.resource}/${entry.name} at ${revisionOf(entry)} version ${version}`;
}

/** The commit that a write came from. */
function revisionOf(entry: AuditEntry): string {
  return textAt(entry.body, "metadata", "annotations", "lockstep.dev/revision") ?? "";
}
