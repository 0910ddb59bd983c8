import { describe, expect, test } from "vitest";
import { planObjectRelease, wasReleased } from "../../../../../src/core/drift/ownership/release.ts";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../../../src/core/model/object/json.ts";
import { configMapManifest } from "../../../../support/manifests/kube-manifests.ts";
import { rawEntry, withManagedFields } from "../../../../support/ownership/managed-object.ts";

const TIME = "2030-01-01T00:00:00Z";
const FIELDS = { "f:data": { "f:a": {} } };
const LOCKSTEP_ENTRY = rawEntry("lockstep/Apply", FIELDS);
/** An entry under an earlier name of the agent. */
const OLD_NAME_ENTRY = rawEntry("keel/Apply", FIELDS);
const USER_ENTRY = rawEntry("kubectl-edit", { "f:data": { "f:b": {} } });
const UNPARSABLE_ENTRY = rawEntry("lockstep/Apply", { "?": {} });
const SCALE_ENTRY = rawEntry("lockstep/Apply", FIELDS, { subresource: "scale" });
const RELEASE_MARKER = rawEntry(
  "lockstep-released/Update",
  { "f:metadata": { "f:annotations": { "f:lockstep.dev/released": { ".": {}, ...FIELDS } } } },
  { time: TIME },
);
const OLDER_RELEASE_MARKER = { ...RELEASE_MARKER, time: "2029-01-01T00:00:00Z" };

const WITH_STACK_LABELS = configMapManifest(
  "a",
  { a: "1" },
  {
    labels: { app: "a", "lockstep.dev/stack": "shop", "applyset.kubernetes.io/part-of": "x" },
    annotations: { note: "n", "lockstep.dev/revision": "c0ffee" },
  },
);
const WITHOUT_LABELS = configMapManifest("a", { a: "1" });
/** An object with the labels and annotations that track its Secrets and ConfigMaps. */
const WITH_SOURCE_LABELS = configMapManifest(
  "a",
  { a: "1" },
  {
    labels: { app: "a", "source.lockstep.dev/u1": "true" },
    annotations: {
      "lockstep.dev/seen-0123": "k1.a k1.a",
      "lockstep.dev/version": "1",
      "lockstep.dev/shared": "true",
      "lockstep.dev/hash-inputs": "x",
      "lockstep.dev/filled-by": "[]",
    },
  },
);

/** Summarizes the patch as `-removed key | remaining managers | resourceVersion`. */
function summarizePatch(live: JsonObject): string {
  const patch = planObjectRelease({ live, managers: ["lockstep", "keel"], time: TIME });
  return patch
    .map(({ op, path, value }) => {
      if (op === "remove") return `-${path.split("/").at(-1) ?? ""}`;
      if (path === "/metadata/resourceVersion") return `at ${JSON.stringify(value)}`;
      return listAt({ value: value ?? null }, "value")
        .map((each) => `${textAt(each, "manager")} ${textAt(each, "operation")}`)
        .join(", ");
    })
    .join(" | ");
}

const REMOVED_KEYS =
  "-lockstep.dev~1stack | -applyset.kubernetes.io~1part-of | -lockstep.dev~1revision";

// Releasing an object ends Lockstep's management of it without deleting it. A `lockstep-released`
// entry in managedFields marks it as released. `withManagedFields` sets resourceVersion 7.
describe("planObjectRelease", () => {
  test.each([
    {
      live: withManagedFields(WITH_STACK_LABELS, [LOCKSTEP_ENTRY]),
      expected: `${REMOVED_KEYS} | lockstep-released Update | at "7"`,
    },
    {
      live: withManagedFields(WITH_STACK_LABELS, [LOCKSTEP_ENTRY, USER_ENTRY]),
      expected: `${REMOVED_KEYS} | kubectl-edit Update, lockstep-released Update | at "7"`,
    },
    {
      live: withManagedFields(WITH_SOURCE_LABELS, [LOCKSTEP_ENTRY]),
      expected:
        '-source.lockstep.dev~1u1 | -lockstep.dev~1seen-0123 | -lockstep.dev~1shared | -lockstep.dev~1hash-inputs | lockstep-released Update | at "7"',
    },
    {
      live: withManagedFields(WITHOUT_LABELS, [OLD_NAME_ENTRY, LOCKSTEP_ENTRY]),
      expected: 'lockstep-released Update | at "7"',
    },
    {
      live: withManagedFields(WITHOUT_LABELS, [UNPARSABLE_ENTRY]),
      expected: 'lockstep-released Update | at "7"',
    },
    {
      live: withManagedFields(WITHOUT_LABELS, [SCALE_ENTRY, LOCKSTEP_ENTRY]),
      expected: 'lockstep Apply, lockstep-released Update | at "7"',
    },
    {
      live: withManagedFields(WITH_STACK_LABELS, [USER_ENTRY]),
      expected: `${REMOVED_KEYS} | at "7"`,
    },
    { live: withManagedFields(WITH_STACK_LABELS, []), expected: `${REMOVED_KEYS} | at "7"` },
    { live: withManagedFields(WITHOUT_LABELS, [USER_ENTRY]), expected: "" },
    { live: withManagedFields(WITHOUT_LABELS, [OLDER_RELEASE_MARKER, USER_ENTRY]), expected: "" },
    {
      live: withManagedFields(WITHOUT_LABELS, [OLDER_RELEASE_MARKER, LOCKSTEP_ENTRY]),
      expected: 'lockstep-released Update | at "7"',
    },
  ])("plans the patch $expected", ({ live, expected }) => {
    expect(summarizePatch(live)).toBe(expected);
  });

  test("keeps other entries unchanged, and adds a marker that owns no existing field", () => {
    const live = withManagedFields(WITH_STACK_LABELS, [LOCKSTEP_ENTRY, USER_ENTRY]);
    const patch = planObjectRelease({ live, managers: ["lockstep"], time: TIME });
    const managedFields =
      patch.find(({ path }) => path === "/metadata/managedFields")?.value ?? null;
    expect(managedFields).toEqual([USER_ENTRY, RELEASE_MARKER]);
    const entries = listAt({ list: managedFields }, "list").filter(isJsonObject);
    expect(wasReleased(withManagedFields(WITHOUT_LABELS, entries))).toBe(true);
    expect(wasReleased(withManagedFields(WITHOUT_LABELS, [USER_ENTRY]))).toBe(false);
  });
});
