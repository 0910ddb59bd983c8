import { describe, expect, test } from "vitest";
import type { ObjectKey } from "../../../../../src/core/model/object/object-id.ts";
import type {
  DryRunCreateResult,
  ObjectHistory,
  Snapshot,
} from "../../../../../src/core/plan/model/snapshot.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import {
  type PlanningResult,
  planWithQueryResults,
} from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyFrom,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  runningAt,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Its type `preflight` is the dry run of a
// change. In plan lines, a blocker is `<target> <reason> actual<required`.

const RECREATE_ALLOWED = { "lockstep.dev/recreate": "allowed" };
const SERVICE = "Service/shop/web";
const IMMUTABLE_REJECTION = { [`query preflight ${SERVICE}`]: "immutable" };

function service(tag: string): ReturnType<typeof manifest> {
  return manifest(SERVICE, { annotations: RECREATE_ALLOWED, spec: `{tag: '${tag}'}` });
}

describe("the dependent of an object that is recreated", () => {
  const before = [service("1"), manifest("ConfigMap/shop/user", { after: `${SERVICE}@exists` })];
  const after = [
    service("2"),
    manifest("ConfigMap/shop/user", { after: `${SERVICE}@exists`, extraFields: "data: {x: '2'}" }),
  ];
  const live = before.map((each) => appliedAt(each, OLD_COMMIT));

  test("is held in the pass that only deletes its target", () => {
    const { lines } = planWithQueryResults(snapshotOf({ git: after, before, live }), {
      rejections: IMMUTABLE_REJECTION,
    });
    expect(lines).toEqual([
      `apply ${SERVICE} recreate [ApplyingChanges]`,
      `hold ConfigMap/shop/user: ${SERVICE} TargetTerminating it is about to be recreated<exists [DelayingChanges]`,
    ]);
  });

  test("is applied in the same pass if the target is updated instead", () => {
    const { lines } = planWithQueryResults(snapshotOf({ git: after, before, live }));
    expect(lines.at(-1)).toBe(
      `apply ConfigMap/shop/user change after ${SERVICE} [ApplyingChanges]`,
    );
  });
});

/** A snapshot with only the changed Service. */
function snapshot(history?: ReadonlyMap<ObjectKey, ObjectHistory>, nowMs = NOW_MS): Snapshot {
  return snapshotOf({
    git: [service("2")],
    before: [service("1")],
    live: [appliedAt(service("1"), OLD_COMMIT)],
    nowMs,
    ...(history && { history }),
  });
}

/** Plans a pass at the time when the rejected change in the history is due to be retried. */
function planAtRetryTime(
  history?: ReadonlyMap<ObjectKey, ObjectHistory>,
  dryRunCreate?: DryRunCreateResult,
): PlanningResult {
  const nowMs = history?.get(keyFrom(SERVICE))?.refused?.retryAtMs ?? NOW_MS;
  return planWithQueryResults(snapshot(history, nowMs), {
    rejections: IMMUTABLE_REJECTION,
    ...(dryRunCreate && { dryRunCreate }),
  });
}

describe("an object that cannot be recreated yet", () => {
  const REJECTED_CREATE = {
    kind: "rejected",
    retry: "after-change",
    message: "no, policy",
  } as const;

  test("sends no dry run before its retry time, and keeps its error", () => {
    const first = planAtRetryTime(undefined, REJECTED_CREATE);
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    const second = planWithQueryResults(snapshot(history, NOW_MS + 1), {
      rejections: IMMUTABLE_REJECTION,
    });
    expect(second.queries.filter((line) => /preflight|dry-run-create/.test(line))).toEqual([]);
    expect(second.plan.objects[0]?.error).toEqual(first.plan.objects[0]?.error);
    expect(second.plan.objects[0]?.phase).toBe("Stalled");
  });

  test("is recreated at its retry time if the replacement is accepted", () => {
    const first = planAtRetryTime(undefined, REJECTED_CREATE);
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    expect(planAtRetryTime(history).plan.objects[0]?.step?.why).toBe("recreate");
  });

  test("is dry-run only once while a gate would hold its replacement", () => {
    const target = manifest("Elasticsearch/shop/es", { spec: "version: 9.1.0" });
    const [old, downgraded] = ["9.0.0", "8.19.2"].map((version) =>
      manifest("Kibana/shop/kb", {
        annotations: RECREATE_ALLOWED,
        spec: `{version: ${version}, elasticsearchRef: {name: es}}`,
      }),
    );
    if (old === undefined || downgraded === undefined) {
      throw new Error("a Kibana manifest is missing");
    }
    const stalledTarget = withStatus(appliedAt(target, NEW_COMMIT), {
      observedGeneration: 1,
      health: "red",
      version: "9.0.0",
    });
    const options = {
      git: [target, downgraded],
      before: [old],
      live: [stalledTarget, runningAt(old, OLD_COMMIT, "9.0.0")],
    };
    const queryResults = { rejections: { "query preflight Kibana/shop/kb": "immutable" } };
    const first = planWithQueryResults(snapshotOf(options), queryResults);
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    const second = planWithQueryResults(snapshotOf({ ...options, history }), queryResults);
    const queries = [first, second].map((each) =>
      each.queries.filter((line) => line.includes("preflight")),
    );
    expect(queries).toEqual([["query preflight Kibana/shop/kb"], []]);
    const held = second.plan.objects.find(({ ref }) => ref.id.kind === "Kibana");
    expect([held?.action, held?.phase]).toEqual(["hold", "DelayingChanges"]);
  });
});
