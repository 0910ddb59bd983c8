import { rename } from "node:fs/promises";
import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { clearDeadAgent } from "../../../support/cluster/dead-agent.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/** Wait options that outlast a dead agent's Lease (15 s). */
const LEASE_WAIT = { timeoutMs: 60_000 };
const COLOURS = configMapManifest("colours", { sky: "blue" });
const SHAPES = configMapManifest("shapes", { sun: "round" });

describeReal("An agent with an outdated commit", () => {
  test("a paused agent does not undo a newer commit, even while its repository is unreachable", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(COLOURS, SHAPES));
    const pausedAgent = await startAgent(stack);
    await untilSky(stack, "blue", () => pausedAgent.output());
    pausedAgent.pause();

    const otherAgent = await startAgent(stack);
    const [shapesFile = ""] = Object.keys(manifestFiles(SHAPES));
    const files = manifestFiles(configMapManifest("colours", { sky: "grey" }));
    await stack.commit({ ...files, [shapesFile]: null });
    await untilSky(stack, "grey", () => otherAgent.output());
    await eventually("the dropped object is pruned", async () => {
      return (await admin().find(addressIn(stack.namespace, SHAPES))) === undefined;
    });
    await otherAgent.kill();
    await clearDeadAgent(stack);

    await rename(stack.repository, `${stack.repository}.away`);
    const mark = await auditMark();
    pausedAgent.resume();
    // The stored status contains the repository's path once it reports the failed fetch.
    await eventually(
      `the resumed agent leads the stack and cannot reach its repository; its output: ${pausedAgent.output()}`,
      async () => (await statusOf(stack)).includes(stack.repository),
      LEASE_WAIT,
    );
    expect(await writesSince(stack, mark)).toEqual([]);
    await rename(`${stack.repository}.away`, stack.repository);
    await stack.commit(manifestFiles(configMapManifest("colours", { sky: "red" })));
    await untilSky(stack, "red", () => pausedAgent.output());
  }, 150_000);
});

async function untilSky(stack: TestStack, sky: string, readOutput: () => string): Promise<void> {
  await eventually(
    `the sky is ${sky}; agent output: ${readOutput()}`,
    async () => {
      const live = await admin().find(addressIn(stack.namespace, COLOURS));
      return textAt(live, "data", "sky") === sky;
    },
    LEASE_WAIT,
  );
}

/** The status that the Lease holder stored in the state ConfigMap. */
async function statusOf({ agentNamespace, name }: TestStack): Promise<string> {
  const stateConfigMap = { apiVersion: "v1", kind: "ConfigMap", name: `lockstep-${name}` };
  const live = await admin().find({ ...stateConfigMap, namespace: agentNamespace });
  return textAt(live, "data", "status.json") ?? "";
}
