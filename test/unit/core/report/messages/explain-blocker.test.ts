import { expect, test } from "vitest";
import { explainBlocker } from "../../../../../src/core/report/messages/blockers.ts";
import { assessRolledOut } from "../../../../../src/core/rollout/gates/rolled-out.ts";
import { explainCause } from "../../../../../src/core/state/wording/stalls.ts";
import { blockerStatus } from "../../../../support/documents/status-builder.ts";
import { elasticRollout, endpointOf } from "../../../../support/rollout/builders.ts";

const ES = "Elasticsearch.elasticsearch.k8s.elastic.co/n/es";

test("a target that has not reported a version yet is not described as an error", () => {
  const withoutVersion = endpointOf(elasticRollout(ES, "9.1.0", { version: undefined }));
  const verdict = assessRolledOut(withoutVersion, { paths: new Map(), trust: "status" });
  const { reason = "", message = "", facts } = verdict.kind === "waiting" ? verdict : {};
  expect(
    explainBlocker(blockerStatus(ES, { reason, want: "9.1.0", have: message, ...facts })),
  ).toBe("it has not reported a version yet. Version 9.1.0 is required");
});

test("a command at the end of a cause can be copied", () => {
  const cause = {
    pod: "db-0",
    container: "db",
    reason: "CrashLoopBackOff",
    message: "kubectl delete pod db-0",
  };
  expect(explainCause(cause)).toMatch(/container db.*kubectl delete pod db-0$/);
});
