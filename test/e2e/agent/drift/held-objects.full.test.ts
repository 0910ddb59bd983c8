import { expect, test } from "vitest";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { manifestFiles, withMetadata } from "../../../support/manifests/kube-manifests.ts";
import { comparableText } from "../../../support/ownership/managed-fields.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import { passUntil, runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const OLD_VERSION = "8.19.2";
const NEW_VERSION = "9.1.0";

function elasticsearch(version: string): JsonObject {
  return elasticObject("Elasticsearch", { name: "logs" }, { version });
}

const OLD_KIBANA = elasticObject(
  "Kibana",
  { name: "ui", labels: { team: "blue" } },
  {
    version: OLD_VERSION,
    count: 1,
    elasticsearchRef: { name: "logs" },
    config: { theme: "light" },
  },
);

/** The pending change: a new version, count and label, and no theme. */
const NEW_KIBANA = withMetadata(
  elasticObject(
    "Kibana",
    { name: "ui", labels: { team: "blue" } },
    {
      version: NEW_VERSION,
      count: 3,
      elasticsearchRef: { name: "logs" },
      config: { mode: "dark" },
    },
  ),
  { labels: { stage: "next" } },
);

interface HeldFixture {
  readonly stack: TestStack;
  readonly logs: ObjectAddress;
  readonly ui: ObjectAddress;
}

/** A stack whose Kibana waits for the upgrade of its Elasticsearch. */
async function openHeld(): Promise<HeldFixture> {
  const stack = await openTestStack();
  const { namespace } = stack;
  const logs = elasticTarget("Elasticsearch", namespace, "logs");
  const ui = elasticTarget("Kibana", namespace, "ui");
  await stack.commit(manifestFiles(elasticsearch(OLD_VERSION), OLD_KIBANA));
  await rollOutAll(stack, [logs, ui]);
  await stack.commit(manifestFiles(elasticsearch(NEW_VERSION), NEW_KIBANA));
  await passUntil(stack, "Kibana is held", () => isHeld(stack));
  return { stack, logs, ui };
}

function isHeld(stack: TestStack): boolean {
  const { namespace } = stack;
  const logs = stack.object(elasticId("Elasticsearch", namespace, "logs"));
  const ui = stack.object(elasticId("Kibana", namespace, "ui"));
  return logs?.phase === "ApplyingChanges" && ui?.phase === "DelayingChanges";
}

/** Makes the pending change by hand with kubectl, and also edits a label and adds an annotation. */
async function editAll(ui: ObjectAddress): Promise<void> {
  const spec = { version: NEW_VERSION, count: 3, config: { theme: null, mode: "dark" } };
  const patch = JSON.stringify({ spec });
  const namespaceArgs = [`--namespace=${ui.namespace}`];
  await runKubectl([
    "patch",
    "kibana",
    ui.name,
    "--type=merge",
    `--patch=${patch}`,
    ...namespaceArgs,
  ]);
  await runKubectl([
    "label",
    "kibana",
    ui.name,
    "stage=next",
    "team=red",
    "--overwrite",
    ...namespaceArgs,
  ]);
  await runKubectl(["annotate", "kibana", ui.name, "note=hotfix", ...namespaceArgs]);
}

/** Edits the held Kibana, and runs passes until the edits are reverted. */
async function editAndRevert(stack: TestStack, ui: ObjectAddress): Promise<void> {
  const before = await admin().get(ui);
  await editAll(ui);
  await untilWatchDelivers(stack, ui);
  await passUntil(stack, "the edits are reverted", ({ drift }) =>
    drift.some(
      ({ path, action }) => path === "/metadata/annotations/note" && action === "reverted",
    ),
  );
  expect(comparableText(await admin().get(ui))).toBe(comparableText(before));
}

describeReal("Drift on a held object", () => {
  test("foreign edits on a held object are reverted to the last applied state, not the pending one", async () => {
    const { stack, logs, ui } = await openHeld();
    await editAndRevert(stack, ui);
    expect(isHeld(stack)).toBe(true);
    await editAndRevert(stack, ui);

    await untilWatchDelivers(stack, ui);
    const mark = await auditMark();
    await runPasses(stack, 5);
    expect((await writesSince(stack, mark)).map(summarizeEntry)).toEqual([]);

    await rollOut(logs);
    await passUntil(stack, "Kibana's gate is open", ({ objects }) =>
      objects.every(({ blockers }) => blockers.length === 0),
    );
    const after = await admin().get(ui);
    expect(after["spec"]).toEqual(NEW_KIBANA["spec"]);
    expect(valueAt(after, "metadata", "labels", "stage")).toBe("next");
  });

  test("edits made while the agent was down are reverted in the same way", async () => {
    const { stack, ui } = await openHeld();
    const before = await admin().get(ui);
    await editAll(ui);
    const restarted = await openTestStack({ reuseFrom: stack });
    await passUntil(
      restarted,
      "the edits are reverted",
      () => isHeld(restarted) && restarted.reconciler.status.drift.length > 0,
    );
    expect(comparableText(await admin().get(ui))).toBe(comparableText(before));
    await editAndRevert(restarted, ui);
    expect(isHeld(restarted)).toBe(true);
  });

  test("a deleted held object is restored as it was last applied", async () => {
    const { stack, logs, ui } = await openHeld();
    const before = await admin().get(ui);
    // The running version is unknown until the operator has observed the new spec.
    await rollOut(logs, { version: OLD_VERSION, phase: "ApplyingChanges" });
    await admin().delete(ui);
    const after = await passUntil(stack, "Kibana is restored", () => isHeld(stack)).then(async () =>
      admin().find(ui),
    );
    expect(after?.["spec"]).toEqual(before["spec"]);
  });
});
