import { expect, test } from "vitest";
import type { ObjectStatus } from "../../../../src/core/state/status/status-document.ts";
import { renderCard } from "../../../../src/web/views/card.ts";
import { createStackContext } from "../../../../src/web/views/stack-context.ts";
import {
  ago,
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { pageEdge, pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, withClass } from "../../../support/web/page-text.ts";

const WEB = "Deployment.apps/shop/web";
const DB = "StatefulSet.apps/shop/db";

/**
 * Renders a card, and returns its filter group (`moving` is "In progress") followed by the text
 * that shows while it is collapsed.
 */
function collapsedCard(overrides: Partial<ObjectStatus>): readonly (string | undefined)[] {
  const object = objectStatus(WEB, overrides);
  const status = stackStatus({ objects: [object, objectStatus(DB)] });
  const card = renderCard(object, createStackContext(pageStack(status)));
  const [summary = ""] = pageLines(card);
  return [card.attributes["data-group"], summary, ...withClass(card, "notes").flatMap(pageLines)];
}

const UPGRADE = { declared: "9.1.0", running: ["8.19.2"] };

test.each<[Partial<ObjectStatus>, readonly string[]]>([
  [{}, ["ready", "web Ready Deployment in shop"]],
  [
    { disruptions: { restarts: 0, evictions: 1, lastAt: ago(180), message: "pod a was evicted" } },
    ["ready", "web Ready Deployment in shop", "1 eviction: pod a was evicted. 3m ago"],
  ],
  [{ phase: "Done" }, ["ready", "web Done Deployment in shop"]],
  [{ phase: "Skipped" }, ["ready", "web Skipped Deployment in shop"]],
  [
    {
      phase: "Skipped",
      mode: "observe",
      modeFrom: "kind",
      conditions: [{ type: "Skipped", since: "", message: "no changes are applied" }],
    },
    [
      "ready",
      "web Skipped Deployment in shop",
      "Mode observe (set for its kind): drift is reported, but no changes are applied.",
      "Skipped: no changes are applied.",
    ],
  ],
  [
    {
      phase: "DelayingChanges",
      blockers: [blockerStatus(DB, { note: "it is not updated in mode observe" })],
    },
    [
      "held",
      "web Held Deployment in shop",
      "Waits for StatefulSet/shop/db, which runs 8.19.2 and must reach 9.1.0 first. It is not updated in mode observe. (for 3m)",
    ],
  ],
  [{ phase: "Pending" }, ["moving", "web Pending Deployment in shop"]],
  [{ phase: "Pruning" }, ["moving", "web Pruning Deployment in shop"]],
  [
    { phase: "ApplyingChanges", version: UPGRADE },
    ["moving", "web Rolling out Deployment in shop runs 8.19.2, Git says 9.1.0"],
  ],
  [
    { version: { declared: "9.1.0", running: ["9.1.0"] } },
    ["ready", "web Ready Deployment in shop 9.1.0"],
  ],
  [
    { phase: "DelayingChanges", version: UPGRADE, blockers: [blockerStatus(DB)] },
    [
      "held",
      "web Held Deployment in shop runs 8.19.2, Git says 9.1.0",
      "Waits for StatefulSet/shop/db, which runs 8.19.2 and must reach 9.1.0 first. (for 3m)",
    ],
  ],
  [
    {
      phase: "Pending",
      blockers: [
        blockerStatus(DB, { reason: "NotReady", want: "", have: "1 of 3 pods ready", since: "" }),
      ],
    },
    [
      "held",
      "web Pending Deployment in shop",
      "Waits for StatefulSet/shop/db, which is not ready: 1 of 3 pods ready.",
    ],
  ],
  [
    {
      phase: "Pending",
      blockers: [blockerStatus(WEB, { reason: "OwnedByOther", have: "helm", want: "take-over" })],
    },
    [
      "held",
      "web Pending Deployment in shop",
      "Belongs to helm. Managing it here requires take-over. (for 3m)",
    ],
  ],
  [
    {
      phase: "Stalled",
      blockers: [blockerStatus(DB)],
      cause: { pod: "web-1", reason: "ImagePullBackOff", message: "not found" },
    },
    [
      "stalled",
      "web Cannot pull image Deployment in shop",
      "Waits for StatefulSet/shop/db, which runs 8.19.2 and must reach 9.1.0 first. (for 3m)",
    ],
  ],
  [
    {
      conditions: [{ type: "Drifted", since: ago(60), message: "/spec/replicas by k9s" }],
      takesOver: ["helm"],
    },
    [
      "ready",
      "web Ready Deployment in shop",
      "Drifted: /spec/replicas by k9s. (for 1m)",
      "Taken over from helm.",
    ],
  ],
  [
    {
      phase: "Pending",
      blockers: Array.from({ length: 10 }, () => blockerStatus(DB, { since: "" })),
    },
    [
      "held",
      "web Pending Deployment in shop",
      ...Array.from(
        { length: 8 },
        () => "Waits for StatefulSet/shop/db, which runs 8.19.2 and must reach 9.1.0 first.",
      ),
      "and 2 more blockers",
    ],
  ],
])("renders the card of an object with %j", (overrides, lines) => {
  expect(collapsedCard(overrides)).toEqual(lines);
});

test("an expanded card shows the full id, the commit, and the dependencies in both directions", () => {
  const objects = [objectStatus(DB), objectStatus(WEB, { appliedRevision: "" })];
  const edges = [
    pageEdge(WEB, DB, "ready", "annotation:lockstep.dev/after"),
    pageEdge(WEB, "Secret/shop/gone", "exists", "association:spec.secret"),
  ];
  const context = createStackContext(pageStack(stackStatus({ objects }), { edges }));
  expect(objects.map((object) => pageLines(renderCard(object, context)).slice(1))).toEqual([
    [
      "Events and manifest",
      "Object",
      "StatefulSet.apps/shop/db",
      "Phase",
      "Ready",
      "Applied commit",
      "1a2b3c4",
      "Depends on",
      "nothing",
      "Required by",
      "Deployment/shop/web gate ready · from lockstep.dev/after",
    ],
    [
      "Events and manifest",
      "Object",
      "Deployment.apps/shop/web",
      "Phase",
      "Ready",
      "Applied commit",
      "never",
      "Depends on",
      "StatefulSet/shop/db gate ready · from lockstep.dev/after",
      "Secret/shop/gone gate exists · from spec.secret",
      "Required by",
      "nothing",
    ],
  ]);
});

test("an object with many edges lists twelve and counts the rest", () => {
  const ids = Array.from({ length: 15 }, (_, index) => `ConfigMap/shop/c${index}`);
  const namespace = objectStatus("Namespace/shop");
  const edges = ids.map((id) => pageEdge(id, namespace.id, "exists", "structure:Namespace"));
  const context = createStackContext(
    pageStack(stackStatus({ objects: [namespace, ...ids.map((id) => objectStatus(id))] }), {
      edges,
    }),
  );
  expect(pageLines(renderCard(namespace, context)).slice(-2)).toEqual([
    "ConfigMap/shop/c11 gate exists · built-in Namespace rule",
    "and 3 more",
  ]);
});

test("a card shows the same phase name in its summary and its details", () => {
  const phases = ["DelayingChanges", "ApplyingChanges", "Pruning", "Ready"] as const;
  const names = phases.map((phase) => {
    const object = objectStatus(WEB, { phase });
    const card = renderCard(
      object,
      createStackContext(pageStack(stackStatus({ objects: [object] }))),
    );
    const lines = pageLines(card);
    return [...withClass(card, "card-phase").flatMap(pageLines), lines[lines.indexOf("Phase") + 1]];
  });
  expect(names).toEqual(["Held", "Rolling out", "Pruning", "Ready"].map((name) => [name, name]));
});

test("a held object shows its pending change", () => {
  const diff = {
    source: "git",
    fields: [{ path: "/spec/replicas", before: 1, after: 2 }],
  } as const;
  const object = objectStatus(WEB, { action: "hold", diff });
  const card = renderCard(
    object,
    createStackContext(pageStack(stackStatus({ objects: [object] }))),
  );
  expect(withClass(card, "diff")[0].children.flatMap(pageLines)).toEqual([
    "spec.replicas:",
    "- 1",
    "+ 2",
  ]);
});
