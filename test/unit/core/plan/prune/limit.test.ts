import { expect, test } from "vitest";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, lookOf, NEW } from "../../../../support/plan/look-builder.ts";

test.each([
  { objectsMax: 10, percentMax: 20, removed: 11, total: 55, action: "delete" },
  { objectsMax: 10, percentMax: 20, removed: 11, total: 54, action: "hold" },
  { objectsMax: 10, percentMax: 20, removed: 10, total: 12, action: "delete" },
  { objectsMax: 10, percentMax: 20, removed: 11, total: 12, action: "hold" },
  { objectsMax: 2, percentMax: 50, removed: 5, total: 10, action: "delete" },
  { objectsMax: 2, percentMax: 50, removed: 6, total: 10, action: "hold" },
  { objectsMax: 0, percentMax: 0, removed: 1, total: 101, action: "hold" },
  { objectsMax: 0, percentMax: 100, removed: 19, total: 20, action: "delete" },
])(
  "removing $removed of $total objects at a limit of $objectsMax objects and $percentMax percent: $action",
  ({ objectsMax, percentMax, removed, total, action }) => {
    const all = Array.from({ length: total }, (_, index) => manifest(`ConfigMap/shop/m${index}`));
    const { lines } = decide(
      lookOf({
        git: all.slice(removed),
        live: all.map((each) => appliedAt(each, NEW)),
        rules: { prune: { isEnabled: true, objectsMax, percentMax, unprotected: new Set() } },
      }),
    );
    const actions = lines.flatMap((line) => /^(\w+) orphan /.exec(line)?.[1] ?? []);
    expect(actions).toEqual(Array.from({ length: removed }, () => action));
  },
);
