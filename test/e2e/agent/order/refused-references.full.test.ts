import { expect, test } from "vitest";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import { passUntil, runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const VERSION = { version: "9.1.0" };

describeReal("references with mutually exclusive fields", () => {
  test("a running object is left unchanged until its reference is fixed", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const es = elasticObject("Elasticsearch", { name: "logs" }, VERSION);
    const kibana = { ...VERSION, elasticsearchRef: { name: "logs" } };
    await stack.commit(manifestFiles(es, elasticObject("Kibana", { name: "ui" }, kibana)));
    // `writes` counts the stack's writes over all passes so far.
    await passUntil(stack, "Elasticsearch exists", ({ writes }) => writes === 1);
    await rollOut(elasticTarget("Elasticsearch", namespace, "logs"));
    await passUntil(stack, "Kibana exists", ({ writes }) => writes === 2);
    await rollOut(elasticTarget("Kibana", namespace, "ui"));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);

    const mark = await auditMark();
    const invalidKibanaSpec = {
      ...kibana,
      count: 3,
      // `name` and `secretName` are mutually exclusive.
      elasticsearchRef: { name: "logs", secretName: "x" },
    };
    await stack.commit(
      manifestFiles(es, elasticObject("Kibana", { name: "ui" }, invalidKibanaSpec)),
    );
    await runPasses(stack, 5);
    // `refusals` lists the errors of rejected manifests and requests.
    expect(stack.reconciler.status.refusals.map(({ id }) => id)).toEqual([
      elasticId("Kibana", namespace, "ui"),
    ]);
    expect(await writesSince(stack, mark)).toEqual([]);

    const fixed = { ...kibana, count: 3 };
    await stack.commit(manifestFiles(es, elasticObject("Kibana", { name: "ui" }, fixed)));
    await passUntil(stack, "Kibana is changed", ({ writes }) => writes === 3);
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual(["patch kibanas/ui 200"]);
  });
});
