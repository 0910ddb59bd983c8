import { expect, test } from "vitest";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, NEW_COMMIT, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

test.each([
  { objectsMax: 10, percentMax: 20, removedCount: 11, total: 55, action: "delete" },
  { objectsMax: 10, percentMax: 20, removedCount: 11, total: 54, action: "hold" },
  { objectsMax: 10, percentMax: 20, removedCount: 10, total: 12, action: "delete" },
  { objectsMax: 10, percentMax: 20, removedCount: 11, total: 12, action: "hold" },
  { objectsMax: 2, percentMax: 50, removedCount: 5, total: 10, action: "delete" },
  { objectsMax: 2, percentMax: 50, removedCount: 6, total: 10, action: "hold" },
  { objectsMax: 0, percentMax: 0, removedCount: 1, total: 101, action: "hold" },
  { objectsMax: 0, percentMax: 100, removedCount: 19, total: 20, action: "delete" },
])(
  "removing $removedCount of $total objects at a limit of $objectsMax objects and $percentMax percent: $action",
  ({ objectsMax, percentMax, removedCount, total, action }) => {
    const manifests = Array.from({ length: total }, (_, index) =>
      manifest(`ConfigMap/shop/m${index}`),
    );
    const { lines } = planWithQueryResults(
      snapshotOf({
        git: manifests.slice(removedCount),
        live: manifests.map((each) => appliedAt(each, NEW_COMMIT)),
        rules: { prune: { isEnabled: true, objectsMax, percentMax, unprotected: new Set() } },
      }),
    );
    const actions = lines.flatMap((line) => /^(\w+) orphan /.exec(line)?.[1] ?? []);
    expect(actions).toEqual(Array.from({ length: removedCount }, () => action));
  },
);

// A ConfigMap, Secret or Job that is replaced by one with another hash or version suffix does not
// count as removed.
test.each([
  ["Secret", ["a-2b4c5d6f7g", "a-8h9k2m4t5b"], ["a-6c7d8f9g2h"], "prune"],
  ["ConfigMap", ["a-v1", "b-1.2.0", "c-3fa9c1"], ["a-v2", "b-1.3.0", "c-77be02"], "prune"],
  ["Job.batch", ["migrate-7"], ["migrate-8"], "prune"],
  ["ConfigMap", ["a-2b4c5d6f7g"], ["b-6c7d8f9g2h"], "hold"],
  ["ConfigMap", ["team-red"], ["team-blue"], "hold"],
  ["ConfigMap", ["tenant-1", "tenant-2"], ["tenant-3"], "hold"],
  ["ConfigMap", ["tenant-1", "tenant-2"], ["tenant-2"], "hold"],
  ["StatefulSet.apps", ["db-1"], ["db-2"], "hold"],
])(
  "with a limit of zero, replacing the %s objects %j with %j leads to %s",
  (kind, before, after, action) => {
    const [live, git] = [before, after].map((names) =>
      names.map((name) => manifest(`${kind}/shop/${name}`)),
    );
    const prune = { isEnabled: true, objectsMax: 0, percentMax: 0, unprotected: new Set() };
    const { plan } = planWithQueryResults(
      snapshotOf({ git, live: live.map((each) => appliedAt(each, NEW_COMMIT)), rules: { prune } }),
    );
    expect(new Set(plan.orphans.map((each) => each.action))).toEqual(new Set([action]));
  },
);
