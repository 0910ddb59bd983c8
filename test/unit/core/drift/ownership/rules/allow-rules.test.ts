import { describe, expect, test } from "vitest";
import { EMPTY_SET } from "../../../../../../src/core/drift/ownership/fields/field-set.ts";
import type { ManagerEntry } from "../../../../../../src/core/drift/ownership/fields/manager-entry.ts";
import {
  type AllowRule,
  isAllowedByRule,
  managerRoleOf,
  type OwnershipRules,
} from "../../../../../../src/core/drift/ownership/rules/allow-rules.ts";
import { isPreservedPath } from "../../../../../../src/core/drift/ownership/rules/preserved-paths.ts";
import { Regex } from "../../../../../../src/core/model/base/regex.ts";
import { parseObjectId } from "../../../../../../src/core/model/object/object-id.ts";

/** Parses `manager/operation[/subresource]` as a managedFields entry. */
function entry(text: string): ManagerEntry {
  const [manager = "", operation, subresource = ""] = text.split("/");
  return {
    manager,
    operation: operation === "Apply" ? "Apply" : "Update",
    subresource,
    apiVersion: "v1",
    time: undefined,
    fields: EMPTY_SET,
    raw: {},
  };
}

function rules(
  allow: readonly AllowRule[] = [],
  renamedFrom: readonly string[] = [],
): OwnershipRules {
  return { manager: "lockstep", renamedFrom, allow };
}

function id(text: string): NonNullable<ReturnType<typeof parseObjectId>> {
  const parsed = parseObjectId(text);
  if (parsed === undefined) throw new Error(`no id: ${text}`);
  return parsed;
}

// Roles: `own` is Lockstep's Apply entry, `legacy` a client-side apply or an earlier name of
// Lockstep, and `other` is foreign unless a rule allows it.
describe("managerRoleOf", () => {
  test.each([
    { writer: "lockstep/Apply", role: "own" },
    { writer: "lockstep/Update", role: "other" },
    { writer: "lockstep/Apply/status", role: "subresource" },
    { writer: "kubectl-edit/Update", role: "other" },
    { writer: "kubectl/Update/scale", role: "other" },
    { writer: "kubelet/Update/status", role: "subresource" },
    { writer: "kubectl/Update/ephemeralcontainers", role: "subresource" },
    { writer: "kubectl-client-side-apply/Update", role: "legacy" },
    { writer: "kubectl-client-side-apply/Apply", role: "other" },
    { writer: "before-first-apply/Update", role: "legacy" },
    { writer: "ancient-changes/Update", role: "other" },
  ])("$writer has the role $role", ({ writer, role }) => {
    expect(managerRoleOf(entry(writer), rules())).toBe(role);
  });

  test.each([
    { writer: "old/Apply", role: "legacy" },
    { writer: "old/Update", role: "legacy" },
    { writer: "lockstep/Update", role: "legacy" },
    { writer: "lockstep/Apply", role: "own" },
  ])("with renamedFrom [old, lockstep], $writer has the role $role", ({ writer, role }) => {
    expect(managerRoleOf(entry(writer), rules([], ["old", "lockstep"]))).toBe(role);
  });
});

describe("isAllowedByRule", () => {
  const unrestricted = { operation: undefined, kinds: [], paths: [] };
  const exact: AllowRule = { ...unrestricted, manager: { kind: "exact", text: "vpa" } };
  const prefix: AllowRule = { ...unrestricted, manager: { kind: "prefix", text: "vpa" } };
  const regex: AllowRule = {
    ...unrestricted,
    manager: { kind: "regex", pattern: new Regex("^v.a$") },
  };
  const narrow: AllowRule = {
    manager: { kind: "exact", text: "vpa" },
    operation: "Apply",
    kinds: ["Deployment.apps"],
    paths: ["/spec/template/spec/containers/*/resources"],
  };
  const resources = "/spec/template/spec/containers/[name=web]/resources/limits/cpu";
  test.each([
    { what: "exact", rule: exact, writer: "vpa/Update", path: "/spec", expected: true },
    { what: "exact", rule: exact, writer: "vpa2/Update", path: "/spec", expected: false },
    { what: "prefix", rule: prefix, writer: "vpa2/Update", path: "/spec", expected: true },
    { what: "regex", rule: regex, writer: "vpa/Update", path: "/spec", expected: true },
    // The same manager again: the `g` flag must not make a second match fail.
    { what: "regex", rule: regex, writer: "vpa/Update", path: "/spec/again", expected: true },
    { what: "regex", rule: regex, writer: "vpax/Update", path: "/spec", expected: false },
    { what: "a narrow rule", rule: narrow, writer: "vpa/Apply", path: resources, expected: true },
    {
      what: "a narrow rule, another operation",
      rule: narrow,
      writer: "vpa/Update",
      path: resources,
      expected: false,
    },
    {
      what: "a narrow rule, another path",
      rule: narrow,
      writer: "vpa/Apply",
      path: "/spec/replicas",
      expected: false,
    },
    {
      what: "a built-in rule",
      rule: exact,
      writer: "kube-controller-manager/Update",
      path: "/spec/x",
      expected: true,
    },
    {
      what: "a built-in rule, through scale",
      rule: exact,
      writer: "kube-controller-manager/Update/scale",
      path: "/spec/replicas",
      expected: false,
    },
    {
      what: "a configured rule, through scale",
      rule: exact,
      writer: "vpa/Update/scale",
      path: "/spec/replicas",
      expected: true,
    },
  ])("$what: $writer may write $path: $expected", ({ rule, writer, path, expected }) => {
    expect(
      isAllowedByRule(entry(writer), { id: id("Deployment.apps/shop/web"), path }, rules([rule])),
    ).toBe(expected);
  });

  test("a rule for a kind does not apply to a kind of the same name in another group", () => {
    const target = { id: id("Deployment.example.org/shop/web"), path: resources };
    expect(isAllowedByRule(entry("vpa/Apply"), target, rules([narrow]))).toBe(false);
  });
});

// A preserved path is one that Lockstep does not remove when another manager adds it.
describe("isPreservedPath", () => {
  test.each([
    { kind: "Deployment.apps", path: '/metadata/finalizers/[="x"]', expected: true },
    { kind: "Deployment.apps", path: "/metadata/ownerReferences/[uid=1]/name", expected: true },
    {
      kind: "Deployment.apps",
      path: "/metadata/annotations/deployment.kubernetes.io~1revision",
      expected: true,
    },
    {
      kind: "Deployment.apps",
      path: "/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt",
      expected: true,
    },
    {
      kind: "CronJob.batch",
      path: "/spec/jobTemplate/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt",
      expected: true,
    },
    {
      kind: "Deployment.apps",
      path: "/metadata/annotations/kubectl.kubernetes.io~1restartedAt",
      expected: false,
    },
    {
      kind: "Deployment.apps",
      path: "/spec/template/spec/containers/[name=web]/env/[name=STAKATER_DB_SECRET]/value",
      expected: true,
    },
    {
      kind: "Deployment.apps",
      path: "/spec/template/metadata/annotations/reloader.stakater.com~1last-reloaded-from",
      expected: true,
    },
    {
      kind: "Deployment.apps",
      path: "/metadata/labels/lockstep.dev~1skip-reconciliation",
      expected: true,
    },
    { kind: "Deployment.apps", path: "/metadata/annotations/lockstep.dev~1revert", expected: true },
    { kind: "Deployment.apps", path: "/metadata/labels/team-skip", expected: true },
    { kind: "Deployment.apps", path: "/metadata/labels/team", expected: false },
    { kind: "Deployment.apps", path: "/status/replicas", expected: true },
    { kind: "Service", path: "/spec/clusterIP", expected: true },
    { kind: "Service", path: "/spec/clusterIPs", expected: true },
    { kind: "Service", path: "/spec/ports/[port=80,protocol=TCP]/nodePort", expected: true },
    { kind: "Service", path: "/spec/ports/[port=80,protocol=TCP]/name", expected: false },
    { kind: "Service.serving.knative.dev", path: "/spec/clusterIP", expected: false },
    { kind: "Namespace", path: "/metadata/labels/kubernetes.io~1metadata.name", expected: true },
    { kind: "Namespace", path: "/spec/finalizers", expected: true },
    { kind: "ConfigMap", path: "/metadata/labels/kubernetes.io~1metadata.name", expected: false },
    { kind: "PersistentVolumeClaim", path: "/spec/volumeName", expected: true },
    { kind: "PersistentVolumeClaim", path: "/spec/dataSource/name", expected: true },
    { kind: "PersistentVolumeClaim", path: "/spec/dataSourceRef", expected: true },
    {
      kind: "PersistentVolumeClaim",
      path: "/metadata/annotations/pv.kubernetes.io~1bind-completed",
      expected: true,
    },
    {
      kind: "PersistentVolumeClaim",
      path: "/metadata/annotations/volume.beta.kubernetes.io~1storage-provisioner",
      expected: true,
    },
    { kind: "Job.batch", path: "/spec/selector", expected: true },
    {
      kind: "Job.batch",
      path: "/spec/template/metadata/labels/batch.kubernetes.io~1controller-uid",
      expected: true,
    },
    { kind: "Deployment.apps", path: "/spec/selector", expected: false },
    {
      kind: "MutatingWebhookConfiguration.admissionregistration.k8s.io",
      path: "/webhooks/[name=a.b]/clientConfig/caBundle",
      expected: true,
    },
    {
      kind: "CustomResourceDefinition.apiextensions.k8s.io",
      path: "/spec/conversion/webhook/clientConfig/caBundle",
      expected: true,
    },
    { kind: "APIService.apiregistration.k8s.io", path: "/spec/caBundle", expected: true },
  ])("$path of a $kind is preserved: $expected", ({ kind, path, expected }) => {
    // `labels` are the stack's `skipLabels`.
    const options = { revert: [], labels: ["team-skip"] };
    expect(isPreservedPath(id(`${kind}/x`), path, options)).toBe(expected);
  });

  test("ownership.revert overrides the preserved paths", () => {
    const path = "/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt";
    expect(isPreservedPath(id("Deployment.apps/web"), path, { revert: [path], labels: [] })).toBe(
      false,
    );
  });
});
