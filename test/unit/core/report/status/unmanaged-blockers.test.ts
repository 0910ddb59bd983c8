import { expect, test } from "vitest";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { findUnmanagedBlockers } from "../../../../../src/core/report/status/waits.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const unmanagedConfigMap = manifest("ConfigMap/shop/other");

test("blocker targets outside the stack are listed once each, and each manifest's id is read only once", () => {
  const count = 100;
  const firstTier = Array.from({ length: count }, (_, index) =>
    manifest(`ConfigMap/shop/first-${index}`, { after: "ConfigMap/shop/other@exists" }),
  );
  const after = firstTier.map(({ id }) => objectKey(id)).join(", ");
  const secondTier = Array.from({ length: count }, (_, index) =>
    manifest(`ConfigMap/shop/second-${index}`, { after }),
  );
  const git = [...firstTier, ...secondTier];
  const snapshot = snapshotOf({
    git,
    live: [
      {
        ...appliedAt(unmanagedConfigMap),
        metadata: { name: "other", namespace: "shop", deletionTimestamp: "2026-01-01T00:00:00Z" },
      },
    ],
    absent: git.map(({ id }) => objectKey(id)),
  });
  let idReadCount = 0;
  const countingManifests = git.map((each) => ({
    ...each,
    get id() {
      idReadCount += 1;
      return each.id;
    },
  }));
  const plan = planPass(snapshot);
  const blockers = plan.objects.flatMap((each) => each.blockers);
  const unmanagedBlockers = findUnmanagedBlockers(plan, {
    ...snapshot,
    desired: { ...snapshot.desired, manifests: countingManifests },
  });
  // Each first-tier object waits for the unmanaged ConfigMap, and each second-tier object waits for
  // the whole first tier.
  expect([blockers.length, unmanagedBlockers.map(({ id }) => objectKey(id)), idReadCount]).toEqual([
    count + count * count,
    ["ConfigMap/shop/other"],
    git.length,
  ]);
});
