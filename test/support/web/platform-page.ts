import type { PageDocument, PageStack } from "../../../src/core/report/page-document.ts";
import type { ObjectStatus } from "../../../src/core/state/status/status-document.ts";
import { blockerStatus, objectStatus, stackStatus } from "../documents/status-builder.ts";
import { pageEdge, pageOf, pageStack } from "./page-builder.ts";

const AFTER = "annotation:lockstep.dev/after";

function serverOf(name: string): string {
  return `Deployment.apps/${name}/server`;
}

function stackOf(
  name: string,
  parent: string,
  state: Partial<ObjectStatus>,
  overrides: Partial<PageStack> = {},
): PageStack {
  const version = { declared: "1.5.0", running: [state.phase ? "1.4.0" : "1.5.0"] };
  const objects = [objectStatus(serverOf(name), { version, ...state })];
  return pageStack(stackStatus({ name, parent, objects }), overrides);
}

function waitingFor(to: string, origin: string): Partial<ObjectStatus> {
  const wait = { gate: "rolled-out", origin, reason: "RollingOut", want: "", have: "" };
  return { phase: "DelayingChanges", blockers: [blockerStatus(to, wait)] };
}

/**
 * The children of `prod`. `db` rolls out, and holds `api` by `dependsOn`, which holds `web` by a gate.
 * `teams` depends on `ingress`, and has `teamCount` children, of which the second is stalled.
 */
export function platformPage(teamCount: number): PageDocument {
  const cause = { pod: "server-1", reason: "CrashLoopBackOff", message: "" };
  const teams = Array.from({ length: teamCount }, (_, index) =>
    stackOf(`team-${index}`, "teams", index === 1 ? { phase: "Stalled", cause } : {}, {
      dependsOn: ["ingress"],
    }),
  );
  return pageOf(
    stackOf("api", "prod", waitingFor("Stack/db", "config:dependsOn"), { dependsOn: ["db"] }),
    stackOf("db", "prod", { phase: "ApplyingChanges" }),
    stackOf("ingress", "prod", {}),
    stackOf("web", "prod", waitingFor(serverOf("api"), AFTER), {
      edges: [pageEdge(serverOf("web"), serverOf("api"), "rolled-out", AFTER)],
    }),
    stackOf("teams", "prod", {}, { dependsOn: ["ingress"] }),
    pageStack(stackStatus({ name: "prod", objects: [] })),
    ...teams,
  );
}
