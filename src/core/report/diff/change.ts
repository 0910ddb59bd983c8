import type { DisclosureRule } from "../../drift/disclosure/rule.ts";
import { findRemovedPaths } from "../../drift/ownership/dropped-paths.ts";
import {
  differenceSets,
  nodeAt,
  pathsOf,
  unionAll,
} from "../../drift/ownership/fields/field-set.ts";
import { isOwnEntry, readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { SecretValues } from "../../manifests/inputs/secret-values.ts";
import { isJsonEqual, type JsonObject, textAt } from "../../model/object/json.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import { type ObjectId } from "../../model/object/object-id.ts";
import { templateChangeRollsPods } from "../../plan/apply/pod-replacement.ts";
import { withoutPaths } from "../../plan/desired/request-body.ts";
import { type PendingChange, type WriteStep } from "../../plan/model/plan.ts";
import { type ObjectDiff, type ObjectStatus } from "../../state/status/status-document.ts";
import { type DiffOptions, diffFields } from "./fields.ts";

/**
 * Compares the last applied manifest with the one in Git. Returns `undefined` if the last applied
 * manifest is unknown.
 */
export function diffManifests(id: ObjectId, change: PendingChange): ObjectDiff | undefined {
  const { applied, wanted, live } = change;
  if (applied === undefined) return undefined;
  return { source: "git", fields: diffFields(applied, wanted, diffOptions(id, change, [live])) };
}

interface LiveValueOptions {
  readonly manager: string;
  readonly rule: DisclosureRule;
  /** Values that users may have pasted into the live object. */
  readonly secrets: SecretValues;
}

/**
 * Describes what a change does to an object.
 *
 * @param dryRun The object that the dry run returned, if there was one and it succeeded.
 */
export function diffChange(
  change: PendingChange & { readonly step: WriteStep },
  dryRun: JsonObject | undefined,
  { manager, rule, secrets }: LiveValueOptions,
): Pick<ObjectStatus, "diff" | "restartsPods"> {
  const { live, step } = change;
  const { id } = step.ref;
  const options = diffOptions(id, change, [live, dryRun]);
  // For a new object, show the manifest. The dry run's defaults would bury what the author wrote.
  if (live === undefined) {
    const fields = diffFields(undefined, step.desired, options);
    return { diff: { source: "git", isNew: true, fields } };
  }
  if (dryRun === undefined) {
    const fields =
      diffManifests(id, change)?.fields ?? diffFields(undefined, step.desired, options);
    return { diff: { source: "git", fields } };
  }

  const after = withoutFieldsRemovedByTransfer(dryRun, step, manager);
  const write = { live: after, desired: undefined, revertedPaths: [] };
  const canReplacePods = templateChangeRollsPods(id, write);
  // Known secrets are masked only in live values that the last applied manifest does not contain.
  // Masking a value from Git would tell its author that it matches a secret.
  const appliedJson = JSON.stringify(change.applied ?? null);
  function maskOld(text: string): string {
    return appliedJson.includes(JSON.stringify(text).slice(1, -1)) ? text : secrets.maskValue(text);
  }
  const fields = diffFields(live, after, {
    ...options,
    maskOld,
    live: { rule, before: change.applied, after: change.wanted },
  });
  const diff = { source: "server", fields } as const;
  if (canReplacePods === undefined) return { diff };
  const restartsPods = canReplacePods && !isJsonEqual(podTemplateOf(live), podTemplateOf(after));
  return { diff, restartsPods };
}

export function diffOptions(
  id: ObjectId,
  change: Pick<PendingChange, "generated" | "isSensitive" | "live" | "wanted">,
  serverObjects: DiffOptions["serverObjects"],
): DiffOptions {
  const { generated, isSensitive, live, wanted } = change;
  if (generated.length === 0) return { id, serverObjects, isSensitive };
  // Values that a Helm chart generates are usually passwords or keys, so they are masked.
  const secrets = new SecretValues(
    generated.flatMap(({ path }) => [live, wanted].flatMap((each) => textAt(each, ...path) ?? [])),
  );
  return { id, serverObjects, isSensitive, mask: (text) => secrets.mask(text) };
}

/**
 * Removes from a dry run's result the fields that the real write takes over from other managers and
 * then removes. The dry run keeps them.
 */
function withoutFieldsRemovedByTransfer(
  dryRun: JsonObject,
  { transfer, expected }: WriteStep,
  manager: string,
): JsonObject {
  const managedFields = transfer.find(({ path }) => path === "/metadata/managedFields")?.value;
  if (managedFields === undefined) return dryRun;
  const [foreignBefore, foreignAfter] = [dryRun, { metadata: { managedFields } }].map((object) =>
    readManagerEntries(object).entries.flatMap((each) =>
      isOwnEntry(each, manager) ? [] : [each.fields],
    ),
  );
  const remainingForeignFields = unionAll(foreignAfter ?? []);
  const removed = findRemovedPaths(
    differenceSets(unionAll(foreignBefore ?? []), remainingForeignFields),
    expected,
  );
  return withoutPaths(
    dryRun,
    pathsOf(removed).filter((path) => nodeAt(remainingForeignFields, path) === undefined),
  );
}
