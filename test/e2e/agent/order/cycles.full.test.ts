import { expect, test } from "vitest";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const VERSION = { version: "9.1.0" };

describeReal("cycles of references", () => {
  test("a cycle and its dependents are reported and not written, and other objects proceed", async () => {
    const stack = await openTestStack();
    const mark = await auditMark();
    await stack.commit(
      manifestFiles(
        agent("fleet-a", "fleet-b"),
        agent("fleet-b", "fleet-a"),
        agent("managed", "fleet-b"),
        elasticObject("Elasticsearch", { name: "logs" }, VERSION),
        elasticObject("Kibana", { name: "ui" }, { ...VERSION, elasticsearchRef: { name: "logs" } }),
      ),
    );
    await rollOutElastic(stack);
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([
      "patch elasticsearches/logs 201",
      "patch kibanas/ui 201",
    ]);

    const { cycles, refusals, inSync } = stack.reconciler.status;
    const [a, b] = [agentId(stack, "fleet-a"), agentId(stack, "fleet-b")];
    expect(inSync).toBe(false);
    expect(cycles).toEqual([[a, b]]);
    const message = `agent-fleet-a.yaml:1:1: ${a} is in a dependency cycle: ${a} → ${b} (from spec.fleetServerRef) → ${a} (from spec.fleetServerRef)`;
    // `refusals` lists errors. `refused-component` means that Lockstep itself rejects the manifest.
    expect(refusals.map((each) => [each.id, each.code])).toEqual([
      [a, "refused-component"],
      [b, "refused-component"],
    ]);
    expect(refusals[0]?.message).toContain(message);
    // A blocker reads `<target> <reason> wants <required state> has <current state>`.
    expect(blockersOf(stack, agentId(stack, "managed"))).toEqual([
      expect.stringMatching(/^Agent\/fleet-b Refused wants applied has .*is in a dependency cycle/),
    ]);

    // Removing one reference resolves the cycle.
    await stack.commit(manifestFiles(agent("fleet-a")));
    await rollOutAll(
      stack,
      ["fleet-a", "fleet-b", "managed"].map((name) =>
        elasticTarget("Agent", stack.namespace, name),
      ),
    );
    expect((await writesSince(stack, mark)).slice(2).map(summarizeEntry)).toEqual([
      "patch agents/fleet-a 201",
      "patch agents/fleet-b 201",
      "patch agents/managed 201",
    ]);
  });
});

/** An Elastic Agent manifest, which may refer to another Agent as its Fleet Server. */
function agent(name: string, fleetServer?: string): ReturnType<typeof elasticObject> {
  const ref = fleetServer === undefined ? {} : { fleetServerRef: { name: fleetServer } };
  return elasticObject("Agent", { name }, { ...VERSION, ...ref });
}

function agentId(stack: TestStack, name: string): string {
  return elasticId("Agent", stack.namespace, name);
}

async function rollOutElastic(stack: TestStack): Promise<void> {
  const es = elasticTarget("Elasticsearch", stack.namespace, "logs");
  const kibana = elasticTarget("Kibana", stack.namespace, "ui");
  await runPasses(stack, 2);
  await rollOut(es);
  await passUntil(stack, "Kibana exists", (status) => status.writes === 2);
  await rollOut(kibana);
  await runPasses(stack, 2);
}
