import { describe, expect, test } from "vitest";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { choosePalette, PLAIN } from "../../../../src/cli/terminal/palette.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import {
  ago,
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
  return renderStatus({ stacks }, { nowMs: NOW_MS, palette: PLAIN });
}

test("a ready workload's restarts are listed, even among many ready objects", () => {
  const disruptions = { restarts: 2, evictions: 1, lastAt: ago(180), message: "pod a was evicted" };
  const others = Array.from({ length: 30 }, (_, index) => objectStatus(`ConfigMap/shop/${index}`));
  const text = render(stackStatus({ objects: [objectStatus(WEB, { disruptions }), ...others] }));
  expect(text).toContain("in sync");
  expect(text).toContain("  2 restarts and 1 eviction, the last 3m ago: pod a was evicted\n");
});

describe("the summary of a stack", () => {
  const held = objectStatus(KB, { phase: "DelayingChanges", blockers: [blockerStatus(ES)] });
  const applying = objectStatus(ES, { phase: "ApplyingChanges" });
  const stalled = objectStatus(WEB, { phase: "Stalled" });
  const skipped = objectStatus(WEB, { phase: "Skipped", action: "skip", mode: "off" });
  const problem = { where: "a.yaml:1:1", what: "is broken", expected: "" };
  // `refusals` are the errors of requests that failed.
  const apiError = { id: WEB, code: "forbidden", message: "no" };
  test.each([
    [stackStatus({ objects: [objectStatus(WEB)] }), "in sync at 1a2b3c4 (1 object)"],
    [stackStatus(), "in sync at 1a2b3c4 (0 objects)"],
    [stackStatus({ revision: "", inSync: false }), "nothing is deployed yet"],
    [
      stackStatus({ objects: [objectStatus(WEB), applying] }),
      "1a2b3c4 is rolling out, 1 of 2 objects ready",
    ],
    [
      stackStatus({ objects: [held, applying] }),
      "1a2b3c4 is rolling out, 0 of 2 objects ready, 1 held",
    ],
    [
      stackStatus({ objects: [held, stalled] }),
      "stalled at 1a2b3c4 because Deployment/shop/web is making no progress",
    ],
    [
      stackStatus({ objects: [stalled, { ...stalled, id: "A/b" }, { ...stalled, id: "A/c" }] }),
      "stalled at 1a2b3c4 because Deployment/shop/web is making no progress (and 2 more stalled)",
    ],
    [
      stackStatus({ inSync: false, problems: [problem, problem], tip: "5d6e7f8a9b" }),
      "5d6e7f8 is not applied because it has 2 validation errors. The stack stays at 1a2b3c4",
    ],
    [
      stackStatus({ inSync: false, problems: [problem], revision: "", tip: "5d6e7f8a9b" }),
      "5d6e7f8 is not applied because it has 1 validation error. Nothing is deployed yet",
    ],
    [
      stackStatus({ inSync: false, problems: [problem], refusals: [apiError, apiError] }),
      "1a2b3c4 is being synced, but has 2 errors and 1 validation error",
    ],
    [
      stackStatus({ objects: [stalled], refusals: [{ ...apiError, id: "", service: "cluster" }] }),
      "the cluster denies access. The stack stays at 1a2b3c4",
    ],
    [stackStatus({ revision: "", refusals: [{ ...apiError, id: "" }] }), "a request failed"],
    [
      stackStatus({
        refusals: [
          { id: "", code: "push-refused", message: "no", service: "reports" },
          { id: "", code: "unreachable", message: "no", service: "forge" },
        ],
        suspended: { reason: "freeze", since: "", until: "" },
      }),
      "a request to the report branch failed and the Git host's API cannot be reached. Suspended until resumed (freeze). No changes are applied",
    ],
    [
      stackStatus({
        notEnforcing: { lastSeenAt: "2030-01-31T12:00:00Z" },
        refusals: [{ id: "", code: "unreachable", message: "no", service: "repository" }],
      }),
      "not syncing or reverting drift since 2030-01-31 12:00 UTC. The repository cannot be reached",
    ],
    [
      stackStatus({
        inSync: false,
        drift: [
          driftStatus(WEB, { action: "open" }),
          driftStatus(WEB),
          driftStatus(WEB, { class: "coowned", action: "observed" }),
        ],
      }),
      "out of sync at 1a2b3c4 with 1 difference from Git",
    ],
    [stackStatus({ inSync: false }), "out of sync at 1a2b3c4"],
    [
      stackStatus({ inSync: true, objects: [skipped, { ...skipped, id: "A/b" }] }),
      "off (mode: off in the configuration), not checked or synced",
    ],
    [
      stackStatus({ inSync: true, objects: [skipped, objectStatus("A/b")] }),
      "in sync at 1a2b3c4 (2 objects, 1 off)",
    ],
  ])("summarizes case %# as: %s", (stack, sentence) => {
    expect(render(stack).split("\n")[0]).toBe(`shop: ${sentence}`);
  });
});

test("an API error is printed once at the top, and not beside the object", () => {
  const message = `${WEB}: spec.replicas: Invalid value: -1`;
  const stalled = { phase: "Stalled", cause: { pod: "", reason: "invalid", message } } as const;
  const stack = stackStatus({
    inSync: false,
    objects: [objectStatus(WEB, stalled), objectStatus("Service/shop/web")],
    refusals: [{ id: WEB, code: "invalid", message }],
  });
  expect(render(stack)).toBe(`shop: stalled at 1a2b3c4 because Deployment/shop/web was rejected
  error: Deployment.apps/shop/web: spec.replicas: Invalid value: -1 (invalid). Correct the manifest in Git
  objects
    Deployment/shop/web  Stalled
      see the error above
    Service/shop/web     Ready
`);
});

test.each([
  ["BackOff", "Back-off restarting failed container", 0],
  ["Failed", "Error: exited with code 1", 0],
  ["Unhealthy", "Liveness probe failed", 1],
])(
  "a crash is quoted once, and the Event %s only if it adds something",
  (reason, message, count) => {
    const lastExit = { code: 1, reason: "" };
    const cause = {
      pod: "web-1",
      container: "web",
      reason: "CrashLoopBackOff",
      message: "exited with code 1",
      lastExit,
    };
    const blockers = [blockerStatus(WEB, { reason: "Stalled", have: cause.message })];
    const objects = [
      objectStatus(WEB, { phase: "Stalled", cause, warning: { at: ago(1), reason, message } }),
      objectStatus(KB, { phase: "DelayingChanges", blockers }),
    ];
    const text = render(stackStatus({ objects }));
    expect([cause.message, "Warning Event"].map((each) => text.split(each).length - 1)).toEqual([
      1,
      count,
    ]);
    expect(text).toMatch(
      /next: .* kubectl logs -n shop web-1 -c web --previous .* lockstep rollback shop\n$/,
    );
  },
);

test("another stack's failure is quoted once, and the next step leads to that stack", () => {
  const blockers = [
    blockerStatus("Stack/db", { reason: "Stalled", origin: "config:dependsOn", have: "it burns" }),
  ];
  const objects = [WEB, KB].map((id) => objectStatus(id, { phase: "DelayingChanges", blockers }));
  const text = render(stackStatus({ objects }));
  expect(text.match(/burns/g)).toHaveLength(1);
  expect(text).toMatch(/next: .* lockstep status db\n$/);
});

test("the full status lists the worst findings first", () => {
  const stack = stackStatus({
    objects: [
      objectStatus("Namespace/elastic"),
      objectStatus(ES, {
        tier: 1,
        phase: "ApplyingChanges",
        version: { declared: "9.1.0", running: ["8.19.2", "9.1.0"] },
      }),
      objectStatus(KB, {
        tier: 2,
        phase: "DelayingChanges",
        version: { declared: "9.1.0", running: ["8.19.2"] },
        blockers: [
          blockerStatus(ES),
          blockerStatus(WEB, { reason: "Stalled", have: "", since: ago(10) }),
        ],
        conditions: [{ type: "Drifted", since: ago(60), message: "spec.count is taken" }],
      }),
      objectStatus(WEB, {
        tier: 2,
        phase: "Stalled",
        version: { declared: "2.0.0", running: [] },
        cause: { pod: "web-1", reason: "ImagePullBackOff", message: "no such image" },
      }),
      objectStatus("Job.batch/shop/init", {
        tier: 3,
        phase: "Done",
        version: { declared: "1.0.0", running: ["1.0.0"] },
      }),
    ],
    drift: [driftStatus(WEB)],
    orphans: [
      { id: "ConfigMap/shop/old", action: "skip", reason: "pruning is off" },
      { id: "ConfigMap/shop/older", action: "prune", reason: "" },
    ],
    cycles: [["A/x", "B/y"]],
    problems: [{ where: "a.yaml:1:1", what: "waits for itself", expected: "no cycle" }],
    // `lints` are manifest warnings.
    lints: [
      { where: "b.yaml:2:1", what: "status is not sent" },
      { where: "", what: "a list failed" },
    ],
    refusals: [{ id: WEB, code: "forbidden", message: `${WEB}: may not patch` }],
  });
  expect(render(stack, stackStatus({ name: "logs" }))).toBe(
    `shop: stalled at 1a2b3c4 because Deployment/shop/web cannot pull image
  error: Deployment.apps/shop/web: may not patch (forbidden). Grant the account this permission
  invalid: a.yaml:1:1: waits for itself; expected no cycle
  cycle: A/x → B/y → A/x
  objects
    Namespace/elastic           Ready
    Elasticsearch/elastic/main  Rolling out  runs 8.19.2 and 9.1.0, Git says 9.1.0
    Kibana/elastic/main         Held         runs 8.19.2, Git says 9.1.0
      waits for Elasticsearch/elastic/main, which runs 8.19.2 and must reach 9.1.0 first (held for 3m)
      waits for Deployment/shop/web, which cannot pull image (held for 10s)
      Drifted for 1m: spec.count is taken
    Deployment/shop/web         Stalled      Git says 2.0.0
      pod web-1 cannot pull image (ImagePullBackOff): no such image
    Job/shop/init               Done         1.0.0
  drift: Deployment/shop/web: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Reverted
  prune: ConfigMap/shop/old: no longer in Git, but kept: pruning is off
  prune: ConfigMap/shop/older: no longer in Git, being deleted
  warning: b.yaml:2:1: status is not sent
  warning: a list failed

logs: in sync at 1a2b3c4 (0 objects)
`,
  );
});

test("ten drifts are listed, and the rest are counted", () => {
  const drift = Array.from({ length: 12 }, (_, index) =>
    driftStatus(WEB, { path: `/data/k${index}` }),
  );
  const lines = render(stackStatus({ drift })).split("\n");
  expect(lines.slice(-4)).toEqual([
    "  drift: Deployment/shop/web: kubectl-edit changed data.k8 from 3 to 5, 2m ago. Reverted",
    "  drift: Deployment/shop/web: kubectl-edit changed data.k9 from 3 to 5, 2m ago. Reverted",
    "  drift: and 2 more (use --output json to see all)",
    "",
  ]);
  expect(render(stackStatus({ drift: drift.slice(0, 10) }))).not.toContain("more");
});

test("with more than 20 ready objects, those without a condition are counted instead of listed", () => {
  const configMaps = Array.from({ length: 20 }, (_, index) =>
    objectStatus(`ConfigMap/shop/c${index}`),
  );
  const web = objectStatus(WEB, { tier: 1, phase: "ApplyingChanges" });
  const db = objectStatus("StatefulSet.apps/shop/db", { tier: 1 });
  const withCondition = objectStatus("Widget.example.org/shop/w", {
    conditions: [{ type: "HealthUnknown", since: "", message: "" }],
  });
  // Exactly 20 are still listed. The other three lines are the headline, "objects" and an empty one.
  expect(render(stackStatus({ objects: configMaps })).split("\n").length).toBe(23);
  expect(render(stackStatus({ objects: [...configMaps, withCondition, web, db] }))).toBe(
    `shop: 1a2b3c4 is rolling out, 22 of 23 objects ready
  objects: 21 ready
    Widget/shop/w        Ready
      Health unknown
    Deployment/shop/web  Rolling out
`,
  );
});

test("skipped objects are counted apart from ready ones", () => {
  const off = { phase: "Skipped", action: "skip", mode: "off" } as const;
  const objects = [
    ...Array.from({ length: 20 }, (_, index) => objectStatus(`ConfigMap/shop/c${index}`)),
    objectStatus(ES, off),
    objectStatus(WEB, { ...off, tier: 1 }),
  ];
  expect(render(stackStatus({ objects }))).toContain("  objects: 20 ready, 2 skipped\n");
});

test("the group of a kind is shown when another group has the same kind", () => {
  const objects = ["Service/shop/web", "Service.serving.knative.dev/shop/web", WEB].map((id) =>
    objectStatus(id),
  );
  expect(render(stackStatus({ objects }))).toBe(
    `shop: in sync at 1a2b3c4 (3 objects)
  objects
    Service/shop/web                      Ready
    Service.serving.knative.dev/shop/web  Ready
    Deployment/shop/web                   Ready
`,
  );
});

test("colours follow the phase", () => {
  const palette = choosePalette({ isTerminal: true, noColor: undefined, term: "xterm" });
  const objects = [objectStatus("A/ready"), objectStatus("A/stuck", { phase: "Stalled" })];
  expect(renderStatus({ stacks: [stackStatus({ objects })] }, { nowMs: NOW_MS, palette })).toBe(
    [
      "\u001B[1mshop\u001B[0m: \u001B[31mstalled at 1a2b3c4 because A/stuck is making no progress\u001B[0m",
      "  objects",
      "    A/ready  \u001B[32mReady\u001B[0m",
      "    A/stuck  \u001B[31mStalled\u001B[0m",
      "  \u001B[33mnext\u001B[0m: Push a fix, or roll back with lockstep rollback shop",
      "",
    ].join("\n"),
  );
});
