import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type AuditEntry, auditMark, briefEntry } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import type { Files } from "../../../support/git/git-repository.ts";
import { idIn, manifestFiles, settings } from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import { NEW, OLD } from "../../../support/rollout/elastic-stack.ts";
import { blockersOf, passes, passUntil, writesSince } from "../../../support/stack/follow-stack.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const AFTER = "lockstep.dev/after";
const REF = { elasticsearchRef: { name: "logs" } };

describeReal("User-defined order", () => {
  test("Kibana with an annotation for Logstash waits for both targets", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const wanted = ["logs", "pipe", "ui"];
    expect(await orderOf(stack, kibanaAfterLogstash(OLD))).toEqual(wanted);
    expect(await orderOf(stack, kibanaAfterLogstash(NEW))).toEqual(wanted);

    // The status names both targets.
    await stack.commit(kibanaAfterLogstash("9.2.0"));
    const id = elasticId("Kibana", namespace, "ui");
    await passUntil(stack, "both are waited for", () => blockersOf(stack, id).length === 2);
    expect(blockersOf(stack, id).map((line) => line.split(" ")[0])).toEqual([
      "Elasticsearch/logs",
      "Logstash/pipe",
    ]);
  });

  test("a user-defined edge replaces an opposite built-in one", async () => {
    const stack = await openTestStack();
    expect(await orderOf(stack, esAfterKibana(OLD))).toEqual(["ui", "logs"]);
    expect(await orderOf(stack, esAfterKibana(NEW))).toEqual(["ui", "logs"]);
    expect(stack.stack.status.cycles).toEqual([]);
  });

  test("@none disables a built-in edge", async () => {
    const stack = await openTestStack();
    const annotations = { [AFTER]: "Elasticsearch.elasticsearch.k8s.elastic.co/logs@none" };
    const mark = await auditMark();
    await stack.commit(
      manifestFiles(
        elasticObject("Elasticsearch", { name: "logs" }, { version: NEW }),
        elasticObject("Kibana", { name: "ui", annotations }, { version: NEW, ...REF }),
      ),
    );
    await passes(stack, 3);
    expect((await writesSince(stack, mark)).map(briefEntry).toSorted()).toEqual([
      "patch elasticsearches/logs 201",
      "patch kibanas/ui 201",
    ]);
  });

  test("contradicting user-defined edges are reported as a cycle with their origins, and neither object is written", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const a = after("a", "ConfigMap/b");
    const b = after("b", "ConfigMap/a");
    const onB = after("on-b", "ConfigMap/b");
    const mark = await auditMark();
    await stack.commit(manifestFiles(a, b, onB, settings("free", { a: "1" })));
    await passes(stack, 5);
    expect((await writesSince(stack, mark)).map(briefEntry)).toEqual(["patch configmaps/free 201"]);
    const [idA, idB] = [idIn(namespace, a), idIn(namespace, b)];
    const { cycles, refusals } = stack.stack.status;
    expect(cycles).toEqual([[idA, idB]]);
    expect(refusals.map(({ id }) => id)).toEqual([idA, idB]);
    expect(refusals[0]?.message).toContain(
      `configmap-a.yaml:1:1: ${idA} is in a dependency cycle: ${idA} → ${idB} (annotation:${AFTER}) → ${idA} (annotation:${AFTER})`,
    );
  });
});

function kibanaAfterLogstash(version: string): Files {
  const annotations = { [AFTER]: "Logstash.logstash.k8s.elastic.co/pipe@lockstep" };
  const logstash = { version, elasticsearchRefs: [{ name: "logs", clusterName: "logs" }] };
  return manifestFiles(
    elasticObject("Elasticsearch", { name: "logs" }, { version }),
    elasticObject("Kibana", { name: "ui", annotations }, { version, ...REF }),
    elasticObject("Logstash", { name: "pipe" }, logstash),
  );
}

function esAfterKibana(version: string): Files {
  const annotations = { [AFTER]: "Kibana.kibana.k8s.elastic.co/ui@lockstep" };
  return manifestFiles(
    elasticObject("Elasticsearch", { name: "logs", annotations }, { version }),
    elasticObject("Kibana", { name: "ui" }, { version, ...REF }),
  );
}

function after(name: string, target: string): JsonObject {
  return settings(name, { a: "1" }, { annotations: { [AFTER]: target } });
}

/** Commits, rolls out until the stack is in sync, and returns the order of the writes. */
async function orderOf(stack: TestStack, files: Files): Promise<readonly string[]> {
  const mark = await auditMark();
  await stack.commit(files);
  await passes(stack, 1);
  const { namespace } = stack;
  await rollOutAll(stack, [
    elasticTarget("Elasticsearch", namespace, "logs"),
    elasticTarget("Kibana", namespace, "ui"),
    elasticTarget("Logstash", namespace, "pipe"),
  ]);
  return (await writesSince(stack, mark)).map(({ name }: AuditEntry) => name);
}
