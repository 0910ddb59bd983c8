import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { findChangeAllowance } from "../../../../src/core/drift/allowed-changes.ts";
import { readManagerEntries } from "../../../../src/core/drift/ownership/fields/manager-entry.ts";
import {
  inferAllowance,
  isAllowedByRule,
} from "../../../../src/core/drift/ownership/rules/allow-rules.ts";
import { compileManagerPattern } from "../../../../src/core/drift/ownership/rules/field-managers.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { ownershipRules } from "../../../support/drift/drift-finding.ts";

/** The other fields that a manager owns. Owning the status or a finalizer marks a controller. */
const OTHER_FIELDS = {
  status: { "f:status": { "f:phase": {} } },
  finalizer: { "f:metadata": { "f:finalizers": { 'v:"x/y"': {} } } },
  none: { "f:spec": {} },
};
const BUCKET = { apiVersion: "example.org/v1", kind: "Bucket" };
const SERVICE = { apiVersion: "v1", kind: "Service" };
const CONFIG_MAP = { apiVersion: "v1", kind: "ConfigMap" };
const VIRTUAL_SERVICE = { apiVersion: "networking.istio.io/v1", kind: "VirtualService" };
const RULES = {
  ...ownershipRules(),
  // Field managers that count as users' tools.
  people: [compileManagerPattern("console")],
  revertPaths: ["/spec/pinned"],
};

/** The managedFields entry of `manager` on the object `git`, and the context to check it in. */
function writtenBy(git, manager, otherFields, liveFields = {}) {
  const managedFields = [{ manager, operation: "Update", fieldsV1: OTHER_FIELDS[otherFields] }];
  const live = { ...git, ...liveFields, metadata: { managedFields } };
  const [entry] = readManagerEntries(live).entries;
  return { entry, id: idOf(live), object: { live, git }, rules: RULES };
}

function fieldPath(path: string) {
  return path.split(".").map((name) => ({ kind: "field", name }) as const);
}

describe("an addition that no rule covers", () => {
  const spec = { region: "north", auth: { users: [] }, podSelector: {}, peers: [{}] };
  // Columns: the path, its manager, a key of `OTHER_FIELDS`, whether the addition is allowed, and
  // the object in Git. Strict rules allow none of them.
  test.each([
    ["spec.region", "operator", "status", true, BUCKET],
    ["spec.region", "operator", "finalizer", true, BUCKET],
    [
      "spec.region",
      "operator",
      "finalizer",
      false,
      { ...BUCKET, metadata: { finalizers: ["x/y"] } },
    ],
    ["spec.region", "operator", "none", false, BUCKET],
    ["spec.pinned", "operator", "status", false, BUCKET],
    ["spec.region", "kubectl-patch", "status", false, BUCKET],
    ["spec.region", "console", "status", false, BUCKET],
    ["spec.region", "kustomize-controller", "status", false, BUCKET],
    ["spec.region", "before-first-apply", "finalizer", false, BUCKET],
    ["spec.auth", "script", "none", true, BUCKET],
    ["spec.auth", "kubectl-edit", "none", false, BUCKET],
    ["spec.podSelector", "script", "none", false, BUCKET],
    ["spec.peers", "script", "none", false, BUCKET],
    ["spec.auth", "operator", "status", false, SERVICE],
    ["metadata.labels.a", "operator", "status", true, SERVICE],
    ["metadata.labels.a", "operator", "finalizer", false, SERVICE],
    ["metadata.annotations.a", "operator", "finalizer", true, SERVICE],
    ["metadata.annotations.a", "operator", "none", false, SERVICE],
    ["binaryData.a", "script", "none", true, CONFIG_MAP],
    ["data.a", "script", "none", false, { ...CONFIG_MAP, data: { b: "" } }],
    ["metadata.annotations.a", "script", "none", false, CONFIG_MAP],
  ])(
    "%s added by %s (other owned fields: %s) is allowed: %s",
    (...[path, manager, otherFields, isAllowedToStay, git]) => {
      const { entry, ...context } = writtenBy(git, manager, otherFields, { spec });
      expect(inferAllowance(entry, fieldPath(path), context) !== undefined).toBe(isAllowedToStay);
      expect(
        inferAllowance(entry, fieldPath(path), { ...context, rules: { ...RULES, isStrict: true } }),
      ).toBeUndefined();
    },
  );
});

describe("a controller's change inside an atomic list", () => {
  test.each([
    // Columns: desired, live, and why it is allowed. `serialization` is the same value written
    // differently, `controller` an addition by the controller, and undefined is drift.
    ["[{a: 1}]", "[{a: 1, b: {c: null}}]", "serialization"],
    ["[{a: 1, b: false}]", "[{a: 1}]", "serialization"],
    ["[{a: 1h}]", "[{a: 1h0m0s}]", "serialization"],
    [
      "[{limits: {gpu: 1, memory: 1.5Gi}}]",
      "[{limits: {gpu: '1', memory: 1536Mi}}]",
      "serialization",
    ],
    ["[{a: 1}]", "[{a: 1, b: {}, c: 2}]", "controller"],
    ["[{a: 1h}]", "[{a: 1h0m1s}]", undefined],
    ["[{memory: 1G}]", "[{memory: 1Gi}]", undefined],
    ["[{version: '1.10'}]", "[{version: '1.1'}]", undefined],
    ["[{a: 1, b: true}]", "[{a: 1}]", undefined],
    ["[{a: 1}]", "[{a: 2, b: {}}]", undefined],
    ["[{a: 1}]", "[{a: 1}, {}]", undefined],
    ["[{name: a}]", "[{name: a}, {name: b}]", undefined],
    ["[{name: a}, {name: b}]", "[{name: b}, {name: a}]", undefined],
    ["[{name: a}]", "[]", undefined],
  ])("from %s to %s has the allowance %s", (desired, live, allowedBy) => {
    const { entry, ...context } = writtenBy(BUCKET, "operator", "status");
    const change = { path: fieldPath("spec.items"), desired: parse(desired), live: parse(live) };
    expect(findChangeAllowance(entry, change, context)?.by).toBe(allowedBy);
  });
});

describe("catalogue rules", () => {
  test.each([
    // `integration` means that a catalogue rule allows the change.
    ["[{name: a, route: [{host: x, weight: 80}]}]", "integration"],
    ["[{name: header}, {name: a, route: [{host: x, weight: 100}]}]", "integration"],
    ["[{name: a, route: [{host: z, weight: 80}]}]", undefined],
  ])("the routes %s written by Argo Rollouts have the allowance %s", (live, allowedBy) => {
    const { entry, ...context } = writtenBy(VIRTUAL_SERVICE, "rollouts-controller", "none");
    const desired = parse("[{name: a, route: [{host: x, weight: 100}]}]");
    expect(
      findChangeAllowance(
        entry,
        { path: fieldPath("spec.http"), desired, live: parse(live) },
        context,
      )?.by,
    ).toBe(allowedBy);
  });

  const uidRangePath = "/metadata/annotations/openshift.io~1sa.scc.uid-range";
  const cattlePath = "/metadata/annotations/field.cattle.io~1";
  // Columns: kind, path, manager, and whether the addition is allowed.
  test.each([
    ["Namespace", uidRangePath, "cluster-policy-controller", true],
    ["Namespace", uidRangePath, "kubectl-annotate", false],
    ["Namespace", "/metadata/labels/field.cattle.io~1projectId", "rancher", true],
    ["Namespace", "/metadata/labels/team", "rancher", false],
    ["Namespace", `${cattlePath}resourceQuota`, "rancher", true],
    ["Namespace", `${cattlePath}containerDefaultResourceLimit`, "rancher", true],
  ])("on a %s, %s added by %s is allowed: %s", (kind, path, manager, isAllowedToStay) => {
    const git = { apiVersion: "v1", kind, metadata: {} };
    const { entry, id } = writtenBy(git, manager, "none");
    expect(isAllowedByRule(entry, { id, path, git }, RULES)).toBe(isAllowedToStay);
    expect(isAllowedByRule(entry, { id, path, git, isSetByGit: true }, RULES)).toBe(false);
    expect(isAllowedByRule(entry, { id, path, git }, { ...RULES, isStrict: true })).toBe(false);
  });
});
