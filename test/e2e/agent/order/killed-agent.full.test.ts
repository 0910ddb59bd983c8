import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { type KillableAgent, startAgent } from "../../../support/cli/killable-agent.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { clearDeadAgent } from "../../../support/cluster/dead-agent.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { configMapsInOrder } from "../../../support/manifests/config-maps-in-order.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import {
  elasticFiles,
  NEW,
  OLD,
  summarizeWritesSince,
  wrapElasticStack,
} from "../../../support/rollout/elastic-stack.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

describeReal("an agent that is killed", () => {
  test("after a kill between tiers, the next agent continues without repeated or misordered writes", async () => {
    const stack = await openTestStack();
    const fixture = wrapElasticStack(stack);
    const { es, kibana, apm } = fixture;
    await stack.commit(elasticFiles(OLD));
    const first = await startAgent(stack);
    for (const target of [es, kibana, apm]) {
      await untilVersion(target, OLD, first);
      await rollOut(target);
    }

    const mark = await auditMark();
    await stack.commit(elasticFiles(NEW));
    await untilVersion(es, NEW, first);
    await killAndFreeLease(stack, first);
    // Elasticsearch becomes ready while no agent runs.
    await rollOut(es);

    const second = await startAgent(stack);
    await untilVersion(kibana, NEW, second);
    await killAndFreeLease(stack, second);

    const state = {
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: stack.agentNamespace,
      name: `lockstep-${stack.name}`,
    };
    // Deletes the receipts (digests of the applied objects), so that the next agent must send a dry
    // run for each object. Those dry runs show the test that the agent has begun to reconcile.
    await admin().patch(
      state,
      { merge: { data: { receipts: null } } },
      { fieldManager: "kubectl-edit" },
    );
    const restartMark = await auditMark();
    const third = await startAgent(stack);
    await untilDryRunsSent(stack, restartMark, third);
    expect(await summarizeWritesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch kibanas/ui 200",
    ]);
    expect(textAt(await admin().get(apm), "spec", "version")).toBe(OLD);

    await rollOut(kibana);
    await untilVersion(apm, NEW, third);
    await rollOut(apm);
    expect(await summarizeWritesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch kibanas/ui 200",
      "patch apmservers/traces 200",
    ]);
  });

  test("after a kill within a tier, the next agent writes the rest once, in order", async () => {
    const stack = await openTestStack();
    const names = Array.from({ length: 100 }, (_, index) => `a${String(index).padStart(3, "0")}`);
    await stack.commit(configMapsInOrder(names, "first"));
    const mark = await auditMark();
    const first = await startAgent(stack);
    await eventually(
      "some objects are written",
      async () => (await writesSince(stack, mark)).length >= 5,
    );
    await killAndFreeLease(stack, first);
    const writtenCount = (await writesSince(stack, mark)).length;
    expect(writtenCount).toBeLessThan(names.length);

    const second = await startAgent(stack);
    await eventually(
      `all objects are written; agent output: ${second.output()}`,
      async () => (await writesSince(stack, mark)).length >= names.length,
    );
    const written = await writesSince(stack, mark);
    expect(written.map(summarizeEntry)).toEqual(
      names.map((name) => `patch configmaps/${name} 201`),
    );
  });
});

/** Kills the agent and frees its Lease, so that the next agent need not wait 15 s for it to expire. */
async function killAndFreeLease(stack: TestStack, agent: KillableAgent): Promise<void> {
  await agent.kill();
  await clearDeadAgent(stack);
}

async function untilVersion(
  target: ObjectAddress,
  version: string,
  agent: KillableAgent,
): Promise<void> {
  await eventually(
    `${target.kind} has spec.version ${version}; agent output: ${agent.output()}`,
    async () => textAt(await admin().find(target), "spec", "version") === version,
  );
}

/**
 * Waits until the agent has sent a dry run for each object, as a restarted agent does when it has
 * no stored digests.
 */
async function untilDryRunsSent(
  { namespace, user }: TestStack,
  mark: number,
  agent: KillableAgent,
): Promise<void> {
  await eventually("the agent has sent a dry run for all three objects", async () => {
    const requests = await auditSince(mark, { user: user.name, namespace });
    const dryRuns = new Set(requests.filter((each) => each.isDryRun).map(summarizeEntry));
    return dryRuns.size >= 3;
  }).catch((error: unknown) => {
    throw new Error(`agent output: ${agent.output()}`, { cause: error });
  });
}
