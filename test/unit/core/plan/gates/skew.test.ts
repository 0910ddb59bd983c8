import { describe, expect, test } from "vitest";
import { editObject, withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults, type QueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { beat, es, kb, runningPair } from "../../../../support/rollout/elastic-pair.ts";

// `query <type> <id>` is a query that the planner sends. Its type `preflight` is the dry run of a
// change. In plan lines, a blocker is `<target> <reason> actual<required`. Drift is shown with its
// outcome (`open`: not reverted yet). `refused <code>` is a rejected write or dry run.

interface Row {
  readonly title: string;
  readonly snapshot: SnapshotOptions;
  readonly queryResults?: QueryResults;
  readonly lines: readonly string[];
}

describe("one commit changes both ends of a lockstep edge", () => {
  test.each<Row>([
    {
      title: "upgrade: the target is applied, and the dependent waits for its running version",
      snapshot: {
        git: [es("9.1.0"), kb("9.1.0")],
        before: [es("8.19.2"), kb("8.19.2")],
        live: runningPair("8.19.2", "8.19.2"),
      },
      lines: [
        "apply Elasticsearch/shop/es change [ApplyingChanges]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es VersionBehind 8.19.2<9.1.0 [DelayingChanges]",
      ],
    },
    {
      title: "downgrade: the dependent is applied, and the target waits for its running version",
      snapshot: {
        git: [es("8.19.2"), kb("8.19.2")],
        before: [es("9.1.0"), kb("9.1.0")],
        live: runningPair("9.1.0", "9.1.0"),
      },
      lines: [
        "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
        "apply Kibana/shop/kb change [ApplyingChanges]",
      ],
    },
    {
      title: "a first install also waits until the target runs",
      snapshot: {
        git: [es("9.1.0"), kb("9.1.0")],
        absent: ["Elasticsearch/shop/es", "Kibana/shop/kb"],
      },
      lines: [
        "apply Elasticsearch/shop/es create [Pending]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es RollingOut it has yet to roll out<9.1.0 [DelayingChanges]",
      ],
    },
    {
      title: "a dependent whose version in Git is above its target's is held",
      snapshot: {
        git: [es("8.19.2"), kb("9.1.0")],
        before: [es("8.19.2"), kb("8.19.2")],
        live: runningPair("8.19.2", "8.19.2"),
      },
      lines: [
        "keep Elasticsearch/shop/es [Ready]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es VersionUnsatisfiable 8.19.2<9.1.0 [DelayingChanges]",
      ],
    },
    {
      title: "a manual edit opens no gate even if the last applied manifest is lost",
      snapshot: {
        git: [es("9.1.0"), kb("9.1.0")],
        before: "lost",
        live: [
          runningAt(es("8.19.2"), OLD_COMMIT, "8.19.2"),
          editObject(
            runningAt(kb("8.19.2"), OLD_COMMIT, "8.19.2"),
            "kubectl-edit",
            yaml("spec: {version: 9.2.0}"),
          ),
        ],
      },
      lines: [
        "apply Elasticsearch/shop/es change [ApplyingChanges]",
        expect.stringMatching(/^hold Kibana\/shop\/kb: Elasticsearch\/shop\/es VersionBehind/),
      ],
    },
    {
      title: "a planned downgrade of the target holds a revert that would raise the dependent",
      snapshot: {
        git: [es("8.18.0"), kb("8.18.0", { extraFields: "nonsense: true" })],
        before: [es("8.19.2"), kb("8.19.2")],
        live: [
          runningAt(es("8.19.2"), OLD_COMMIT, "8.19.2"),
          withStatus(
            editObject(appliedAt(kb("8.19.2")), "kubectl-edit", yaml("spec: {version: 8.18.0}")),
            yaml("{observedGeneration: 2, health: green, version: 8.18.0}"),
          ),
        ],
        rules: { isPreflighted: true },
      },
      queryResults: { rejections: { "query preflight Kibana/shop/kb": "invalid" } },
      lines: [
        "apply Elasticsearch/shop/es change [ApplyingChanges]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es RollingOut it has yet to roll out<8.18.0 + refused invalid + changed /spec/version by kubectl-edit open [Stalled]",
      ],
    },
  ])("$title", ({ snapshot, queryResults, lines }) => {
    expect(planWithQueryResults(snapshotOf(snapshot), queryResults).lines).toEqual(lines);
  });
});

describe("reverts and live edges also respect version skew", () => {
  test.each<Row>([
    {
      title: "a deleted dependent is not restored above its target's version",
      snapshot: {
        git: [es("9.1.0"), kb("9.1.0")],
        before: [es("9.1.0"), kb("9.1.0")],
        live: [runningAt(es("9.1.0"), OLD_COMMIT, "8.19.2")],
        absent: ["Kibana/shop/kb"],
        history: historyOf({ "Kibana/shop/kb": { appliedRevision: OLD_COMMIT, uid: "before" } }),
      },
      lines: [
        "keep Elasticsearch/shop/es [ApplyingChanges]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es VersionBehind 8.19.2<9.1.0 + missing open [DelayingChanges]",
      ],
    },
    {
      title: "a deleted dependent is restored once its target runs that version",
      snapshot: {
        git: [es("9.1.0"), kb("9.1.0")],
        before: [es("9.1.0"), kb("9.1.0")],
        live: [runningAt(es("9.1.0"), OLD_COMMIT, "9.1.0")],
        absent: ["Kibana/shop/kb"],
        history: historyOf({ "Kibana/shop/kb": { appliedRevision: OLD_COMMIT, uid: "before" } }),
      },
      lines: [
        "keep Elasticsearch/shop/es [Ready]",
        "apply Kibana/shop/kb create: missing reverted [Pending]",
      ],
    },
    {
      title:
        "a manual downgrade of a dependent is not reverted to a version above the one its target runs",
      snapshot: {
        git: [es("9.1.0"), kb("9.1.0")],
        before: [es("9.1.0"), kb("9.1.0")],
        live: [
          runningAt(es("9.1.0"), OLD_COMMIT, "8.19.2"),
          withStatus(
            editObject(appliedAt(kb("9.1.0")), "kubectl-edit", yaml("spec: {version: 8.19.2}")),
            yaml("{observedGeneration: 2, health: green, version: 8.19.2}"),
          ),
        ],
      },
      lines: [
        "keep Elasticsearch/shop/es [ApplyingChanges]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es VersionBehind 8.19.2<9.1.0 + changed /spec/version by kubectl-edit open [DelayingChanges]",
      ],
    },
    {
      title: "a manual upgrade of a target is not reverted below its live dependent",
      snapshot: {
        git: [es("8.19.2"), kb("8.19.2")],
        before: [es("8.19.2"), kb("8.19.2")],
        live: [
          runningAt(es("8.19.2"), OLD_COMMIT, "9.1.0"),
          runningAt(kb("8.19.2"), OLD_COMMIT, "9.1.0"),
        ].map((object) => editObject(object, "kubectl-edit", yaml("spec: {version: 9.1.0}"))),
      },
      lines: [
        "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 + changed /spec/version by kubectl-edit open [DelayingChanges]",
        "revert Kibana/shop/kb: changed /spec/version by kubectl-edit reverted [ApplyingChanges]",
      ],
    },
    {
      title: "a planned revert that lowers the target holds the restore of a higher dependent",
      snapshot: {
        git: [es("9.1.0", { after: "ConfigMap/shop/none@exists" }), kb("9.1.0")],
        before: [es("8.19.2"), kb("9.0.0")],
        live: [
          withStatus(
            editObject(appliedAt(es("8.19.2")), "kubectl-edit", yaml("spec: {version: 9.0.0}")),
            yaml("{observedGeneration: 2, health: green, version: 9.0.0}"),
          ),
        ],
        absent: ["Kibana/shop/kb"],
        observations: { "ConfigMap/shop/none": { kind: "absent" } },
        history: historyOf({ "Kibana/shop/kb": { appliedRevision: OLD_COMMIT } }),
      },
      lines: [
        "revert Elasticsearch/shop/es: ConfigMap/shop/none TargetNotFound it is neither in the cluster nor in Git<exists + changed /spec/version by kubectl-edit reverted [DelayingChanges]",
        "hold Kibana/shop/kb: Elasticsearch/shop/es VersionBehind 8.19.2<9.1.0 + missing open [DelayingChanges]",
      ],
    },
    {
      title: "an orphaned dependent still holds its target's downgrade",
      snapshot: {
        git: [es("8.19.2")],
        before: [es("9.1.0")],
        live: runningPair("9.1.0", "9.1.0"),
      },
      lines: [
        "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
        "delete orphan Kibana/shop/kb: removed from Git",
      ],
    },
    {
      title:
        "a dependent's change that keeps its version does not wait for its target's held downgrade",
      snapshot: {
        git: [es("8.19.2"), beat("new")],
        before: [es("9.1.0"), beat("old")],
        live: [...runningPair("9.1.0", "9.1.0"), runningAt(beat("old"), OLD_COMMIT, "8.19.2")],
      },
      lines: [
        "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
        "apply Beat/shop/b change [ApplyingChanges]",
        "hold orphan Kibana/shop/kb: UsedByRollout(Beat/shop/b)",
      ],
    },
    {
      title:
        "a target's downgrade is held although the same commit removes its dependent's reference",
      snapshot: {
        git: [es("8.19.2"), manifest("Kibana/shop/kb", { spec: "{version: 9.1.0}" })],
        before: [es("9.1.0"), kb("9.1.0")],
        live: runningPair("9.1.0", "9.1.0"),
      },
      lines: [
        "hold Elasticsearch/shop/es: Kibana/shop/kb VersionUnsatisfiable 9.1.0<8.19.2 [DelayingChanges]",
        "apply Kibana/shop/kb change [ApplyingChanges]",
      ],
    },
    {
      title: "a rollback of the dependent does not wait for the target's unfinished upgrade",
      snapshot: {
        git: [es("9.1.0"), kb("8.18.0")],
        before: [es("9.1.0"), kb("8.19.2")],
        live: [
          runningAt(es("9.1.0"), OLD_COMMIT, "8.19.2"),
          runningAt(kb("8.19.2"), OLD_COMMIT, "8.19.2"),
        ],
      },
      lines: [
        "keep Elasticsearch/shop/es [ApplyingChanges]",
        "apply Kibana/shop/kb change [ApplyingChanges]",
      ],
    },
  ])("$title", ({ snapshot, queryResults, lines }) => {
    expect(planWithQueryResults(snapshotOf(snapshot), queryResults).lines).toEqual(lines);
  });
});
