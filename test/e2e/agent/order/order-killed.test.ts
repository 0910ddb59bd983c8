import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { type KillableAgent, startAgent } from "../../../support/cli/killable-agent.ts";
import { auditMark, auditSince, briefEntry } from "../../../support/cluster/audit-log.ts";
import type { Target } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { settingsInOrder } from "../../../support/manifests/settings-in-order.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import {
  elasticFiles,
  NEW,
  OLD,
  patchesSince,
  viewElasticStack,
} from "../../../support/rollout/elastic-stack.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { writesSince } from "../../../support/stack/follow-stack.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/** A dead agent's Lease lasts 15 s. */
const LEASE = { timeoutMs: 60_000 };

describeReal("an agent that is killed", () => {
  test("after a kill between tiers, the next agent continues without repeated or misordered writes", async () => {
    const stack = await openTestStack();
    const fixture = viewElasticStack(stack);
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
    await first.kill();
    // Elasticsearch becomes ready while no agent runs.
    await rollOut(es);

    const second = await startAgent(stack);
    await untilVersion(kibana, NEW, second);
    await second.kill();

    const state = {
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: stack.agentNamespace,
      name: `lockstep-${stack.name}`,
    };
    await admin().patch(state, { merge: { data: { receipts: null } } }, { as: "kubectl-edit" });
    const restart = await auditMark();
    const third = await startAgent(stack);
    await untilDryRunsSent(stack, restart, third);
    expect(await patchesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch kibanas/ui 200",
    ]);
    expect(textAt(await admin().get(apm), "spec", "version")).toBe(OLD);

    await rollOut(kibana);
    await untilVersion(apm, NEW, third);
    await rollOut(apm);
    expect(await patchesSince(fixture, mark)).toEqual([
      "patch elasticsearches/logs 200",
      "patch kibanas/ui 200",
      "patch apmservers/traces 200",
    ]);
  }, 120_000);

  test("after a kill within a tier, the next agent writes the rest once, in order", async () => {
    const stack = await openTestStack();
    const names = Array.from({ length: 200 }, (_, index) => `a${String(index).padStart(3, "0")}`);
    await stack.commit(settingsInOrder(names, "first"));
    const mark = await auditMark();
    const first = await startAgent(stack);
    await eventually("some are there", async () => (await writesSince(stack, mark)).length >= 5);
    await first.kill();
    const made = (await writesSince(stack, mark)).length;
    expect(made).toBeLessThan(names.length);

    const second = await startAgent(stack);
    await eventually(
      `all are there; the agent said: ${second.said()}`,
      async () => (await writesSince(stack, mark)).length >= names.length,
      LEASE,
    );
    const written = await writesSince(stack, mark);
    expect(written.map(briefEntry)).toEqual(names.map((name) => `patch configmaps/${name} 201`));
  }, 120_000);
});

async function untilVersion(target: Target, version: string, agent: KillableAgent): Promise<void> {
  await eventually(
    `${target.kind} wants ${version}; the agent said: ${agent.said()}`,
    async () => textAt(await admin().find(target), "spec", "version") === version,
    LEASE,
  );
}

/** Without receipts, a restarted agent verifies each object with a dry run. */
async function untilDryRunsSent(
  { namespace, user }: TestStack,
  mark: number,
  agent: KillableAgent,
): Promise<void> {
  await eventually(
    "the agent has looked at all three",
    async () => {
      const asked = await auditSince(mark, { user: user.name, namespace });
      const dryRuns = new Set(asked.filter((each) => each.isDryRun).map(briefEntry));
      return dryRuns.size >= 3;
    },
    LEASE,
  ).catch((error: unknown) => {
    throw new Error(`the agent said: ${agent.said()}`, { cause: error });
  });
}
