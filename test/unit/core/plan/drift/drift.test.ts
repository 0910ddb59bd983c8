import { describe, expect, test } from "vitest";
import {
  applyObject,
  editObject,
  patchOwners,
} from "../../../../support/agent/server-side-apply.ts";
import { decide, type QueryResults } from "../../../../support/plan/decide.ts";
import { learnOutcomes, planPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import {
  appliedAt,
  memoryOf,
  NEW,
  OLD,
  runningAt,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const a = manifest("ConfigMap/shop/a", { rest: "data: {x: '1'}" });
const a2 = manifest("ConfigMap/shop/a", { rest: "data: {x: '2'}" });
const live = appliedAt(a, NEW);
const old = appliedAt(a, OLD);

function byKubectl(object = live, patch = "data: {x: '9'}"): typeof live {
  return editObject(object, "kubectl-edit", yaml(patch));
}

interface Row {
  readonly title: string;
  readonly snapshot: WrittenSnapshot;
  readonly answers?: QueryResults;
  readonly asked: readonly string[];
  readonly lines: readonly string[];
}

const dryRun = ["ask dry-run ConfigMap/shop/a"];
const dryRunAndProbe = [...dryRun, "ask probe ConfigMap/shop/a"];

describe("planPass, drift of one object", () => {
  test.each<Row>([
    {
      title: "what carries the intent is kept, after one dry run",
      snapshot: { git: [a], live: [live] },
      asked: dryRun,
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
    {
      title: "a changed value is reverted by the plain apply",
      snapshot: { git: [a], live: [byKubectl()] },
      asked: dryRun,
      lines: ["revert ConfigMap/shop/a: changed /data/x by kubectl-edit reverted [Ready]"],
    },
    {
      title: "an added value is transferred first",
      snapshot: { git: [a], live: [byKubectl(live, "data: {y: '2'}")] },
      asked: dryRunAndProbe,
      lines: [
        "revert ConfigMap/shop/a with transfer: added /data/y by kubectl-edit reverted [Ready]",
      ],
    },
    {
      title: "an added value that a clean object has, too, is a default",
      snapshot: { git: [a], live: [byKubectl(live, "data: {y: '2'}")] },
      answers: { probe: { kind: "clean", object: yaml("data: {x: '1', y: '2'}") } },
      asked: dryRunAndProbe,
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
    {
      title: "a removed value comes back, and nobody is blamed",
      snapshot: { git: [a], live: [byKubectl(live, "{data: {x: null, y: '2'}}")] },
      asked: dryRunAndProbe,
      lines: [
        "revert ConfigMap/shop/a with transfer: removed /data/x reverted + added /data/y by kubectl-edit reverted [Ready]",
      ],
    },
    {
      title: "a removed revision annotation comes back; what was applied is known from memory",
      snapshot: {
        git: [a],
        live: [byKubectl(live, "metadata: {annotations: {lockstep.dev/revision: null}}")],
        memory: memoryOf({ "ConfigMap/shop/a": { appliedRevision: NEW } }),
      },
      asked: dryRun,
      lines: ["revert ConfigMap/shop/a [Ready]"],
    },
    {
      title:
        "somebody wrote while the dry run was asked, and again after a fresh look: nothing is known",
      snapshot: { git: [a], live: [byKubectl()] },
      answers: { live: [byKubectl()], refuse: { "ask dry-run ConfigMap/shop/a": "conflict" } },
      asked: [...dryRun, "ask object ConfigMap/shop/a", ...dryRun],
      lines: ["keep ConfigMap/shop/a, unsettled [Ready]"],
    },
    {
      title: "where the dry run is refused, what another entry holds of ours is a change",
      snapshot: { git: [a], live: [byKubectl()] },
      answers: { refuse: { "ask dry-run ConfigMap/shop/a": "invalid" } },
      asked: dryRun,
      lines: ["revert ConfigMap/shop/a: changed /data/x by kubectl-edit reverted [Ready]"],
    },
    {
      title: "when Git moves on, one apply makes the change and reverts the drift",
      snapshot: { git: [a2], before: [a], live: [byKubectl(old, "data: {x: '9', y: '2'}")] },
      asked: dryRunAndProbe,
      lines: [
        "apply ConfigMap/shop/a change with transfer: changed /data/x by kubectl-edit reverted + added /data/y by kubectl-edit reverted [ApplyingChanges]",
      ],
    },
    {
      title: "a commit that leaves the intent alone writes nothing",
      snapshot: { git: [a], before: [a], live: [old] },
      asked: dryRun,
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
    {
      title:
        "the server no longer takes what was applied: that is the object's refusal, not silence",
      snapshot: { git: [a], live: [live] },
      answers: { refuse: { "ask dry-run ConfigMap/shop/a": "invalid" } },
      asked: dryRun,
      lines: ["hold ConfigMap/shop/a: refused invalid [Stalled]"],
    },
    {
      title: "while the repository that knows the commit is silent nothing is written over it",
      snapshot: { git: [a], before: "unreachable", live: [byKubectl(old)] },
      asked: [],
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a Unreadable it was last applied from commit 1111111111, which cannot be read because the repository is unreachable<a known commit [DelayingChanges]",
      ],
    },
    {
      title: "a commit that cannot be had makes the object pending; what foreigners hold is told",
      snapshot: { git: [a], before: "lost", live: [byKubectl(old)] },
      asked: [],
      lines: [
        "apply ConfigMap/shop/a change: changed /data/x by kubectl-edit reverted [ApplyingChanges]",
      ],
    },
    {
      title: "what could not be read is not gone",
      snapshot: {
        git: [a],
        seen: { "ConfigMap/shop/a": { kind: "unreadable", reason: "no list" } },
        memory: memoryOf({ "ConfigMap/shop/a": { appliedRevision: NEW, uid: "before" } }),
      },
      asked: [],
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a Unreadable no list<readable [DelayingChanges]",
      ],
    },
    {
      title: "an addition that cannot be moved to us is told, and no write is planned for it",
      snapshot: { git: [a], live: [editObject(live, "ancient-changes", yaml("data: {y: '2'}"))] },
      asked: dryRunAndProbe,
      lines: ["keep ConfigMap/shop/a: added /data/y by ancient-changes observed [Ready]"],
    },
    {
      title: "an object that is gone is created again from what was last applied",
      snapshot: {
        git: [a],
        absent: ["ConfigMap/shop/a"],
        memory: memoryOf({ "ConfigMap/shop/a": { appliedRevision: NEW, uid: "before" } }),
      },
      asked: [],
      lines: ["apply ConfigMap/shop/a create: missing reverted [Pending]"],
    },
  ])("$title", ({ snapshot, answers, asked, lines }) => {
    const decided = decide(snapshotOf(snapshot), answers);
    expect({ asked: decided.asked, lines: decided.lines }).toEqual({
      asked: asked.toSorted(),
      lines,
    });
  });

  test("an earlier commit that was not asked for yet is asked for, once for each object", () => {
    expect(planLines(planPass(snapshotOf({ git: [a2], live: [old] })))).toEqual([
      "ask manifest-at ConfigMap/shop/a 1111111",
    ]);
  });
});

test("a transfer without its apply (a crash, a lost race): the next pass takes the field away", () => {
  const edited = byKubectl(live, "data: {y: '2'}");
  const [first] = decide(snapshotOf({ git: [a], live: [edited] })).plan.objects;
  const moved = patchOwners(edited, first?.step?.transfer ?? []);
  const { lines, plan } = decide(snapshotOf({ git: [a], live: [moved] }));
  expect(lines).toEqual(["revert ConfigMap/shop/a: added /data/y reverted [Ready]"]);
  const desired = plan.objects[0]?.step?.desired ?? {};
  expect(applyObject(moved, desired)["data"]).toEqual({ x: "1" });
});

describe("planPass, a converged stack", () => {
  const es = manifest("Elasticsearch/shop/es", { spec: "{version: 9.1.0}" });
  const kb = manifest("Kibana/shop/kb", {
    spec: "{version: 9.1.0, elasticsearchRef: {name: es}}",
  });
  const written: WrittenSnapshot = {
    git: [a, es, kb],
    live: [live, runningAt(es, NEW, "9.1.0"), runningAt(kb, NEW, "9.1.0")],
  };

  test("the second look asks nothing and keeps everything", () => {
    const first = decide(snapshotOf(written));
    const memory = learnOutcomes(first.plan, new Map(), first.snapshot);
    expect(planLines(planPass(snapshotOf({ ...written, memory })))).toEqual([
      "keep ConfigMap/shop/a [Ready]",
      "keep Elasticsearch/shop/es [Ready]",
      "keep Kibana/shop/kb [Ready]",
    ]);
  });

  test("a foreign edit of a value that we own makes it ask about that object alone", () => {
    const first = decide(snapshotOf(written));
    const memory = learnOutcomes(first.plan, new Map(), first.snapshot);
    const [, ...others] = written.live ?? [];
    const edited = snapshotOf({ ...written, live: [byKubectl(), ...others], memory });
    expect(planLines(planPass(edited))).toEqual(dryRun);
  });
});
