import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  fromSecret,
  openInSync,
  passUntilRolled,
  podWithEnv,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";

function workloadOfKind(
  kind: "StatefulSet" | "DaemonSet",
  name: string,
  pod: JsonObject,
): JsonObject {
  const base = deployment(name, { pod });
  const { selector = {}, template = {} } = objectAt(base, "spec") ?? {};
  const kindFields = kind === "StatefulSet" ? { replicas: 1, serviceName: name } : {};
  return { ...base, kind, spec: { selector, template, ...kindFields } };
}

const WEB = secretConsumer("web", "db");
const STATEFUL_SET = workloadOfKind("StatefulSet", "queue", podWithEnv(fromSecret("db")));
const DAEMON_SET = workloadOfKind("DaemonSet", "probe", podWithEnv(fromSecret("db")));
const NON_CONSUMER = deployment("other");

async function rolloutsOf(stack: TestStack): Promise<readonly number[]> {
  return Promise.all(
    [WEB, STATEFUL_SET, DAEMON_SET, NON_CONSUMER].map(async (each) => countRollouts(stack, each)),
  );
}

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("the content of a Secret changes", () => {
  test("each consumer in its namespace rolls once, and no other workload does", async () => {
    const workloads = [WEB, STATEFUL_SET, DAEMON_SET, NON_CONSUMER];
    const stack = await openInSync(workloads, [secret("db", { password: "one" })]);
    const otherStack = await openInSync([WEB], [secret("db", { password: "one" })]);
    expect(await rolloutsOf(stack)).toEqual([1, 1, 1, 1]);
    await setData(stack, "db", { password: "two" });
    await passUntilRolled(stack, [WEB, STATEFUL_SET, DAEMON_SET], 2);
    const mark = await auditMark();
    await runPasses(stack, 3);
    await runPasses(otherStack, 3);
    expect(await rolloutsOf(stack)).toEqual([2, 2, 2, 1]);
    expect(await countRollouts(otherStack, WEB)).toBe(1);
    expect([...(await writesSince(stack, mark)), ...(await writesSince(otherStack, mark))]).toEqual(
      [],
    );
  });
});
