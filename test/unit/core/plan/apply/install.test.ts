import { describe, expect, test } from "vitest";
import { applyObject, withStatus } from "../../../../support/agent/server-side-apply.ts";
import { decide, type QueryResults } from "../../../../support/plan/decide.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NEW,
  NOW_MS,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const a = manifest("ConfigMap/shop/a", { rest: "data: {x: '1'}" });
const b = manifest("ConfigMap/shop/b", { after: "ConfigMap/shop/a@exists" });
const c = manifest("ConfigMap/shop/c", { rest: "data: {x: '1'}" });
const shop = manifest("Namespace/shop");
const shopIsThere = withStatus(appliedAt(shop, NEW), { phase: "Active" });
const JUDGE = "ValidatingWebhookConfiguration.admissionregistration.k8s.io/judge";
const judge = manifest(JUDGE);
const BOATS = "CustomResourceDefinition.apiextensions.k8s.io/boats.sea.example";
const boats = manifest(BOATS, {
  spec: "{group: sea.example, names: {kind: Boat}, versions: [{name: v1, served: true}]}",
});
const boat = manifest("Boat.sea.example/shop/b");
/** A ConfigMap that waits for an object outside the stack. */
const late = manifest("ConfigMap/shop/late", { after: "ConfigMap/shop/other@exists" });
const OTHER = { "ConfigMap/shop/other": { kind: "absent" } } as const;
const on = { isPreflighted: true } as const;

/** The drift check of the converged Namespace, which has no history yet. */
const seen = ["ask dry-run Namespace/shop"];

/** A snapshot with its expected queries and plan lines, in the format of `planLines`. */
interface Row {
  readonly title: string;
  readonly snapshot: WrittenSnapshot;
  readonly answers?: QueryResults;
  readonly asked: readonly string[];
  readonly lines: readonly string[];
}

describe("objects that do not exist yet", () => {
  test("every object is read once before anything is decided", () => {
    expect(planLines(planPass(snapshotOf({ git: [b, a, shop] })))).toEqual([
      "ask object ConfigMap/shop/b",
      "ask object ConfigMap/shop/a",
      "ask object Namespace/shop",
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
      asked: [],
      lines: [
        "apply Namespace/shop create [Pending]",
        "apply ConfigMap/shop/a create after Namespace/shop [Pending]",
        "apply ConfigMap/shop/b create after ConfigMap/shop/a, Namespace/shop [Pending]",
      ],
    },
    {
      title:
        "with preflight, an object in a new Namespace follows it in the same plan, without a dry run",
      snapshot: { git: [a, shop], rules: on, absent: ["ConfigMap/shop/a", "Namespace/shop"] },
      asked: ["ask preflight Namespace/shop"],
      lines: [
        "apply Namespace/shop create [Pending]",
        "apply ConfigMap/shop/a create after Namespace/shop [Pending]",
      ],
    },
    {
      title: "once the Namespace exists, its objects are dry-run and then written",
      snapshot: { git: [a, shop], rules: on, live: [shopIsThere], absent: ["ConfigMap/shop/a"] },
      asked: [...seen, "ask rollout Namespace/shop", "ask preflight ConfigMap/shop/a"],
      lines: ["keep Namespace/shop [Ready]", "apply ConfigMap/shop/a create [Pending]"],
    },
    {
      title: "an object whose kind is not served yet is held while its CRD is applied",
      snapshot: {
        git: [boat, boats],
        rules: on,
        absent: [BOATS],
        seen: { "Boat.sea.example/shop/b": { kind: "not-served" } },
      },
      asked: [`ask preflight ${BOATS}`],
      lines: [
        `apply ${BOATS} create [Pending]`,
        `hold Boat.sea.example/shop/b: ${BOATS} NotServed the cluster does not serve this kind yet<sea.example/v1 [DelayingChanges]`,
      ],
    },
    {
      title: "an object waits for its CRD to be established even where the kind is served already",
      snapshot: { git: [boat, boats], rules: on, absent: [BOATS, "Boat.sea.example/shop/b"] },
      asked: [`ask preflight ${BOATS}`],
      lines: [
        `apply ${BOATS} create [Pending]`,
        `hold Boat.sea.example/shop/b: ${BOATS} RollingOut applied just now; not observed yet<ready [DelayingChanges]`,
      ],
    },
    {
      title: "a cached absence is confirmed by a GET before a create",
      snapshot: { git: [c], seen: { "ConfigMap/shop/c": { kind: "absent" } } },
      asked: ["ask object ConfigMap/shop/c"],
      lines: ["apply ConfigMap/shop/c create [Pending]"],
    },
    {
      title: "an unlabelled object that the GET finds is taken over, not created",
      snapshot: { git: [c], seen: { "ConfigMap/shop/c": { kind: "absent" } } },
      answers: { live: [applyObject(undefined, c.body, "kubectl")] },
      asked: ["ask object ConfigMap/shop/c", "ask rollout ConfigMap/shop/c"],
      lines: ["apply ConfigMap/shop/c change: takes over from kubectl [ApplyingChanges]"],
    },
    {
      title: "a held object is dry-run before the first write",
      snapshot: { git: [late], rules: on, absent: ["ConfigMap/shop/late"], seen: OTHER },
      asked: ["ask preflight ConfigMap/shop/late"],
      lines: [
        "hold ConfigMap/shop/late: ConfigMap/shop/other TargetNotFound it is neither in the cluster nor in Git<exists [DelayingChanges]",
      ],
    },
    {
      title: "while a webhook configuration changes, a held object is dry-run later",
      snapshot: {
        git: [late, judge],
        rules: on,
        absent: ["ConfigMap/shop/late", JUDGE],
        seen: OTHER,
      },
      asked: [`ask preflight ${JUDGE}`],
      lines: [
        "hold ConfigMap/shop/late: ConfigMap/shop/other TargetNotFound it is neither in the cluster nor in Git<exists [DelayingChanges]",
        `apply ${JUDGE} create [Pending]`,
      ],
    },
  ])("$title", ({ snapshot, answers, asked, lines }) => {
    const decided = decide(snapshotOf(snapshot), answers);
    expect({ asked: decided.asked, lines: decided.lines }).toEqual({
      asked: asked.toSorted(),
      lines,
    });
  });
});

describe("dry runs before a change", () => {
  const absent = ["ConfigMap/shop/a", "ConfigMap/shop/b", "ConfigMap/shop/c"];
  const all = ["a", "c"].map((name) => `ask preflight ConfigMap/shop/${name}`);

  test.each<Row>([
    {
      title: "a rejection holds only the object and its dependents",
      snapshot: { git: [a, b, c], rules: on, absent },
      answers: { refuse: { "ask preflight ConfigMap/shop/a": "invalid" } },
      asked: [...all, "ask preflight ConfigMap/shop/b"],
      lines: [
        "hold ConfigMap/shop/a: refused invalid [Stalled]",
        "apply ConfigMap/shop/c create [Pending]",
        "hold ConfigMap/shop/b: ConfigMap/shop/a Refused invalid by the test<applied [DelayingChanges]",
      ],
    },
    {
      title: "a webhook that does not answer dry runs holds nothing",
      snapshot: { git: [a], rules: on, absent },
      answers: { refuse: { "ask preflight ConfigMap/shop/a": "webhook-failed" } },
      asked: ["ask preflight ConfigMap/shop/a"],
      lines: ["apply ConfigMap/shop/a create [Pending]"],
    },
    {
      title: "a dry run that passed is not repeated",
      snapshot: {
        git: [a],
        rules: on,
        absent,
        history: historyOf({
          "ConfigMap/shop/a": { preflight: { desiredHash: hashOf(a), outcome: "passed" } },
        }),
      },
      asked: [],
      lines: ["apply ConfigMap/shop/a create [Pending]"],
    },
    {
      title: "a changed manifest is dry-run again",
      snapshot: {
        git: [a],
        rules: on,
        absent,
        history: historyOf({
          "ConfigMap/shop/a": { preflight: { desiredHash: hashOf(c), outcome: "passed" } },
        }),
      },
      asked: ["ask preflight ConfigMap/shop/a"],
      lines: ["apply ConfigMap/shop/a create [Pending]"],
    },
  ])("$title", ({ snapshot, answers, asked, lines }) => {
    const decided = decide(snapshotOf(snapshot), answers);
    expect({ asked: decided.asked, lines: decided.lines }).toEqual({
      asked: asked.toSorted(),
      lines,
    });
  });
});

describe("backoff after a rejected write", () => {
  const refusal = { code: "forbidden", message: "no", retry: "after-change" } as const;
  const refused = { desiredHash: hashOf(a), error: refusal, attempts: 3, retryAtMs: NOW_MS + 1 };

  test.each([
    {
      title: "before the retry time, nothing is written or queried",
      refused,
      line: "hold ConfigMap/shop/a: refused forbidden [Stalled]",
    },
    {
      title: "a temporary error is not reported as a stall",
      refused: { ...refused, error: { ...refusal, retry: "after-wait" } as const },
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
  ])("$title", ({ refused: known, line }) => {
    const history = historyOf({ "ConfigMap/shop/a": { refused: known } });
    const snapshot = snapshotOf({ git: [a], absent: ["ConfigMap/shop/a"], history });
    const decided = decide(snapshot);
    expect({ asked: decided.asked, lines: decided.lines }).toEqual({ asked: [], lines: [line] });
  });
});
