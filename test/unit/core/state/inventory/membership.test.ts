import { expect, test } from "vitest";
import { isMember } from "../../../../../src/core/state/inventory/membership.ts";
import {
  applyObject,
  editObject,
  withStatus,
} from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, NEW_COMMIT } from "../../../../support/plan/snapshot-builder.ts";

const PART_OF_LABEL = "applyset.kubernetes.io/part-of";
const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const bodyWithLabel = {
  ...a.body,
  metadata: { name: "a", labels: { [PART_OF_LABEL]: "applyset-shop-v1" } },
};

test.each([
  { title: "applied by Lockstep", live: appliedAt(a, NEW_COMMIT), expected: true },
  {
    title: "applied by Lockstep, then edited in another field",
    live: editObject(appliedAt(a, NEW_COMMIT), "kubectl-edit", yaml("data: {y: '2'}")),
    expected: true,
  },
  {
    title: "applied by Lockstep, but another manager removed the label",
    live: editObject(
      appliedAt(a, NEW_COMMIT),
      "kubectl-label",
      yaml(`metadata: {labels: {${PART_OF_LABEL}: null}}`),
    ),
    expected: false,
  },
  {
    title: "applied by Lockstep under an earlier name",
    live: applyObject(undefined, bodyWithLabel, "kubectl-lockstep"),
    expected: true,
  },
  {
    title: "in another ApplySet",
    live: appliedAt(a, NEW_COMMIT, { rules: { applySetId: "applyset-other-v1" } }),
    expected: false,
  },
  {
    title: "a copy applied by another manager with the label",
    live: applyObject(undefined, bodyWithLabel, "kubectl"),
    expected: false,
  },
  {
    title: "a copy created by another manager with the label",
    live: editObject(applyObject(undefined, a.body, "kubectl"), "kubectl-create", {
      metadata: { labels: { [PART_OF_LABEL]: "applyset-shop-v1" } },
    }),
    expected: false,
  },
  {
    title: "labelled by an Update under Lockstep's name",
    live: editObject(applyObject(undefined, a.body, "kubectl"), "lockstep", {
      metadata: { labels: { [PART_OF_LABEL]: "applyset-shop-v1" } },
    }),
    expected: false,
  },
  {
    title: "applied by Lockstep, but labelled by another manager",
    live: editObject(applyObject(undefined, a.body), "kubectl-label", {
      metadata: { labels: { [PART_OF_LABEL]: "applyset-shop-v1" } },
    }),
    expected: false,
  },
  { title: "labelled, without any ownership", live: bodyWithLabel, expected: false },
  {
    title: "with a status from its controller",
    live: withStatus(appliedAt(a, NEW_COMMIT), {}),
    expected: true,
  },
])("$title; is a member of the stack's ApplySet: $expected", ({ live, expected }) => {
  expect(
    isMember(live, {
      applySetId: "applyset-shop-v1",
      earlierApplySetIds: new Set(["applyset-before-v1"]),
      manager: "lockstep",
      renamedFrom: ["kubectl-lockstep"],
    }),
  ).toBe(expected);
});
