import { expect, test } from "vitest";
import type { AdoptableDrift } from "../../../../../src/core/drift/adopt/adoption.ts";
import { findUnadoptableReason } from "../../../../../src/core/drift/adopt/eligibility.ts";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";

const ID = { group: "", kind: "ConfigMap", namespace: "shop", name: "a" };
const DRIFT: AdoptableDrift = {
  id: ID,
  class: "changed",
  path: "/data/x",
  desired: "1",
  live: "2",
};

function manifestIn(file: string): Manifest {
  return { id: ID, apiVersion: "v1", body: {}, location: { file, line: 1, column: 1 } };
}

interface Row {
  readonly what: string;
  readonly drift?: Partial<AdoptableDrift>;
  /** `null` means that Git has no such object. */
  readonly file?: string | null;
  readonly includesRights?: true;
  readonly reason: string | undefined;
}

const secret = { ...ID, kind: "Secret" };
const role = { ...ID, group: "rbac.authorization.k8s.io", kind: "Role" };
const admissionWebhook = {
  ...ID,
  group: "admissionregistration.k8s.io",
  kind: "ValidatingWebhookConfiguration",
  namespace: "",
};

// Reasons: `rights` is an RBAC or admission object, `control-key` a label or annotation that
// controls Lockstep, and `ownership` a change of field managers without a change of value.
test.each<Row>([
  { what: "a value in a file", reason: undefined },
  { what: "a Secret", drift: { id: secret }, reason: "secret" },
  {
    what: "a Secret that kustomize builds",
    drift: { id: secret },
    file: "kustomization.yaml",
    reason: "secret",
  },
  {
    what: "another group's Secret",
    drift: { id: { ...secret, group: "a.dev" } },
    reason: undefined,
  },
  { what: "a Role", drift: { id: role }, reason: "rights" },
  { what: "an admission webhook", drift: { id: admissionWebhook }, reason: "rights" },
  {
    what: "a Role, with includeRights set",
    drift: { id: role },
    includesRights: true,
    reason: undefined,
  },
  { what: "the largest safe integer", drift: { live: 2 ** 53 - 1 }, reason: undefined },
  {
    what: "a nested integer that may have lost precision",
    drift: { live: { a: [{ b: -(2 ** 53) }] } },
    reason: "no-safe-edit",
  },
  { what: "a deleted object", drift: { class: "missing", path: "" }, reason: "missing-object" },
  { what: "a co-owner", drift: { class: "coowned" }, reason: "ownership" },
  {
    what: "a leftover owner, such as a client-side apply",
    drift: { class: "legacy" },
    reason: "ownership",
  },
  { what: "a large value", drift: { live: "x".repeat(70_000) }, reason: "too-large" },
  { what: "the whole object", drift: { path: "" }, reason: "unclear-path" },
  { what: "an invalid path", drift: { path: "data" }, reason: "unclear-path" },
  {
    what: "one of Lockstep's labels",
    drift: { path: "/metadata/labels/applyset.kubernetes.io~1part-of" },
    reason: "control-key",
  },
  {
    what: "a label map with one of Lockstep's labels",
    drift: { path: "/metadata/labels", live: { "applyset.kubernetes.io/part-of": "x" } },
    reason: "control-key",
  },
  { what: "an object that is not in Git", file: null, reason: "no-manifest" },
  { what: "a value in kustomization.yaml", file: "shop/kustomization.yaml", reason: undefined },
  { what: "a value in kustomization.yml", file: "kustomization.yml", reason: undefined },
  { what: "a value in a file named Kustomization", file: "shop/Kustomization", reason: undefined },
  {
    what: "a file whose name only resembles a kustomization",
    file: "shop/my-kustomization.yaml",
    reason: undefined,
  },
])(
  "$what: the reason for not adopting it is $reason",
  ({ drift, file = "shop/a.yaml", includesRights, reason }) => {
    const manifest = file === null ? undefined : manifestIn(file);
    const input = { manifest, includesRights: includesRights === true };
    expect(findUnadoptableReason({ ...DRIFT, ...drift }, input)).toBe(reason);
  },
);
