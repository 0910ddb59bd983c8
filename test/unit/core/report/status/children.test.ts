import { expect, test } from "vitest";
import { withLaggingChildren } from "../../../../../src/core/report/status/children.ts";
import { emptyStatus } from "../../../../../src/core/report/status/empty-status.ts";

test("no ancestor is in sync while the stored status of one of its descendants is out of sync", () => {
  const statuses = [
    { ...emptyStatus("prod"), inSync: true },
    { ...emptyStatus("team"), inSync: true, parent: "prod" },
    { ...emptyStatus("web"), inSync: true, parent: "prod" },
    { ...emptyStatus("db"), parent: "team" },
  ];
  expect(withLaggingChildren(statuses)).toMatchObject([
    { inSync: false, children: { inSync: 1, notInSync: [{ name: "team", below: ["db"] }] } },
    { inSync: false, children: { inSync: 0, total: 1 } },
    { inSync: true },
    { inSync: false },
  ]);
});
