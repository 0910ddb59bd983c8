import { expect, test } from "vitest";
import { numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import {
  elasticFiles,
  NEW,
  OLD,
  openElasticStack,
  summarizeWritesSince,
} from "../../../support/rollout/elastic-stack.ts";
import { setElasticStatus } from "../../../support/rollout/elastic-status.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";

describeReal("the order of tiers", () => {
  test("one commit upgrades Elasticsearch, Kibana and ApmServer in turn, and holds Kibana's other changes with its upgrade", async () => {
    const fixture = await openElasticStack();
    const { stack, es, kibana, apm } = fixture;
    const kibanaBefore = await admin().get(kibana);
    const mark = await auditMark();
    await stack.commit(elasticFiles(NEW, { kibanaCount: 3 }));
    await fixture.untilApplied("Elasticsearch");
    await runPasses(stack, 5);
    expect(await summarizeWritesSince(fixture, mark)).toEqual(["patch elasticsearches/logs 200"]);

    // The status is healthy and current, but has the old version.
    await rollOut(es, { version: OLD });
    const blocker = await fixture.untilKibanaHeld("the status is seen", (line) =>
      line.includes("VersionBehind"),
    );
    // A blocker reads `<target> <reason> wants <required> has <observed>`.
    expect(blocker).toBe(`Elasticsearch/logs VersionBehind wants ${NEW} has ${OLD}`);
    await runPasses(stack, 5);
    expect(await summarizeWritesSince(fixture, mark)).toEqual(["patch elasticsearches/logs 200"]);
    expect(await admin().get(kibana)).toEqual(kibanaBefore);

    await rollOut(es);
    await fixture.untilApplied("Kibana");
    expect((await admin().get(kibana))["spec"]).toMatchObject({ count: 3, version: NEW });
    await runPasses(stack, 5);
    expect(await summarizeWritesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch kibanas/ui 200",
    ]);

    await rollOut(kibana);
    await fixture.untilApplied("ApmServer");
    expect(await summarizeWritesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch kibanas/ui 200",
      "patch apmservers/traces 200",
    ]);
    await rollOutAll(stack, [es, kibana, apm]);
  });

  test("a status that reports the new version with an outdated observedGeneration opens no gate", async () => {
    const fixture = await openElasticStack();
    const { stack, es, kibana } = fixture;
    const mark = await auditMark();
    await stack.commit(elasticFiles(NEW));
    await fixture.untilApplied("Elasticsearch");
    const live = await admin().get(es);
    const observed = numberAt(live, "status", "observedGeneration") ?? 0;
    expect(numberAt(live, "metadata", "generation")).toBe(observed + 1);

    await setElasticStatus(admin(), es, { version: NEW });
    const blocker = await fixture.untilKibanaHeld("the version is seen", () =>
      fixture.runningVersions("Elasticsearch").includes(NEW),
    );
    expect(blocker).toBe(
      `Elasticsearch/logs NotObserved wants ${NEW} has generation ${observed + 1} of the Elasticsearch, observed ${observed}`,
    );
    await runPasses(stack, 5);
    expect(await summarizeWritesSince(fixture, mark, "kibanas")).toEqual([]);

    // Another manager bumps the generation, and the operator then reports the previous one.
    const patched = await admin().patch(
      es,
      { merge: { metadata: { annotations: { note: "x" } }, spec: { count: 3 } } },
      { fieldManager: "helper" },
    );
    expect(numberAt(patched, "metadata", "generation")).toBe(observed + 2);
    await setElasticStatus(admin(), es, { observedGeneration: observed + 1 });
    await fixture.untilKibanaHeld("the stale observedGeneration is seen", (line) =>
      line.endsWith(`observed ${observed + 1}`),
    );
    await runPasses(stack, 5);
    expect(await summarizeWritesSince(fixture, mark, "kibanas")).toEqual([]);

    await eventually("the live generation is observed, and Kibana is upgraded", async () => {
      await rollOut(es);
      await stack.pass();
      return textAt(await admin().get(kibana), "spec", "version") === NEW;
    });
  });
});
