import { isDeepStrictEqual } from "node:util";
import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { Memos } from "../../../../../src/core/model/base/memoize.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../../src/core/model/object/object-id.ts";
import { buildDesiredObject } from "../../../../../src/core/plan/desired/desired-object.ts";
import type {
  ObjectHistory,
  Snapshot,
  StackRules,
} from "../../../../../src/core/plan/model/snapshot.ts";
import { slotOf, withMarks } from "../../../../../src/core/rollout/restart/marks.ts";
import type {
  ConfigSourceView,
  ContentDigester,
} from "../../../../../src/core/rollout/restart/source-view.ts";
import { applyObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  digest,
  keyFrom,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  rulesOf,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const WEB = manifest("Deployment.apps/shop/web", {
  extraFields:
    "spec: { template: { spec: { containers: [{ name: web, image: web, envFrom: [{ secretRef: { name: db } }] }] } } }",
});
const SECRET_KEY = keyFrom("Secret/shop/db");

/** A fake digest of a Secret's content, which is the readable `k.<content>`. */
const CONTENT_KEYS: ContentDigester = {
  digest: (object) => `k.${contentOf(object)}`,
  isSame: (object, storedDigest) => storedDigest === `k.${contentOf(object)}`,
};

function contentOf(object: JsonObject): string {
  return typeof object["data"] === "string" ? object["data"] : "";
}

function sourceViewOf(content: string): ConfigSourceView {
  const labels = content === "(unlabelled)" ? "" : "labels: { lockstep.dev/watched-by: lockstep },";
  const db = yaml(
    `{ apiVersion: v1, kind: Secret, data: "${content}", metadata: { ${labels} name: db, namespace: shop } }`,
  );
  const watched = new Map(content === "(unlabelled)" ? [] : [[SECRET_KEY, db]]);
  // The error of each LIST request, which is empty if it succeeded.
  const lists = new Map([["Secret/shop", ""]]);
  return { keys: CONTENT_KEYS, reason: "", watched, lists, read: new Map(), unwatchedCount: 0 };
}

interface PassOutcome {
  readonly action: string;
  /** The reason for the write to the workload, or empty if there is none. */
  readonly stepReason: string;
  readonly restartMessage: string;
}

/**
 * Plans one pass a minute, one for each content of the Secret. No step is executed. The content
 * `(unlabelled)` removes the Secret's watch label.
 */
function runPasses(
  contents: readonly string[],
  start: { readonly live: JsonObject; readonly rules: Partial<StackRules> } & Pick<
    Partial<Snapshot>,
    "isSinglePass" | "isSuspended"
  >,
): readonly PassOutcome[] {
  const { live, rules, ...flags } = start;
  let history: ReadonlyMap<ObjectKey, ObjectHistory> = new Map();
  return contents.map((content, index) => {
    const nowMs = NOW_MS + index * 60_000;
    const snapshot = snapshotOf({ git: [WEB], live: [live], rules, history, nowMs });
    const sourceView = sourceViewOf(content);
    const { plan } = planWithQueryResults(
      { ...snapshot, ...flags, sources: sourceView },
      { live: [...sourceView.watched.values()] },
    );
    history = new Map(
      plan.objects.map(({ ref, nextHistory }) => [
        keyFrom(`Deployment.apps/shop/${ref.id.name}`),
        nextHistory,
      ]),
    );
    const [web] = plan.objects;
    const restartMessage = web?.conditions.find(({ type }) => type === "RestartDue")?.message ?? "";
    return { action: web?.action ?? "", stepReason: web?.step?.why ?? "", restartMessage };
  });
}

const OBSERVE_MESSAGE = "its pods are not restarted in mode observe: Secret/shop/db changed";

/** The applied workload, with the annotation that records the digest of this Secret content. */
function liveWithContentDigest(content: string, revision = NEW_COMMIT): JsonObject {
  // A slot is the suffix that identifies the Secret in the annotation's key.
  const slot = slotOf({ kind: "Secret", name: "db" }, digest);
  const marks = {
    bySlot: new Map([
      [slot, { baseline: content === "absent" ? content : `k.${content}`, content: undefined }],
    ]),
    uids: new Set<string>(),
  };
  const { body } = buildDesiredObject(WEB, {
    rules: rulesOf(),
    revision,
    digest,
    memos: new Memos(),
  });
  return applyObject(undefined, withMarks(body, marks, ["spec", "template"]), "lockstep");
}

/** The workload as a user created it, before Lockstep. */
function createdByKubectl(): JsonObject {
  return applyObject(undefined, WEB.body, "kubectl");
}

describe("a changed Secret of a workload that is not written", () => {
  test("in mode observe, changes are reported against the content in the first pass, and nothing is written", () => {
    const outcomes = runPasses(["one", "one", "two", "two", "one"], {
      live: appliedAt(WEB, NEW_COMMIT),
      rules: { mode: "observe" },
    });
    expect(outcomes).toEqual([
      { action: "keep", stepReason: "", restartMessage: "" },
      { action: "keep", stepReason: "", restartMessage: "" },
      { action: "keep", stepReason: "", restartMessage: OBSERVE_MESSAGE },
      // The wait for further changes is over, so the restart is due. Mode observe plans no step.
      { action: "restart", stepReason: "", restartMessage: OBSERVE_MESSAGE },
      { action: "keep", stepReason: "", restartMessage: "" },
    ]);
  });

  test("a workload that was never applied reports the change, and its action stays apply, not restart", () => {
    const rules = { mode: "observe" } as const;
    const outcomes = runPasses(["one", "two"], { live: createdByKubectl(), rules });
    expect(outcomes.map(({ action, restartMessage }) => [action, restartMessage])).toEqual([
      ["apply", ""],
      ["apply", OBSERVE_MESSAGE],
    ]);
  });

  test("an observed workload that matches Git is not pending for want of Lockstep's marks", () => {
    const snapshot = snapshotOf({
      git: [WEB],
      live: [createdByKubectl()],
      rules: { mode: "observe" },
    });
    const { plan } = planWithQueryResults({ ...snapshot, sources: sourceViewOf("one") });
    expect(plan.objects.map(({ phase }) => phase)).toEqual(["ApplyingChanges"]);
  });

  test("a Secret that loses its watch label is still compared with its first content afterwards", () => {
    const outcomes = runPasses(["one", "(unlabelled)", "two", "three"], {
      live: appliedAt(WEB, NEW_COMMIT),
      rules: { mode: "observe" },
    });
    // A list by label cannot distinguish a deleted Secret from an unlabelled one.
    expect(outcomes.map(({ restartMessage }) => restartMessage)).toEqual([
      "",
      "",
      OBSERVE_MESSAGE,
      OBSERVE_MESSAGE,
    ]);
  });

  test.each([
    {
      what: "in mode create-only",
      rules: { mode: "create-only" } as const,
      reasonText: "in mode create-only",
      action: "keep",
    },
    {
      what: "in a suspended stack",
      rules: {},
      snapshotFlags: { isSuspended: true },
      reasonText: "while the stack is suspended",
      action: "restart",
    },
  ])(
    "$what: the restart is reported and not performed",
    ({ action, snapshotFlags = {}, rules, reasonText }) => {
      const outcomes = runPasses(["one", "two", "two"], {
        live: appliedAt(WEB, NEW_COMMIT),
        rules,
        ...snapshotFlags,
      });
      expect(outcomes.at(-1)).toMatchObject({
        action,
        restartMessage: `its pods are not restarted ${reasonText}: Secret/shop/db changed`,
      });
    },
  );

  test.each([
    [
      false,
      {
        action: "keep",
        stepReason: "",
        restartMessage: "its pods restart after a short wait for further changes",
      },
    ],
    [true, { action: "restart", stepReason: "restart", restartMessage: "its pods restart now" }],
  ])(
    "only a one-shot sync restarts without waiting for further changes (isSinglePass: %s)",
    (isSinglePass, expected) => {
      const live = liveWithContentDigest("one");
      const [first] = runPasses(["two"], { live, rules: {}, isSinglePass });
      expect(first).toEqual({
        ...expected,
        restartMessage: `${expected.restartMessage}: Secret/shop/db changed`,
      });
    },
  );

  test("a skipped workload reports the restart and is not written", () => {
    const live = appliedAt(WEB, NEW_COMMIT);
    const skipped = applyObject(
      live,
      yaml("{ metadata: { labels: { lockstep.dev/skip-reconciliation: 'true' } } }"),
      "x",
    );
    expect(runPasses(["one", "two", "two"], { live: skipped, rules: {} }).at(-1)).toEqual({
      action: "skip",
      stepReason: "",
      restartMessage: "its pods are not restarted while it is skipped: Secret/shop/db changed",
    });
  });
});

function withMetadata(source: Manifest, metadata: JsonObject): Manifest {
  const body = {
    ...source.body,
    metadata: { ...objectAt(source.body, "metadata"), ...metadata },
  };
  return { ...source, body };
}

describe("a commit that changes a Secret, and whether it is watched", () => {
  const WATCH_LABEL = { labels: { "lockstep.dev/watched-by": "lockstep" } };
  // With a new label, the workload is written too, but keeps its pod template.
  const NEW_LABEL = { labels: { team: "shop" } };
  const ON = { annotations: { "lockstep.dev/restart": "on" }, ...NEW_LABEL };
  const OFF = { annotations: { "lockstep.dev/restart": "off" }, ...NEW_LABEL };

  function secret(content: string, metadata = {}): Manifest {
    return withMetadata(manifest("Secret/shop/db", { extraFields: `data: ${content}` }), metadata);
  }

  /** Applies the steps of three passes, and returns whether the pod template has changed. */
  function isRestarted(
    git: readonly Manifest[],
    { web = appliedAt(WEB, OLD_COMMIT), isFreshlyRead = false } = {},
  ): boolean {
    const before = [WEB, secret("one")];
    let live = [web, appliedAt(secret("one"), OLD_COMMIT)];
    for (let pass = 0; pass < 3; pass += 1) {
      const snapshot = snapshotOf({ git, before, live });
      const freshRead = {
        isFresh: true,
        observation: { kind: "present", object: live[1] },
      } as const;
      const read = new Map(isFreshlyRead ? [[SECRET_KEY, freshRead]] : []);
      const sources = { ...sourceViewOf("(unlabelled)"), read };
      const { plan } = planWithQueryResults({ ...snapshot, isSinglePass: true, sources }, { live });
      live = live.map((each) => {
        const step = plan.objects.find(({ ref }) => ref.id.kind === each["kind"])?.step;
        return step ? applyObject(each, step.desired, "lockstep") : each;
      });
    }
    return !isDeepStrictEqual(objectAt(live[0], "spec"), objectAt(web, "spec"));
  }

  test.each([
    ["the label and new data", [WEB, secret("two", WATCH_LABEL)], true],
    ["the annotation and new data", [withMetadata(WEB, ON), secret("two")], true],
    ["only the label", [WEB, secret("one", WATCH_LABEL)], false],
    ["only the annotation", [withMetadata(WEB, ON), secret("one")], false],
    ["only new data", [WEB, secret("two")], true],
  ])("adding %s", (_, git, expected) => {
    expect(isRestarted(git)).toBe(expected);
    expect(isRestarted(git, { isFreshlyRead: true })).toBe(expected);
  });

  test("turning restarts off wins over the label and new data", () => {
    const git = [withMetadata(WEB, OFF), secret("two", WATCH_LABEL)];
    expect(isRestarted(git, { web: liveWithContentDigest("one", OLD_COMMIT) })).toBe(false);
  });
});

test.each([
  ["restart", undefined],
  ["record", { holds: () => true, applied: new Map(), done: new Set<string>(), isAhead: false }],
])(
  "another stack's Secret that is marked as absent gives a %s with the upgrade %j",
  (why, upgrade) => {
    const metadata = "{ name: db, namespace: shop, labels: { lockstep.dev/stack: other } }";
    const body = yaml(`{ apiVersion: v1, kind: Secret, data: { a: YQ== }, metadata: ${metadata} }`);
    const db = applyObject(undefined, body, "lockstep");
    const live = [liveWithContentDigest("absent")];
    const sources = { ...sourceViewOf(""), watched: new Map([[SECRET_KEY, db]]) };
    const snapshot = { ...snapshotOf({ git: [WEB], live }), isSinglePass: true, sources, upgrade };
    const { plan } = planWithQueryResults(snapshot, { live: [...live, db] });
    expect(plan.objects[0]?.step?.why).toBe(why);
  },
);
