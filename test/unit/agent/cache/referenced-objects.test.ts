import { expect, test } from "vitest";
import { ReferencedObjects } from "../../../../src/agent/cache/referenced-objects.ts";
import { indexRevision } from "../../../../src/agent/cache/revision-index.ts";
import { warnOfUnwatchedSources } from "../../../../src/core/rollout/restart/warnings.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { desiredOf } from "../../../support/plan/snapshot-builder.ts";

const NO_DIGEST_KEYS = { keys: undefined, reason: "" };

/** Workloads that opt in to a restart when a Secret changes. Each uses 100 Secrets of its own. */
function optedInWorkloads(count: number): ReturnType<typeof desiredOf> {
  return desiredOf(
    Array.from({ length: count }, (_, workloadIndex) => {
      const names = Array.from(
        { length: 100 },
        (__, index) => `{ secretRef: { name: s-${workloadIndex}-${index} } }`,
      );
      return manifest(`Deployment.apps/shop/web-${workloadIndex}`, {
        annotations: { "lockstep.dev/restart": "on" },
        spec: `{ template: { spec: { containers: [{ name: web, image: web, envFrom: [${names.join(", ")}] }] } } }`,
      });
    }),
  );
}

test.each([
  { count: 5, watchedCount: 500, expectedWarnings: [] },
  {
    count: 6,
    watchedCount: 500,
    expectedWarnings: [expect.stringContaining("changes to 100 of them do not restart pods")],
  },
])(
  "with $count opted-in workloads, $watchedCount Secrets are watched by name, and any others cause one warning per revision",
  ({ count, watchedCount, expectedWarnings }) => {
    const { reconciler, warnings } = openFakeStack();
    const desired = optedInWorkloads(count);
    const references = new ReferencedObjects(reconciler.setup, reconciler.cache.watches);
    references.select(indexRevision(desired, reconciler.setup));
    const namedSelections = references.selections.filter(({ name }) => name !== "");
    expect(namedSelections).toHaveLength(watchedCount);
    const lints = warnOfUnwatchedSources(references.view(NO_DIGEST_KEYS));
    expect(
      lints.map(({ what }) => what).filter((what) => what.includes("to watch individually")),
    ).toEqual(expectedWarnings);
    expect(warnings).toEqual(expectedWarnings);
  },
);
