import { expect, test } from "vitest";
import type { Drift } from "../../../../../src/core/drift/drift.ts";
import type { PlannedDrift } from "../../../../../src/core/plan/model/plan.ts";
import { markUnadoptable } from "../../../../../src/core/plan/result/object-plan.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { driftOf } from "../../../../support/plan/plan-builder.ts";

interface Row {
  readonly what: string;
  readonly id?: string;
  readonly drift?: Partial<Drift>;
  readonly action?: PlannedDrift["action"];
  readonly includesRights?: true;
  readonly reason: string | undefined;
}

const ROLE = "Role.rbac.authorization.k8s.io/shop/a";

// To adopt drift is to write the live value to Git.
test.each<Row>([
  { what: "a value that Git sets", reason: undefined },
  { what: "a Secret", id: "Secret/shop/a", reason: "secret" },
  { what: "ignored drift of a Secret", id: "Secret/shop/a", action: "ignored", reason: undefined },
  // The reason `rights` means that the object grants permissions.
  { what: "a Role", id: ROLE, reason: "rights" },
  {
    what: "a Role, if pull requests may change permissions",
    id: ROLE,
    includesRights: true,
    reason: undefined,
  },
  { what: "a co-owned field", drift: { class: "coowned" }, reason: undefined },
  { what: "a deleted object", drift: { class: "missing", path: "" }, reason: "missing-object" },
])(
  "the reason why drift cannot be adopted, for $what, is $reason",
  ({ id = "ConfigMap/shop/a", drift, action = "open", includesRights, reason }) => {
    const plannedDrift: PlannedDrift = { drift: driftOf(id, drift), action };
    const context = { manifest: manifest(id), includesRights: includesRights === true };
    const where = "stack.yaml:1";
    const unadoptable = reason === undefined ? undefined : { reason, where };
    expect(markUnadoptable(plannedDrift, context).unadoptable).toEqual(unadoptable);
  },
);
