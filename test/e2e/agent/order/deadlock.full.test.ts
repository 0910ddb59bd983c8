import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type {
  ObjectStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import type { Files } from "../../../support/git/git-repository.ts";
import { configMapManifest, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import { NEW, OLD } from "../../../support/rollout/elastic-stack.ts";
import { passUntil, runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

describeReal("A deadlock caused by running versions", () => {
  test("is reported by the preview and the first pass, blocks its objects, and ends with the advised commit", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const targets = [
      elasticTarget("Elasticsearch", namespace, "logs"),
      elasticTarget("Kibana", namespace, "ui"),
    ];
    const [es, kibana] = [
      elasticId("Elasticsearch", namespace, "logs"),
      elasticId("Kibana", namespace, "ui"),
    ];
    const rules = `ConfigMap/${namespace}/rules`;
    await stack.commit(manifestFiles(...elasticPair(NEW)));
    await rollOutAll(stack, targets);

    const mark = await auditMark();
    // In a downgrade, Elasticsearch waits for Kibana. Here Kibana also waits for the ConfigMap,
    // which waits for Elasticsearch to run the older version.
    const range = "8.19 - 8.20";
    await stack.commit(downgradeFiles({ kibana: rules, rules: `${es}@${range}` }));
    const message =
      "these objects wait for each other: " +
      `${rules} → ${es} (${range}, from lockstep.dev/after) → ${kibana} (lockstep, from spec.elasticsearchRef) → ${rules} (rolled-out, from lockstep.dev/after). ` +
      `In Git, remove or relax ${es} in lockstep.dev/after of ${rules}, at least until all of them are applied`;
    const expectedDeadlocks = new Map([es, kibana, rules].toSorted().map((id) => [id, message]));
    expect(deadlocks(await stack.preview())).toEqual(expectedDeadlocks);
    expect(deadlocks(await stack.pass())).toEqual(expectedDeadlocks);
    const since = deadlockSince(stack, kibana);
    await runPasses(stack, 3);
    expect(deadlockSince(stack, kibana)).toBe(since);
    // `sync` returns "not in sync" instead of waiting for the deadlock to end.
    expect((await stack.sync()).inSync).toBe(false);
    expect(await writesSince(stack, mark)).toEqual([]);

    await stack.commit(downgradeFiles({ kibana: rules }));
    await rollOutAll(stack, targets);
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([
      "patch configmaps/rules 201",
      "patch kibanas/ui 200",
      "patch elasticsearches/logs 200",
    ]);
    // Once everything is applied, the ConfigMap's annotation can be restored without a deadlock.
    await stack.commit(downgradeFiles({ kibana: rules, rules: `${es}@${range}` }));
    await rollOutAll(stack, targets);
    expect(deadlocks(stack.reconciler.status)).toEqual(new Map());
  });

  test("is reported only after its objects have finished rolling out", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const es = elasticTarget("Elasticsearch", namespace, "logs");
    const kibana = elasticTarget("Kibana", namespace, "ui");
    await stack.commit(manifestFiles(...elasticPair(NEW)));
    await rollOutAll(stack, [es, kibana]);
    await rollOut(kibana, { count: 2, availableNodes: 1 });
    const id = elasticId("Elasticsearch", namespace, "logs");
    await stack.commit(
      downgradeFiles({ kibana: `ConfigMap/${namespace}/rules`, rules: `${id}@8.19 - 8.20` }),
    );
    await runPasses(stack, 2);
    expect(stack.object(id)?.blockers).toHaveLength(1);
    expect(deadlocks(stack.reconciler.status)).toEqual(new Map());
    await rollOut(kibana);
    await passUntil(stack, "the deadlock is reported", (status) => deadlocks(status).size === 3);
  });
});

function elasticPair(version: string, annotations: JsonObject = {}): readonly JsonObject[] {
  return [
    elasticObject("Elasticsearch", { name: "logs" }, { version }),
    elasticObject(
      "Kibana",
      { name: "ui", annotations },
      { version, elasticsearchRef: { name: "logs" } },
    ),
  ];
}

/**
 * Downgrades Elasticsearch and Kibana, and adds the ConfigMap `rules`. `after` holds the
 * `lockstep.dev/after` annotations of Kibana and of that ConfigMap.
 */
function downgradeFiles(after: { readonly kibana: string; readonly rules?: string }): Files {
  const order = after.rules === undefined ? {} : { "lockstep.dev/after": after.rules };
  return manifestFiles(
    ...elasticPair(OLD, { "lockstep.dev/after": after.kibana }),
    configMapManifest("rules", { mode: "1" }, { annotations: order }),
  );
}

function deadlocks({ objects }: StackStatus): ReadonlyMap<string, string> {
  return new Map(
    objects.flatMap((each) => {
      const found = deadlockOf(each);
      return found === undefined ? [] : [[each.id, found.message] as const];
    }),
  );
}

function deadlockSince(stack: TestStack, id: string): string | undefined {
  const object = stack.object(id);
  return object && deadlockOf(object)?.since;
}

function deadlockOf({ conditions }: ObjectStatus): ObjectStatus["conditions"][number] | undefined {
  return conditions.find(({ type }) => type === "Deadlock");
}
