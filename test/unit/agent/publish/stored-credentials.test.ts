import { expect, test } from "vitest";
import { renderStatusText } from "../../../../src/core/state/records/stored-status.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { reportDrift } from "../../../support/agent/found-drift.ts";
import {
  JSON_FILE,
  revertedDrifts,
  summarizeStoredReport,
} from "../../../support/agent/report-fixture.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { readEarlierState } from "../../../support/documents/earlier-state.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const SECRET = `apiVersion: v1
kind: Secret
metadata: { name: db }
stringData: { url: pasted-from-db }
`;

const [ENTRY] = revertedDrifts("a");
/**
 * Entries as an earlier release stored them: a password, a value of a Secret, an unknown value and a harmless one.
 */
const LEGACY_ENTRIES = [
  { ...ENTRY, path: "/spec/env/[name=DB_PASSWORD]/value", live: "typed-by-hand" },
  { ...ENTRY, path: "/data/x", live: "pasted-from-db" },
  { ...ENTRY, path: "/data/pepper", live: "Summer2027" },
  { ...ENTRY, path: "/data/y", live: "verbose" },
];

async function runOnce(fake: FakeStack): Promise<void> {
  await fake.reconciler.source.fetch();
  await fake.reconciler.pass();
  await fake.reconciler.flush();
  await fake.reconciler.recorder.flush();
}

/**
 * A stack whose state ConfigMap holds the legacy entries in its status and, if `isQueued`, in its
 * report queue.
 */
async function openUpgraded(isQueued: boolean): Promise<FakeStack> {
  const first = openFakeStack();
  first.source.commit({ "a.yaml": configMapText("a", "1"), "db.yaml": SECRET });
  await runOnce(first);
  const status = renderStatusText({ ...first.reconciler.status, drift: LEGACY_ENTRIES });
  await first.reconciler.state.write(() => ({
    status,
    edits: readEarlierState(7, {
      "status.json": status,
      queue: isQueued ? JSON.stringify(LEGACY_ENTRIES) : "",
    }).edits,
  }));
  return openFakeStack({ reuseFrom: first });
}

function valuesIn(text: string): readonly string[] {
  return LEGACY_ENTRIES.map(({ live }) => live).filter((value) => text.includes(value));
}

test("credentials that an earlier release stored are left out of the pushed report and the state ConfigMap", async () => {
  const fake = await openUpgraded(true);

  await runOnce(fake);

  // `none` means that the last pass found no drift. The entries of the report follow.
  expect(summarizeStoredReport(fake.reportBranch)).toBe(
    `none: ${LEGACY_ENTRIES.map(() => "a reverted").join(", ")}`,
  );
  expect(valuesIn([...fake.reportBranch.files.values()].join("\n"))).toEqual(["verbose"]);
  expect(valuesIn(JSON.stringify((await fake.reconciler.state.read()).content))).toEqual([
    "verbose",
  ]);
});

test("credentials in an earlier release's report on the branch are left out of the next report", async () => {
  const fake = await openUpgraded(false);
  const entries = LEGACY_ENTRIES.map((each) => ({ ...each, state: "reverted" }));
  const lists = { ignored: [], held: [], fights: [], tiers: [] };
  const report = { version: 1, cluster: "demo", stack: "shop", revision: "", dropped: 0, ...lists };
  fake.reportBranch.files.set(JSON_FILE, JSON.stringify({ ...report, drift: "none", entries }));

  await runOnce(fake);
  reportDrift(fake.reconciler, revertedDrifts("other"));
  await fake.reconciler.readers.reports.commitQueued();

  expect(valuesIn([...fake.reportBranch.files.values()].join("\n"))).toEqual(["verbose"]);
});

test("a secret that becomes known later is left out of the earlier edits", async () => {
  const fake = openFakeStack({ config: ["reports: { every: 1s, values: true }"] });
  const { clock, cluster, reportBranch, source } = fake;
  async function edit(value: string): Promise<string> {
    await clock.advance(5_000);
    const live = cluster.objects.get(keyFrom("ConfigMap/shop/a")) ?? {};
    cluster.put(editObject(live, "kubectl-edit", { data: { x: value } }));
    await clock.advance(5_000);
    return [...reportBranch.files.values()].join("\n");
  }
  const files = { "a.yaml": configMapText("a", "1") };
  source.commit(files);
  runFakeStack(fake);
  expect(valuesIn(await edit("pasted-from-db"))).toEqual(["pasted-from-db"]);
  source.commit({ ...files, "db.yaml": SECRET });
  await clock.advance(120_000);

  const text = await edit("verbose");

  expect(text).toContain("## Earlier edits");
  expect(valuesIn(text)).toEqual(["verbose"]);
  expect(reportBranch.commits).toHaveLength(2);
});
