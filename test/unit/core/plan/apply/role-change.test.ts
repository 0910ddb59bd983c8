import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { isSafeRoleChange } from "../../../../../src/core/plan/apply/role-change.ts";

const WRITER = {
  agentNamespace: "lockstep",
  isInCluster: true,
  account: { namespace: "shop", name: "deployer" },
};

function binding(role: string, subject: JsonObject): JsonObject {
  return {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { name: "web", namespace: "shop" },
    roleRef: { kind: "Role", name: role },
    subjects: [subject],
  };
}

const WEB = { kind: "ServiceAccount", name: "web" };

test.each([
  [WEB, true, true],
  [WEB, false, true],
  [{ kind: "ServiceAccount", name: "deployer" }, true, false],
  [{ kind: "ServiceAccount", name: "agent", namespace: "lockstep" }, true, false],
  [{ kind: "Group", name: "system:serviceaccounts" }, true, false],
  [{ kind: "Group", name: "team" }, true, true],
  [{ kind: "Group", name: "team" }, false, false],
])(
  "a new role for %j, with an agent in the cluster: %s, is safe: %s",
  (subject, isInCluster, isSafe) => {
    const writer = { ...WRITER, isInCluster };
    expect(isSafeRoleChange(binding("a", subject), binding("b", WEB), writer)).toBe(isSafe);
  },
);

test("a binding that keeps its role is not recreated", () => {
  expect(isSafeRoleChange(binding("a", WEB), binding("a", { ...WEB, name: "api" }), WRITER)).toBe(
    false,
  );
});
