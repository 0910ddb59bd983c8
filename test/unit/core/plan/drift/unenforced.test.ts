import { describe, expect, test } from "vitest";
import type { Mode } from "../../../../../src/core/model/base/mode.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { editObject, withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  runningAt,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

function settings(x: string, mode?: string): ReturnType<typeof manifest> {
  const annotations = mode === undefined ? {} : { "lockstep.dev/mode": mode };
  return manifest("ConfigMap/shop/a", { extraFields: `data: {x: '${x}'}`, annotations });
}

function withLabels(object: JsonObject, labels: JsonObject, until?: string): JsonObject {
  const annotations = until === undefined ? {} : { "lockstep.dev/skip-until": until };
  return editObject(object, "kubectl-label", { metadata: { labels, annotations } });
}

const SKIP_LABEL = { "lockstep.dev/skip-reconciliation": "true" };

/**
 * An Elasticsearch and a Kibana that refers to it. `mode` is set on the Elasticsearch. `note`
 * changes both objects without changing a version.
 */
function elasticPair(
  version: string,
  options: { readonly mode?: string; readonly note?: string } = {},
): readonly ReturnType<typeof manifest>[] {
  const mode = options.mode === undefined ? {} : { "lockstep.dev/mode": options.mode };
  const note = options.note === undefined ? {} : { note: options.note };
  return [
    manifest("Elasticsearch/shop/es", {
      spec: `version: ${version}`,
      annotations: { ...mode, ...note },
    }),
    manifest("Kibana/shop/kb", {
      spec: `{version: ${version}, elasticsearchRef: {name: es}}`,
      annotations: note,
    }),
  ];
}

/** The Kibana's blockers, each as `<reason> <the target's actual state>; <note>`. */
function kibanaBlockers(snapshot: Parameters<typeof snapshotOf>[0]): readonly string[] {
  const { plan } = planWithQueryResults(snapshotOf(snapshot));
  const [kibana] = plan.objects.filter(({ ref }) => ref.id.kind === "Kibana");
  return (kibana?.blockers ?? []).map(({ reason, have, note }) => `${reason} ${have}; ${note}`);
}

describe("the dependent of an object that is not enforced", () => {
  const before = elasticPair("8.19.2");
  const running = before.map((each) => runningAt(each, OLD_COMMIT, "8.19.2"));

  test.each([
    ["observe", "VersionBehind 8.19.2; it is not updated in mode observe (set by annotation)"],
    [
      "create-only",
      "VersionBehind 8.19.2; it is not updated in mode create-only (set by annotation)",
    ],
    ["off", "VersionBehind 8.19.2; its mode is off (set by annotation)"],
  ])("is held, with a note, by a target in mode %s that needs an upgrade", (mode, blocker) => {
    expect(kibanaBlockers({ git: elasticPair("9.1.0", { mode }), before, live: running })).toEqual([
      blocker,
    ]);
  });

  test("names the manager that skipped a target that needs an upgrade", () => {
    const [es, kb] = running;
    const live = [withLabels(es ?? {}, SKIP_LABEL), kb ?? {}];
    expect(kibanaBlockers({ git: elasticPair("9.1.0"), before, live })).toEqual([
      "VersionBehind 8.19.2; no changes are applied (label lockstep.dev/skip-reconciliation, set by kubectl-label)",
    ]);
  });

  test("holds the target's downgrade, with a note, if the dependent itself is in mode observe", () => {
    const git = [
      manifest("Elasticsearch/shop/es", { spec: "version: 8.19.2" }),
      manifest("Kibana/shop/kb", {
        spec: "{version: 8.19.2, elasticsearchRef: {name: es}}",
        annotations: { "lockstep.dev/mode": "observe" },
      }),
    ];
    const oldManifests = elasticPair("9.1.0");
    const live = oldManifests.map((each) => runningAt(each, OLD_COMMIT, "9.1.0"));
    const { plan } = planWithQueryResults(snapshotOf({ git, before: oldManifests, live }));
    const [es] = plan.objects;
    expect(es?.blockers).toMatchObject([
      {
        reason: "VersionAhead",
        have: "9.1.0",
        note: "it is not updated in mode observe (set by annotation)",
      },
    ]);
    expect(es?.step).toBeUndefined();
  });

  test.each(["create-only", "off"])(
    "does not wait for a change that mode %s never applies, if the running version suffices",
    (mode) => {
      const git = elasticPair("8.19.2", { mode, note: "n" });
      const { lines } = planWithQueryResults(snapshotOf({ git, before, live: running }));
      expect(lines.at(-1)).toBe("apply Kibana/shop/kb change [ApplyingChanges]");
    },
  );

  test("proceeds once another client has made a target in mode observe match Git", () => {
    const git = elasticPair("9.1.0", { mode: "observe" });
    const [es, kb] = running;
    const upgraded = editObject(es ?? {}, "kubectl-edit", { spec: { version: "9.1.0" } });
    const status = { ...objectAt(upgraded, "status"), observedGeneration: 2, version: "9.1.0" };
    const live = [withStatus(upgraded, status), kb ?? {}];
    expect(kibanaBlockers({ git, before, live })).toEqual([]);
    expect(planWithQueryResults(snapshotOf({ git, before, live })).lines).toEqual([
      "would apply Elasticsearch/shop/es [Ready]",
      "apply Kibana/shop/kb change [ApplyingChanges]",
    ]);
  });

  test("waits for the pending change of a target in mode observe, with a note", () => {
    expect(
      kibanaBlockers({
        git: elasticPair("8.19.2", { mode: "observe", note: "n" }),
        before,
        live: running,
      }),
    ).toEqual([
      "TargetNotApplied its own change is not applied yet; it is not updated in mode observe (set by annotation)",
    ]);
  });
});

/** The YAML spec of a Deployment whose pods use the named ConfigMap. */
function specUsingConfigMap(name: string): string {
  return `spec: {template: {spec: {containers: [{name: a, image: 'a:1', envFrom: [{configMapRef: {name: ${name}}}]}]}}}`;
}

describe("orphans that are not enforced", () => {
  const manifestInGit = manifest("ConfigMap/shop/b", { extraFields: "data: {x: '1'}" });
  const orphan = appliedAt(settings("1", "create-only"), OLD_COMMIT);
  const liveObjectInGit = appliedAt(manifestInGit, NEW_COMMIT);

  test.each<{
    readonly title: string;
    readonly snapshot: Partial<Parameters<typeof snapshotOf>[0]>;
    readonly line: string;
  }>([
    {
      title: "an orphan is kept by the mode annotation in its last applied commit",
      snapshot: { before: [settings("1", "create-only")] },
      line: "keep orphan ConfigMap/shop/a: mode create-only (set by annotation) disables pruning",
    },
    {
      title: "an orphan is kept by a later mode annotation that the history records",
      snapshot: {
        before: [settings("1")],
        // `ownMode` is the mode annotation of the object's last manifest in Git.
        history: historyOf({ "ConfigMap/shop/a": { ownMode: "observe" } }),
      },
      line: "keep orphan ConfigMap/shop/a: mode observe (set by annotation) disables pruning",
    },
    {
      title: "an orphan is pruned if its mode annotation was removed first",
      snapshot: {
        before: [settings("1", "create-only")],
        history: historyOf({ "ConfigMap/shop/a": { ownMode: "none" } }),
      },
      line: "delete orphan ConfigMap/shop/a: removed from Git",
    },
    {
      title: "an orphan whose commit is lost is pruned if its kind is enforced",
      snapshot: { before: "lost" },
      line: "delete orphan ConfigMap/shop/a: removed from Git",
    },
    {
      title: "an orphan is held, not kept, while its mode cannot be read",
      snapshot: { before: "unreachable", git: [manifestInGit] },
      line: "hold orphan ConfigMap/shop/a: Held(its mode at commit 1111111111 cannot be read from the repository)",
    },
    {
      title: "an orphan is kept if its kind has mode observe",
      snapshot: {
        before: [settings("1")],
        rules: { modes: new Map<string, Mode>([["ConfigMap", "observe"]]) },
      },
      line: "keep orphan ConfigMap/shop/a: mode observe (set for its kind) disables pruning",
    },
    {
      title: "an orphan is kept if its kind has mode off",
      snapshot: { rules: { modes: new Map<string, Mode>([["ConfigMap", "off"]]) } },
      line: "keep orphan ConfigMap/shop/a: mode off (set for its kind) disables pruning",
    },
  ])("$title", ({ snapshot, line }) => {
    // `before: "unreachable"` covers only the objects in Git, so the orphan needs its own entry.
    const unreachable = new Map([
      [`${keyFrom("ConfigMap/shop/a")}\n${OLD_COMMIT}`, "unreachable" as const],
    ]);
    const baseSnapshot = snapshotOf({
      git: [manifestInGit],
      live: [orphan, liveObjectInGit],
      ...snapshot,
    });
    const finalSnapshot =
      snapshot.before === "unreachable"
        ? { ...baseSnapshot, earlierManifests: unreachable }
        : baseSnapshot;
    expect(planWithQueryResults(finalSnapshot).lines.at(-1)).toBe(line);
  });

  test("a password whose mode cannot be read is still kept with its data", () => {
    const secret = editObject(appliedAt(manifest("Secret/shop/db")), "lockstep", {
      metadata: { annotations: { "lockstep.dev/rendered": "digest" } },
    });
    const database = manifest("StatefulSet.apps/shop/db", {
      spec: "{volumeClaimTemplates: [{metadata: {name: data}}], template: {spec: {containers: [{name: db, envFrom: [{secretRef: {name: db}}]}]}}}",
    });
    const snapshot = snapshotOf({
      git: [manifestInGit],
      live: [secret, appliedAt(database), liveObjectInGit],
      history: historyOf({ "StatefulSet.apps/shop/db": { ownMode: "none" } }),
    });
    const earlierManifests = new Map([[`Secret/shop/db\n${OLD_COMMIT}`, "unreachable" as const]]);
    expect(planWithQueryResults({ ...snapshot, earlierManifests }).lines).toContain(
      "keep orphan Secret/shop/db: it may have the password of data that stays in the cluster",
    );
  });

  test("a prune waits for a pending change in mode observe only if the live object refers to the orphan", () => {
    const annotations = { "lockstep.dev/mode": "observe" };
    const oldKibana = manifest("Kibana/shop/u", {
      extraFields: "spec: {version: 9.1.0, secureSettings: []}",
    });
    const upgraded = manifest("Kibana/shop/u", { spec: "version: 9.2.0", annotations });
    const withUnrelatedChange = planWithQueryResults(
      snapshotOf({
        git: [upgraded],
        before: [oldKibana, settings("1")],
        live: [runningAt(oldKibana, OLD_COMMIT, "9.1.0"), appliedAt(settings("1"), OLD_COMMIT)],
      }),
    );
    expect(withUnrelatedChange.lines.at(-1)).toBe(
      "delete orphan ConfigMap/shop/a: removed from Git",
    );
    const consumer = manifest("Deployment.apps/shop/user", {
      extraFields: specUsingConfigMap("a"),
    });
    const formerConsumer = manifest("Deployment.apps/shop/user", {
      extraFields: specUsingConfigMap("other"),
      annotations,
    });
    const status = { observedGeneration: 1, replicas: 0, updatedReplicas: 0 };
    const held = planWithQueryResults(
      snapshotOf({
        git: [formerConsumer],
        before: [consumer, settings("1")],
        live: [
          withStatus(appliedAt(consumer, OLD_COMMIT), status),
          appliedAt(settings("1"), OLD_COMMIT),
        ],
      }),
    );
    expect(held.lines.at(-1)).toMatch(/^hold orphan ConfigMap\/shop\/a: LiveDependent\(Deployment/);
  });

  test("a skipped orphan requeues the stack for the end of the skip, and is pruned then", () => {
    const live = [withLabels(orphan, SKIP_LABEL, "1970-01-01T01:00:00Z"), liveObjectInGit];
    const snapshot = { git: [manifestInGit], before: [settings("1")], live };
    const { plan } = planWithQueryResults(snapshotOf(snapshot));
    expect(plan.orphans).toMatchObject([{ action: "keep", requeueAtMs: 3_600_000 }]);
    expect(plan.requeueAtMs).toBe(3_600_000);
    const later = planWithQueryResults(snapshotOf({ ...snapshot, nowMs: NOW_MS + 3_600_000 }));
    expect(later.lines.at(-1)).toBe("delete orphan ConfigMap/shop/a: removed from Git");
    const withoutAllowSkip = planWithQueryResults(
      snapshotOf({ ...snapshot, rules: { allowSkip: false } }),
    );
    expect(withoutAllowSkip.lines.at(-1)).toBe("delete orphan ConfigMap/shop/a: removed from Git");
  });
});
