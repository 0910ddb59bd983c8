import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "Job.batch/shop/migrate";

describe("a Job that was deleted before a pass saw it finish", () => {
  const job = manifest(ID, { spec: "{tag: '1'}" });
  const live = appliedAt(job, NEW_COMMIT);
  const history = historyOf({ [ID]: { uid: uidOf(live), appliedRevision: NEW_COMMIT } });

  function finishedJob(type: string): JsonObject {
    return { ...live, status: { conditions: [{ type, status: "True" }] } };
  }

  test.each([
    {
      title: "is not run again if it completed",
      deletedJobs: [finishedJob("Complete")],
      stepReason: undefined,
      outcome: "complete",
    },
    {
      title: "is not run again if it failed",
      deletedJobs: [finishedJob("Failed")],
      stepReason: undefined,
      outcome: "failed",
    },
    {
      title: "runs again if it was still running",
      deletedJobs: [live],
      stepReason: "create",
      outcome: undefined,
    },
    {
      title: "runs again if its last state is unknown",
      deletedJobs: [],
      stepReason: "create",
      outcome: undefined,
    },
    {
      title: "runs again if the last state is of another Job with the same name",
      deletedJobs: [{ ...finishedJob("Complete"), metadata: { name: "migrate", uid: "other" } }],
      stepReason: "create",
      outcome: undefined,
    },
  ])("$title", ({ deletedJobs, stepReason, outcome }) => {
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [job], absent: [ID], deletedJobs, history }),
    );
    const [object] = plan.objects;
    expect([object?.step?.why, object?.nextHistory.ended?.outcome]).toEqual([stepReason, outcome]);
  });

  test("runs again if its manifest changed", () => {
    const changed = manifest(ID, { spec: "{tag: '2'}" });
    const { plan } = planWithQueryResults(
      snapshotOf({
        git: [changed],
        before: [job],
        absent: [ID],
        deletedJobs: [finishedJob("Complete")],
        history: historyOf({ [ID]: { uid: uidOf(live), appliedRevision: OLD_COMMIT } }),
      }),
    );
    expect(plan.objects[0]?.step?.why).toBe("create");
  });
});
