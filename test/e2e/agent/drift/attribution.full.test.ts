import { expect, test } from "vitest";
import type {
  DriftStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn, idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { checkAttribution, type FieldRecord } from "../../../support/ownership/field-record.ts";
import { runHistory } from "../../../support/ownership/history-runner.ts";
import { generateHistory } from "../../../support/ownership/random-history.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const DEFAULT_RANGE = suiteSize({ sample: "0-11", soak: "0-319" });

/** The seeds to run. `ATTRIBUTION_SEEDS=7` or `0-299` overrides the default. */
function seeds(): readonly number[] {
  // oxlint-disable-next-line node/no-process-env -- `npx vitest` can pass options to a test only through the environment
  const [first = "0", last = first] = (process.env["ATTRIBUTION_SEEDS"] ?? DEFAULT_RANGE).split(
    "-",
  );
  const start = Number(first);
  return Array.from({ length: Number(last) - start + 1 }, (_, index) => start + index);
}

const HISTORIES = seeds().map(generateHistory);

describeReal("Attribution", () => {
  test(`drift is never attributed to the wrong manager in ${HISTORIES.length} random write histories`, {
    timeout: 120_000,
  }, async () => {
    const synced = await openTestStack();
    await synced.commit(manifestFiles(...HISTORIES.map(({ manifest }) => manifest)));
    await synced.pass();
    const watchingAgent = await openTestStack({ reuseFrom: synced, config: ["mode: observe"] });
    await watchingAgent.pass();
    const records = new Map(
      await Promise.all(
        HISTORIES.map(async (history): Promise<[string, FieldRecord]> => {
          const target = addressIn(synced.namespace, history.manifest);
          return [
            idIn(synced.namespace, history.manifest),
            await runHistory(history, target, admin()),
          ];
        }),
      ),
    );
    await untilWatchDelivers(
      watchingAgent,
      ...HISTORIES.map(({ manifest }) => addressIn(synced.namespace, manifest)),
    );
    // This agent starts after the writes, so its watch has seen none of them.
    const lateAgent = await openTestStack({ reuseFrom: synced, config: ["mode: observe"] });

    for (const stack of [watchingAgent, lateAgent]) {
      const { drift } = await stack.pass();
      expect(attributionErrors(drift, records)).toEqual([]);
      // Most drift must be attributed, because attributing nothing would pass the check above.
      const counts = countsOf(drift);
      // `recorded` means that managedFields shows which manager made the change.
      expect(counts.get("changed recorded")).toBeGreaterThan(counts.get("changed unknown") ?? 0);
      expect(counts.get("added recorded")).toBeGreaterThan(counts.get("added unknown") ?? 0);
      // Only a watch shows which manager removed a field.
      const attributedRemovalCount = counts.get("removed recorded") ?? 0;
      expect(attributedRemovalCount > 0).toBe(stack === watchingAgent);
      // Likewise, only a watch shows that an Apply changed or added a value.
      expect(drift.some(isRecordedApply)).toBe(stack === watchingAgent);
    }
  });
});

function attributionErrors(
  drift: StackStatus["drift"],
  records: ReadonlyMap<string, FieldRecord>,
): readonly string[] {
  return drift.flatMap((each) => {
    const record = records.get(each.id);
    if (record === undefined) return [`${each.id}: nobody wrote it`];
    return checkAttribution(record, each).map((fault) => `${each.id}: ${fault}`);
  });
}

function isRecordedApply({ class: kind, operation, attribution }: DriftStatus): boolean {
  const isChangeOrAddition = kind === "changed" || kind === "added";
  return isChangeOrAddition && operation === "Apply" && attribution === "recorded";
}

/** Counts drift entries by class and attribution, with keys such as `changed recorded`. */
function countsOf(drift: readonly DriftStatus[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { class: kind, attribution } of drift) {
    const key = `${kind} ${attribution}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  return counts;
}
