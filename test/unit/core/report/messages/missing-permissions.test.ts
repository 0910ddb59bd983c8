import { expect, test } from "vitest";
import { progressLines } from "../../../../../src/cli/progress/lines.ts";
import { logPass } from "../../../../../src/cli/progress/log-entries.ts";
import { findMissingRule } from "../../../../../src/core/model/base/denial.ts";
import { describeApiErrors } from "../../../../../src/core/report/messages/errors.ts";
import { markServiceAccountDenial } from "../../../../../src/core/report/messages/permissions.ts";
import { NOW_MS, objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

const AGENT = "system:serviceaccount:lockstep-system:lockstep";
const RBAC_RULE_ADVICE =
  'or add the rule {apiGroups: [""], resources: [services], verbs: [create, patch]} to a Role in namespace shop that is bound to this user';

function denied(name: string, { user = AGENT, resource = "services" } = {}) {
  const message = `${resource} "${name}" is forbidden: User "${user}" cannot patch resource "${resource}" in API group "" in the namespace "shop"`;
  return { id: `Service/shop/${name}`, code: "forbidden", message };
}

test("errors for the same missing permission share a line, and other errors get their own", () => {
  const unrelatedError = { id: "Pod/shop/p", code: "forbidden", message: "no such account" };
  expect(describeApiErrors([denied("a"), unrelatedError, denied("b")])).toEqual([
    `${AGENT} may not patch services in namespace shop (forbidden). Run lockstep install and apply its output, ${RBAC_RULE_ADVICE}`,
    expect.stringContaining("Pod/shop/p: no such account"),
  ]);
});

test("missing permissions beyond three are counted, and the suggested command names the planned Git ref", () => {
  const errors = ["a", "b", "c", "d", "e"].map((resource) => denied("x", { resource }));
  expect(describeApiErrors(errors, "topic")).toEqual([
    expect.stringMatching(
      /patch c in namespace shop, and 2 more \(forbidden\). Run lockstep install --ref topic and apply its output$/,
    ),
  ]);
});

test("an RBAC escalation error is described as a missing permission", () => {
  const message = `roles.rbac.authorization.k8s.io "web" is forbidden: user "${AGENT}" (groups=["system:authenticated"]) is attempting to grant RBAC permissions not currently held: {APIGroups:[""], Resources:["pods"], Verbs:["get"]} {NonResourceURLs:["/metrics"], Verbs:["get"]}`;
  expect(describeApiErrors([{ ...denied("a"), message }])).toEqual([
    `${AGENT} may not write roles that grant more than it has: {APIGroups:[""], Resources:["pods"], Verbs:["get"]} {NonResourceURLs:["/metrics"], Verbs:["get"]} (forbidden). Run lockstep install and apply its output`,
  ]);
});

test("install is suggested only for the agent, not for a tenant or a person", () => {
  const errors = [AGENT, "system:serviceaccount:shop:deployer", "oidc:dev"].map((user) =>
    markServiceAccountDenial(denied("a", { user }), { namespace: "shop", name: "deployer" }),
  );
  expect(describeApiErrors(errors).map((line) => /Run (.*?) and/.exec(line)?.[1])).toEqual([
    "lockstep install",
    "lockstep check",
    "lockstep check --self",
  ]);
});

test("the log and the progress each have one line for all objects that the same missing permission blocks", () => {
  const refusals = [denied("a"), denied("b")];
  const [{ message }] = refusals;
  const blocker = {
    to: "Service/shop/b",
    origin: "",
    reason: "Unreadable",
    have: message,
    since: "",
  };
  const next = stackStatus({
    inSync: false,
    refusals,
    objects: [
      objectStatus("Service/shop/a", {
        phase: "Stalled",
        cause: { pod: "", reason: "forbidden", message },
      }),
      objectStatus("Service/shop/b", { phase: "Pending", blockers: [blocker] }),
    ],
  });
  const entries: string[] = [];
  const log = Object.fromEntries(
    ["info", "warn", "error"].map((level) => [level, (text) => entries.push(text)]),
  );
  const times = { nowMs: NOW_MS, startedAtMs: NOW_MS };
  const steps = [{ id: "Service/shop/a", why: "apply", kind: "refused" }];
  logPass(log, { previous: stackStatus(), next, steps, times });
  for (const lines of [
    entries,
    progressLines(stackStatus(), next, times).map(({ text }) => text),
  ]) {
    expect(lines).toEqual([expect.stringContaining("Run lockstep install")]);
  }
});

test("the suggested RBAC rule names the state ConfigMap, so it grants no access to the agent's configuration", () => {
  const message =
    'configmaps "lockstep-shop" is forbidden: User "oncall" cannot patch resource "configmaps" in API group "" in the namespace "lockstep-system"';
  expect(describeApiErrors([{ ...denied("shop"), message }])[0]).toContain(
    "resourceNames: [lockstep-shop]",
  );
});

test("the right to create a Namespace belongs in a ClusterRole, although the denial names that namespace", () => {
  const { message } = denied("shop", { resource: "namespaces" });
  expect(findMissingRule(message)).toMatch(/verbs: \[create, patch\]\} to a ClusterRole$/);
});
