import { expect, test } from "vitest";
import { renderPlan } from "../../../../src/cli/status/plan.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import type {
  OrphanStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import {
  blockerStatus,
  driftStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

const ES = "Elasticsearch.elasticsearch.k8s.elastic.co/elastic/main";
const KB = "Kibana.kibana.k8s.elastic.co/elastic/main";
const WEB = "Deployment.apps/shop/web";

function render(...stacks: readonly StackStatus[]): string {
  return renderPlan({ stacks }, { nowMs: NOW_MS, palette: PLAIN });
}

test("a live object that moves from another stack is taken over, not created", () => {
  const moved = { action: "apply", appliedRevision: "", writes: ["apply"] } as const;
  const stack = stackStatus({ inSync: false, objects: [objectStatus("Secret/shop/db", moved)] });
  expect(render(stack)).toContain("1. take over Secret/shop/db\n");
});

test("a plan lists its steps, then what it does not write, then the counts", () => {
  const upgrade = { declared: "9.1.0", running: ["8.19.2"] };
  const stack = stackStatus({
    inSync: false,
    objects: [
      objectStatus("Namespace/elastic"),
      objectStatus("ConfigMap/shop/new", {
        action: "apply",
        appliedRevision: "",
        writes: ["create"],
      }),
      objectStatus("ConfigMap/shop/deleted-by-user", { action: "apply", writes: ["create"] }),
      objectStatus("ConfigMap/shop/existing", {
        action: "apply",
        appliedRevision: "",
        takesOver: ["kubectl", "helm"],
      }),
      objectStatus("ConfigMap/shop/old", { action: "prune" }),
      objectStatus(ES, { tier: 1, action: "apply", version: upgrade, writes: ["apply"] }),
      objectStatus("Job.batch/shop/move", { tier: 1, action: "recreate", writes: ["delete"] }),
      objectStatus(WEB, { tier: 1, action: "revert" }),
      objectStatus("Deployment.apps/shop/api", { tier: 1, action: "restart" }),
      objectStatus("Deployment.apps/shop/once", {
        tier: 1,
        mode: "create-only",
        modeFrom: "kind",
        conditions: [{ type: "RestartDue", since: "", message: "its pods are not restarted" }],
      }),
      objectStatus(KB, {
        tier: 2,
        action: "hold",
        version: upgrade,
        blockers: [blockerStatus(ES)],
      }),
      objectStatus("Secret/shop/key", {
        tier: 2,
        action: "hold",
        takesOver: ["flux"],
        blockers: [blockerStatus(ES, { reason: "NotReady", have: "", gate: "ready" })],
      }),
      objectStatus("Secret/shop/other", { tier: 3, action: "skip" }),
      objectStatus("Service/shop/web", { tier: 3, action: "recreate", phase: "ApplyingChanges" }),
    ],
    drift: [driftStatus(WEB)],
    orphans: [{ id: "ConfigMap/shop/gone", action: "keep", reason: "pruning is off" }],
    // `lints` are manifest warnings, and `refusals` the errors of requests that failed.
    lints: [{ where: "b.yaml:2:1", what: "status is not sent" }],
    refusals: [{ id: "ConfigMap/shop/new", code: "invalid", message: "unknown field" }],
  });
  expect(render(stack)).toBe(
    `shop: what a sync of 1a2b3c4 would do
  error: ConfigMap/shop/new: unknown field (invalid). Correct the manifest in Git
  1. create ConfigMap/shop/deleted-by-user
     take over ConfigMap/shop/existing from kubectl, helm
     delete ConfigMap/shop/old
     change Elasticsearch/elastic/main (8.19.2 → 9.1.0)
     recreate Job/shop/move
     revert Deployment/shop/web
     recreate Service/shop/web
  2. restart Deployment/shop/api
     change Kibana/elastic/main (8.19.2 → 9.1.0)
       after Elasticsearch/elastic/main
     take over Secret/shop/key from flux
       after Elasticsearch/elastic/main
  stays held:
     create ConfigMap/shop/new
  not written:
     leave Deployment/shop/once
       mode create-only (set for its kind): it is created if missing and never updated
       Restart due: its pods are not restarted
     skip Secret/shop/other
  drift: Deployment/shop/web: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Would be reverted
  prune: ConfigMap/shop/gone: no longer in Git, but kept: pruning is off
  warning: b.yaml:2:1: status is not sent
  2 to take over, 1 to create, 2 to change, 2 to recreate, 1 to revert, 1 to restart, 1 to delete, 1 to leave, 1 skipped, 1 held, 1 unchanged; nothing was written
`,
  );
});

test.each([
  {
    title: "nothing changes",
    stack: stackStatus({ objects: [objectStatus(WEB)] }),
    lines: ["shop: what a sync of 1a2b3c4 would do", "  1 unchanged; nothing was written"],
  },
  {
    title: "a suspended stack",
    stack: stackStatus({
      objects: [objectStatus(WEB, { action: "revert" })],
      suspended: { reason: "freeze", until: "", since: "2026-01-01T00:00:00Z" },
    }),
    lines: [
      "shop: what a sync of 1a2b3c4 would do, if it were not suspended",
      "  1. revert Deployment/shop/web",
      "  1 to revert; nothing was written",
    ],
  },
  {
    title: "an empty source",
    stack: stackStatus(),
    lines: ["shop: what a sync of 1a2b3c4 would do", "  nothing to do; nothing was written"],
  },
  {
    title: "an invalid tip",
    stack: stackStatus({
      inSync: false,
      tip: "5d6e7f8a9b",
      problems: [{ where: "a.yaml:1:1", what: "is broken", expected: "" }],
    }),
    lines: [
      "shop: 5d6e7f8 would not be applied, it has 1 validation error; showing the plan for 1a2b3c4",
      "  invalid: a.yaml:1:1: is broken",
      "  nothing to do; nothing was written",
    ],
  },
  {
    title: "skipped files are counted, and the first five are named",
    stack: stackStatus({
      // `leftOut` lists skipped files. `fault` is why one could not be read, if so.
      leftOut: {
        count: 7,
        files: [
          { where: "a.yaml:1:5", fault: "not valid YAML: a missing quote" },
          ...["b", "c", "d", "e", "f"].map((name) => ({ where: `${name}.yaml`, fault: null })),
        ],
      },
    }),
    lines: [
      "shop: what a sync of 1a2b3c4 would do",
      "  7 files skipped: a.yaml:1:5 (not read: not valid YAML: a missing quote), b.yaml (no Kubernetes objects), c.yaml (no Kubernetes objects), d.yaml (no Kubernetes objects), e.yaml (no Kubernetes objects), and 2 more; pruning is held until unread files are fixed or listed in .lockstepignore",
      "  nothing to do; nothing was written",
    ],
  },
  {
    title: "an invalid first commit",
    stack: stackStatus({
      inSync: false,
      revision: "",
      tip: "5d6e7f8a9b",
      problems: [{ where: "a.yaml:1:1", what: "is broken", expected: "" }],
    }),
    lines: [
      "shop: 5d6e7f8 would not be applied, it has 1 validation error",
      "  invalid: a.yaml:1:1: is broken",
      "  nothing to do; nothing was written",
    ],
  },
  {
    title: "an error that prevents any plan",
    stack: stackStatus({
      inSync: false,
      revision: "",
      refusals: [{ id: "", code: "unreachable", message: "no answer", service: "cluster" }],
    }),
    lines: [
      "shop: no plan, because the cluster cannot be reached",
      "  error: no answer (unreachable). Check the address and the network. Lockstep will retry",
      "  no plan; nothing was written",
    ],
  },
  {
    title: "an unreachable repository, with an active revision",
    stack: stackStatus({
      inSync: false,
      objects: [objectStatus(WEB)],
      refusals: [{ id: "", code: "unreachable", message: "no answer" }],
    }),
    lines: [
      "shop: what a sync of 1a2b3c4 would do",
      "  error: no answer (unreachable). Check the address and the network. Lockstep will retry",
      "  1 unchanged; nothing was written",
    ],
  },
  {
    title: "modes, skips and revert requests are explained",
    stack: stackStatus({
      inSync: false,
      objects: [
        objectStatus(WEB, { action: "apply", mode: "observe", modeFrom: "object" }),
        objectStatus("ConfigMap/shop/a", {
          phase: "Skipped",
          action: "skip",
          conditions: [{ type: "Skipped", since: "", message: "nothing of it is written" }],
        }),
        objectStatus("ConfigMap/shop/b", {
          conditions: [
            { type: "RevertRequested", since: "", message: "there is no drift to revert" },
          ],
        }),
      ],
    }),
    lines: [
      "shop: what a sync of 1a2b3c4 would do",
      "  1. change Deployment/shop/web: observed, not written",
      "       mode observe (set by annotation): drift is reported, but no changes are applied",
      "     acknowledge ConfigMap/shop/b",
      "       Revert requested: there is no drift to revert",
      "  not written:",
      "     skip ConfigMap/shop/a",
      "       Skipped: nothing of it is written",
      "  1 to change (observed only), 1 to acknowledge, 1 skipped; nothing was written",
    ],
  },
  {
    title: "a stack that is off",
    stack: stackStatus({
      objects: [objectStatus(WEB, { phase: "Skipped", action: "skip", mode: "off" })],
    }),
    lines: [
      "shop: a sync of 1a2b3c4 would do nothing, mode: off",
      "  not written:",
      "     skip Deployment/shop/web",
      "  1 skipped; nothing was written",
    ],
  },
])("$title", ({ stack, lines }) => {
  expect(render(stack)).toBe(`${lines.join("\n")}\n`);
});

test("a plan lists an object whose only change is giving up ownership of a field", () => {
  // `releases` are the fields whose ownership Lockstep gives up.
  const givesUpField = { action: "keep", releases: ["/spec/replicas"] } as const;
  const lines = render(stackStatus({ objects: [objectStatus(WEB, givesUpField)] })).split("\n");
  expect(lines.slice(1, 4)).toEqual([
    "  1. release Deployment/shop/web",
    "       spec.replicas left to other field managers",
    "  1 to release; nothing was written",
  ]);
});

const PRUNED: OrphanStatus = {
  id: "ConfigMap/shop/a",
  action: "prune",
  reason: "removed from Git",
};

test.each<{ title: string; stack: Partial<StackStatus>; counts: string }>([
  {
    title: "orphans that would be pruned",
    stack: {
      objects: [objectStatus(WEB, { action: "apply" }), objectStatus(ES)],
      orphans: [
        { ...PRUNED, writes: ["delete"] },
        { ...PRUNED, id: "ConfigMap/shop/b", writes: ["delete"] },
      ],
    },
    counts: "1 to change, 2 to delete, 1 unchanged",
  },
  {
    title: "a prune that is the only change",
    stack: { orphans: [{ ...PRUNED, writes: ["delete"] }] },
    counts: "1 to delete",
  },
  {
    title: "what a suspended stack would prune",
    stack: {
      orphans: [PRUNED],
      suspended: { reason: "freeze", until: "", since: "2026-01-01T00:00:00Z" },
    },
    counts: "1 to delete",
  },
  {
    title: "no deletion for orphans that are kept, held or already being deleted",
    stack: {
      objects: [objectStatus(WEB)],
      orphans: [
        { id: "ConfigMap/shop/a", action: "keep", reason: "pruning is off" },
        { id: "ConfigMap/shop/b", action: "hold", reason: "confirm it" },
        {
          id: "ConfigMap/shop/c",
          action: "prune",
          reason: "it is being deleted",
          terminating: true,
        },
      ],
    },
    counts: "1 unchanged",
  },
])("the summary counts $title", ({ stack, counts }) => {
  expect(render(stackStatus(stack)).split("\n").at(-2)).toBe(`  ${counts}; nothing was written`);
});

// Above 20 objects, a held object and its blocker share one line instead of taking two.
test.each([
  [20, 43],
  [21, 23],
])("a plan of %i new objects that are held has %i lines below its headline", (count, lineCount) => {
  const objects = Array.from({ length: count }, (_, index) =>
    objectStatus(`${KB}-${index}`, {
      action: "hold",
      appliedRevision: "",
      blockers: [blockerStatus(ES)],
    }),
  );
  const lines = render(stackStatus({ objects })).trimEnd().split("\n").slice(1);
  expect(lines.filter((line) => line.includes("waits for"))).toHaveLength(count);
  expect(lines).toHaveLength(lineCount);
});
