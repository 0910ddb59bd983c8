import { describe, expect, test } from "vitest";
import { applyObject, withStatus } from "../../../../support/agent/server-side-apply.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import { planWithQueryResults, type QueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NEW_COMMIT,
  NOW_MS,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. The type `object` is a GET, `rollout`
// reads an object and its pods, `dry-run` is a drift check, and `preflight` is the dry run before a
// change. In plan lines, a blocker is `<target> <reason> actual<required`, `refused <code>` is a
// rejected write or dry run, and the object's phase is in brackets.

const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const b = manifest("ConfigMap/shop/b", { after: "ConfigMap/shop/a@exists" });
const c = manifest("ConfigMap/shop/c", { extraFields: "data: {x: '1'}" });
const shop = manifest("Namespace/shop");
const liveNamespace = withStatus(appliedAt(shop, NEW_COMMIT), { phase: "Active" });
const WEBHOOK_ID = "ValidatingWebhookConfiguration.admissionregistration.k8s.io/policy";
const webhook = manifest(WEBHOOK_ID);
const BOAT_CRD_ID = "CustomResourceDefinition.apiextensions.k8s.io/boats.sea.example";
const BOAT_CRD_SPEC =
  "{group: sea.example, names: {kind: Boat}, versions: [{name: v1, served: true}]}";
const boatCrd = manifest(BOAT_CRD_ID, { spec: BOAT_CRD_SPEC });
const boat = manifest("Boat.sea.example/shop/b");
/** A ConfigMap that waits for an object outside the stack. */
const heldObject = manifest("ConfigMap/shop/late", { after: "ConfigMap/shop/other@exists" });
const MISSING_TARGET = { "ConfigMap/shop/other": { kind: "absent" } } as const;
const WITH_PREFLIGHT = { isPreflighted: true } as const;

/** The drift check of the Namespace, which matches Git but has not been verified in an earlier pass. */
const namespaceDriftCheck = ["query dry-run Namespace/shop"];

/** A snapshot with its expected queries and plan lines, in the format of `planLines`. */
interface Row {
  readonly title: string;
  readonly snapshot: SnapshotOptions;
  readonly queryResults?: QueryResults;
  readonly queries: readonly string[];
  readonly lines: readonly string[];
}

describe("objects that do not exist yet", () => {
  test("every object is read once before anything is decided", () => {
    expect(planLines(planPass(snapshotOf({ git: [b, a, shop] })))).toEqual([
      "query object ConfigMap/shop/b",
      "query object ConfigMap/shop/a",
      "query object Namespace/shop",
    ]);
  });

  test.each<Row>([
    {
      title:
        "without preflight, all objects behind exists gates are created in one pass, Namespaces first",
      snapshot: {
        git: [b, a, shop],
        absent: ["ConfigMap/shop/a", "ConfigMap/shop/b", "Namespace/shop"],
      },
      queries: [],
      lines: [
        "apply Namespace/shop create [Pending]",
        "apply ConfigMap/shop/a create after Namespace/shop [Pending]",
        "apply ConfigMap/shop/b create after ConfigMap/shop/a, Namespace/shop [Pending]",
      ],
    },
    {
      title:
        "with preflight, an object in a new Namespace follows it in the same plan, without a dry run",
      snapshot: {
        git: [a, shop],
        rules: WITH_PREFLIGHT,
        absent: ["ConfigMap/shop/a", "Namespace/shop"],
      },
      queries: ["query preflight Namespace/shop"],
      lines: [
        "apply Namespace/shop create [Pending]",
        "apply ConfigMap/shop/a create after Namespace/shop [Pending]",
      ],
    },
    {
      title: "once the Namespace exists, its objects are dry-run and then written",
      snapshot: {
        git: [a, shop],
        rules: WITH_PREFLIGHT,
        live: [liveNamespace],
        absent: ["ConfigMap/shop/a"],
      },
      queries: [
        ...namespaceDriftCheck,
        "query rollout Namespace/shop",
        "query preflight ConfigMap/shop/a",
      ],
      lines: ["keep Namespace/shop [Ready]", "apply ConfigMap/shop/a create [Pending]"],
    },
    {
      title: "an object whose kind is not served yet is held while its CRD is applied",
      snapshot: {
        git: [boat, boatCrd],
        rules: WITH_PREFLIGHT,
        absent: [BOAT_CRD_ID],
        observations: { "Boat.sea.example/shop/b": { kind: "not-served" } },
      },
      queries: [`query preflight ${BOAT_CRD_ID}`],
      lines: [
        `apply ${BOAT_CRD_ID} create [Pending]`,
        `hold Boat.sea.example/shop/b: ${BOAT_CRD_ID} NotServed the cluster does not serve this kind yet<sea.example/v1 [DelayingChanges]`,
      ],
    },
    {
      title: "an object waits for its CRD to be established even where the kind is served already",
      snapshot: {
        git: [boat, boatCrd],
        rules: WITH_PREFLIGHT,
        absent: [BOAT_CRD_ID, "Boat.sea.example/shop/b"],
      },
      queries: [`query preflight ${BOAT_CRD_ID}`],
      lines: [
        `apply ${BOAT_CRD_ID} create [Pending]`,
        `hold Boat.sea.example/shop/b: ${BOAT_CRD_ID} RollingOut it has yet to roll out<ready [DelayingChanges]`,
      ],
    },
    {
      title: "a cached absence is confirmed by a GET before a create",
      snapshot: { git: [c], observations: { "ConfigMap/shop/c": { kind: "absent" } } },
      queries: ["query object ConfigMap/shop/c"],
      lines: ["apply ConfigMap/shop/c create [Pending]"],
    },
    {
      title: "an unlabelled object that the GET finds is taken over, not created",
      snapshot: { git: [c], observations: { "ConfigMap/shop/c": { kind: "absent" } } },
      queryResults: { live: [applyObject(undefined, c.body, "kubectl")] },
      queries: ["query object ConfigMap/shop/c", "query rollout ConfigMap/shop/c"],
      lines: ["apply ConfigMap/shop/c change: takes over from kubectl [ApplyingChanges]"],
    },
    {
      title: "a held object is dry-run before the first write",
      snapshot: {
        git: [heldObject],
        rules: WITH_PREFLIGHT,
        absent: ["ConfigMap/shop/late"],
        observations: MISSING_TARGET,
      },
      queries: ["query preflight ConfigMap/shop/late"],
      lines: [
        "hold ConfigMap/shop/late: ConfigMap/shop/other TargetNotFound it is neither in the cluster nor in Git<exists [DelayingChanges]",
      ],
    },
    {
      title: "while a webhook configuration changes, a held object is dry-run later",
      snapshot: {
        git: [heldObject, webhook],
        rules: WITH_PREFLIGHT,
        absent: ["ConfigMap/shop/late", WEBHOOK_ID],
        observations: MISSING_TARGET,
      },
      queries: [`query preflight ${WEBHOOK_ID}`],
      lines: [
        "hold ConfigMap/shop/late: ConfigMap/shop/other TargetNotFound it is neither in the cluster nor in Git<exists [DelayingChanges]",
        `apply ${WEBHOOK_ID} create [Pending]`,
      ],
    },
  ])("$title", ({ snapshot, queryResults, queries, lines }) => {
    const result = planWithQueryResults(snapshotOf(snapshot), queryResults);
    expect({ queries: result.queries, lines: result.lines }).toEqual({
      queries: queries.toSorted(),
      lines,
    });
  });
});

describe("dry runs before a change", () => {
  const absent = ["ConfigMap/shop/a", "ConfigMap/shop/b", "ConfigMap/shop/c"];
  const preflights = ["a", "c"].map((name) => `query preflight ConfigMap/shop/${name}`);

  test.each<Row>([
    {
      title: "a rejection holds only the object and its dependents",
      snapshot: { git: [a, b, c], rules: WITH_PREFLIGHT, absent },
      queryResults: { rejections: { "query preflight ConfigMap/shop/a": "invalid" } },
      queries: [...preflights, "query preflight ConfigMap/shop/b"],
      lines: [
        "hold ConfigMap/shop/a: refused invalid [Stalled]",
        "apply ConfigMap/shop/c create [Pending]",
        "hold ConfigMap/shop/b: ConfigMap/shop/a Refused invalid by the test<applied [DelayingChanges]",
      ],
    },
    {
      title: "a webhook that does not answer dry runs holds nothing",
      snapshot: { git: [a], rules: WITH_PREFLIGHT, absent },
      queryResults: { rejections: { "query preflight ConfigMap/shop/a": "webhook-failed" } },
      queries: ["query preflight ConfigMap/shop/a"],
      lines: ["apply ConfigMap/shop/a create [Pending]"],
    },
    {
      title: "a dry run that passed is not repeated",
      snapshot: {
        git: [a],
        rules: WITH_PREFLIGHT,
        absent,
        history: historyOf({
          "ConfigMap/shop/a": { preflight: { desiredHash: hashOf(a), outcome: "passed" } },
        }),
      },
      queries: [],
      lines: ["apply ConfigMap/shop/a create [Pending]"],
    },
    {
      title: "a changed manifest is dry-run again",
      snapshot: {
        git: [a],
        rules: WITH_PREFLIGHT,
        absent,
        history: historyOf({
          "ConfigMap/shop/a": { preflight: { desiredHash: hashOf(c), outcome: "passed" } },
        }),
      },
      queries: ["query preflight ConfigMap/shop/a"],
      lines: ["apply ConfigMap/shop/a create [Pending]"],
    },
  ])("$title", ({ snapshot, queryResults, queries, lines }) => {
    const result = planWithQueryResults(snapshotOf(snapshot), queryResults);
    expect({ queries: result.queries, lines: result.lines }).toEqual({
      queries: queries.toSorted(),
      lines,
    });
  });
});

describe("backoff after a rejected write", () => {
  const writeError = { code: "forbidden", message: "no", retry: "after-change" } as const;
  const refused = { desiredHash: hashOf(a), error: writeError, attempts: 3, retryAtMs: NOW_MS + 1 };

  test.each([
    {
      title: "before the retry time, nothing is written or queried",
      refused,
      line: "hold ConfigMap/shop/a: refused forbidden [Stalled]",
    },
    {
      title: "a temporary error is not reported as a stall",
      refused: { ...refused, error: { ...writeError, retry: "after-wait" } as const },
      line: "hold ConfigMap/shop/a: refused forbidden [Pending]",
    },
    {
      title: "at the retry time, the write is tried again",
      refused: { ...refused, retryAtMs: NOW_MS },
      line: "apply ConfigMap/shop/a create [Pending]",
    },
    {
      title: "a changed manifest is tried at once",
      refused: { ...refused, desiredHash: hashOf(c) },
      line: "apply ConfigMap/shop/a create [Pending]",
    },
  ])("$title", ({ refused: rejection, line }) => {
    const history = historyOf({ "ConfigMap/shop/a": { refused: rejection } });
    const snapshot = snapshotOf({ git: [a], absent: ["ConfigMap/shop/a"], history });
    const result = planWithQueryResults(snapshot);
    expect({ queries: result.queries, lines: result.lines }).toEqual({
      queries: [],
      lines: [line],
    });
  });
});

function wave(waveNumber: number) {
  return { annotations: { "argocd.argoproj.io/sync-wave": String(waveNumber) } };
}

test("an object is not dry-run before its Namespace or CRD exists, even if a sync wave also orders them", () => {
  const git = [
    manifest("ConfigMap/other/first", wave(-2)),
    manifest(BOAT_CRD_ID, { spec: BOAT_CRD_SPEC, ...wave(-1) }),
    manifest("Boat.sea.example/other/b"),
    shop,
    manifest("ConfigMap/shop/last", wave(1)),
  ];
  const { queries } = planWithQueryResults(snapshotOf({ git, rules: WITH_PREFLIGHT }));
  expect(queries.filter((line) => /preflight (Boat|ConfigMap\/shop)/.test(line))).toEqual([]);
});

test("a kind that is not served waits for its CRD in an earlier sync wave", () => {
  const git = [manifest(BOAT_CRD_ID, { spec: BOAT_CRD_SPEC, ...wave(-1) }), boat];
  const observations = { "Boat.sea.example/shop/b": { kind: "not-served" } } as const;
  const { lines } = planWithQueryResults(snapshotOf({ git, observations }));
  expect(lines[1]).toContain(`${BOAT_CRD_ID} NotServed`);
});
