import { expect, test } from "vitest";
import { listSourceChanges } from "../../../../../src/core/release/judgement/source-changes.ts";
import { rolloutStatusOf } from "../../../../support/rollout/builders.ts";

const TIME = "2026-01-01T00:01:00Z";
const SUSPECT = {
  commit: "a",
  rollout: 2,
  change: "its pods",
  changedAtMs: Date.parse(TIME) - 5_000,
  changed: new Set<string>(),
};

function entry(manager: string, field: string) {
  const fieldsV1 = { [`f:${field}`]: { "f:a": {} } };
  return {
    manager,
    operation: "Apply",
    apiVersion: "v1",
    time: TIME,
    fieldsType: "FieldsV1",
    fieldsV1,
  };
}

const KIBANA = rolloutStatusOf({
  apiVersion: "kibana.k8s.elastic.co/v1",
  kind: "Kibana",
  metadata: {
    name: "logs",
    namespace: "shop",
    uid: "kibana",
    managedFields: [{ ...entry("elastic-operator", "status"), subresource: "status" }],
  },
});

test.each([
  ["another controller", 1, { manager: "vault", field: "data", uid: "other" }],
  [
    "a server-side apply of stringData",
    1,
    { manager: "kubectl", field: "stringData", uid: "other" },
  ],
  ["the resource's operator", 0, { manager: "elastic-operator", field: "data", uid: "other" }],
  [
    "a controller, in a Secret that the resource owns",
    0,
    { manager: "certificates", field: "data", uid: "kibana" },
  ],
  [
    "a person, in a Secret that the resource owns",
    1,
    { manager: "kubectl-edit", field: "data", uid: "kibana" },
  ],
])("a write by %s makes %i edits apart from the release", (_, count, { field, manager, uid }) => {
  const metadata = {
    name: "config",
    namespace: "shop",
    ownerReferences: [{ uid }],
    managedFields: [entry(manager, field)],
  };
  const source = {
    object: { apiVersion: "v1", kind: "Secret", metadata },
    ownManager: undefined,
  };
  expect(listSourceChanges(KIBANA, [source], SUSPECT, [])).toHaveLength(count);
});
