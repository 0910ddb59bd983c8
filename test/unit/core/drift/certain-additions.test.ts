import { expect, test } from "vitest";
import { isCertainlyAdded } from "../../../../src/core/drift/additions.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { findDriftWithDefaults } from "../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

/**
 * The paths that are known to be additions by this manager, without a dry-run create to rule out
 * defaults.
 */
function certainAdditions(manager: string, lastApplied: string | undefined): readonly string[] {
  const annotations: JsonObject = lastApplied === undefined ? {} : { [LAST_APPLIED]: lastApplied };
  const live = withManagedFields(
    { metadata: { labels: { a: "1" }, annotations }, spec: { explicit: 1, defaulted: 2 } },
    [
      rawEntry("lockstep/Apply", { "f:spec": { "f:git": {} } }),
      rawEntry(manager, {
        "f:metadata": { "f:labels": { "f:a": {} } },
        "f:spec": { "f:explicit": {}, "f:defaulted": {} },
      }),
    ],
  );
  const { found } = findDriftWithDefaults({ live, desired: { spec: { git: 1 } } });
  return found
    .filter(({ drift }) => drift.class === "added")
    .filter((each) => isCertainlyAdded(each, live))
    .map(({ drift }) => drift.path);
}

test.each([
  {
    what: "for a client-side apply, labels and the fields in its annotation are certain",
    manager: "kubectl-client-side-apply",
    lastApplied: '{"spec":{"explicit":1}}',
    paths: ["/metadata/labels/a", "/spec/explicit"],
  },
  {
    what: "for a client-side apply without its annotation, only labels are certain",
    manager: "kubectl-client-side-apply",
    lastApplied: undefined,
    paths: ["/metadata/labels/a"],
  },
  {
    what: "a malformed annotation counts as missing",
    manager: "kubectl-client-side-apply",
    lastApplied: '{"spec":',
    paths: ["/metadata/labels/a"],
  },
  {
    what: "an annotation that is not an object counts as missing",
    manager: "kubectl-client-side-apply",
    lastApplied: "[]",
    paths: ["/metadata/labels/a"],
  },
  {
    what: "for before-first-apply, only the fields in kubectl's annotation are certain",
    manager: "before-first-apply",
    lastApplied: '{"spec":{"explicit":1}}',
    paths: ["/spec/explicit"],
  },
  ...["kubectl-create", "kubectl-replace"].map((manager) => ({
    what: `for ${manager}, only labels are certain`,
    manager,
    lastApplied: undefined,
    paths: ["/metadata/labels/a"],
  })),
  {
    what: "for any other manager, all its fields are certain",
    manager: "k9s",
    lastApplied: undefined,
    paths: ["/metadata/labels/a", "/spec/defaulted", "/spec/explicit"],
  },
])("$what", ({ manager, lastApplied, paths }) => {
  expect(certainAdditions(manager, lastApplied)).toEqual(paths);
});
