import { stackObjectName } from "../../model/base/stack-object-name.ts";
import { objectAt, parseJson, textAt } from "../../model/object/json.ts";
import {
  CHILD_SETTINGS_KEY,
  type ChildRecord,
  type RecordedChild,
} from "../../plan/inventory/child-record.ts";
import type { StackConfig } from "../agent-config.ts";
import type { Declaration } from "./declarations.ts";
import type { ChildConfig } from "./inheritance.ts";

/**
 * Records the rights that the child has, whether declared or inherited, so that a parent that gains
 * rights later does not lend them to the prune.
 */
export function recordOf(child: ChildConfig, { spec }: Pick<Declaration, "spec">): ChildRecord {
  const { parent, serviceAccount, helm } = child;
  const settings = {
    file: parent.file,
    sharesCommit: parent.sharesCommit,
    spec: {
      // An orphan's mode annotation is read from the commit that it was applied at.
      source: spec["source"],
      helm: { chart: helm.chart, releaseName: helm.releaseName, skipCrds: helm.skipCrds },
      namespace: child.namespace,
      serviceAccount: serviceAccount && `${serviceAccount.namespace}/${serviceAccount.name}`,
      allow: child.allow,
      // The parent's mode at the time of the removal limits it.
      mode: spec["mode"],
      prune: { enabled: child.prune.isEnabled },
      dependsOn: spec["dependsOn"],
      associations: spec["associations"],
    },
  };
  const [root = parent.name] = parent.lineage;
  return { parent: parent.name, root, settings: JSON.stringify(settings) };
}

/**
 * The record to store for a stack. A child without a valid declaration leaves the stored one, which
 * has the settings that its objects were applied with.
 */
export function chooseRecord(
  { parent }: Pick<StackConfig, "parent">,
  stored: ChildRecord | undefined,
): ChildRecord | undefined {
  const keepsStored = parent?.isRemoved === true || parent?.invalid?.hasLastGood === false;
  return keepsStored ? (stored ?? parent.record) : parent?.record;
}

/** The record as a declaration. It is validated like one from Git, because users can edit it. */
export function declarationOf({ name, settings }: RecordedChild): Declaration {
  const json = parseJson(settings);
  const spec = objectAt(json, "spec");
  const where = `ConfigMap ${stackObjectName(name)}`;
  const file = textAt(json, "file") ?? where;
  const damage = { where, what: `${CHILD_SETTINGS_KEY} is damaged`, expected: "a JSON object" };
  return {
    name,
    spec: spec ?? {},
    file,
    where: file,
    problems: spec === undefined ? [damage] : [],
  };
}
