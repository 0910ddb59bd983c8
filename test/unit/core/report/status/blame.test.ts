import { expect, test } from "vitest";
import type { UnmanagedPath } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { describeBlame } from "../../../../../src/core/report/status/blame.ts";
import { allowRule } from "../../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../../support/ownership/managed-object.ts";
import { rulesOf } from "../../../../support/plan/snapshot-builder.ts";

const ID = { group: "", kind: "ConfigMap", namespace: "shop", name: "c" };

function dataFieldSet(...keys: readonly string[]): JsonObject {
  return { "f:data": Object.fromEntries(keys.map((key) => [`f:${key}`, {}])) };
}

function gitOf(
  desired: JsonObject | undefined,
  unmanaged: readonly UnmanagedPath[] = [],
): Parameters<typeof describeBlame>[0]["git"] {
  return desired === undefined ? undefined : { desired, revision: "c0ffee", unmanaged };
}

/**
 * Formats each owner of a field as `path = value (Git: desired): manager category: explanation`.
 * Among the categories (`standing`), `own` is Lockstep, `legacy` predates Lockstep, `left` is
 * ignored unless Git sets the field, and `released` is a path that Lockstep does not manage.
 * `merged` marks an entry into which the API server merged several old managers.
 */
function blameLines(
  live: JsonObject,
  desiredObject: JsonObject | undefined,
  { id = ID, unmanaged = [] }: { id?: typeof ID; unmanaged?: readonly UnmanagedPath[] } = {},
): readonly string[] {
  const rules = rulesOf({ allow: [allowRule("op", ["/data/tuned"])] });
  const blame = describeBlame({
    id,
    live,
    manifest: undefined,
    git: gitOf(desiredObject, unmanaged),
    rules,
  });
  return blame.fields.flatMap(({ where, value, desired, owners }) =>
    owners.map(({ manager, standing, why, named }) => {
      const gitSuffix = desired === undefined ? "" : ` (Git: ${JSON.stringify(desired)})`;
      const mergedSuffix = named ? "" : ", merged";
      return `${where} = ${JSON.stringify(value)}${gitSuffix}: ${manager}${mergedSuffix} ${standing}: ${why}`;
    }),
  );
}

const live = withManagedFields(
  {
    data: { a: "1", b: "9", inherited: "1", old: "1", tuned: "1", x: "1" },
    metadata: { finalizers: ["f"] },
  },
  [
    rawEntry("lockstep/Apply", dataFieldSet("a", "old")),
    rawEntry("peer/Apply", dataFieldSet("a")),
    rawEntry("op", dataFieldSet("b", "tuned")),
    rawEntry("ancient-changes", dataFieldSet("x")),
    rawEntry("kubectl-client-side-apply", dataFieldSet("inherited")),
    rawEntry("someone", { "f:metadata": { "f:finalizers": { 'v:"f"': {} } } }),
    rawEntry("kubelet", { "f:status": { "f:a": {}, "f:b": {} } }, { subresource: "status" }),
  ],
);

test("lists the owners of each field, Lockstep first, and why each owns it", () => {
  expect(blameLines(live, { data: { a: "1", b: "1" } })).toEqual([
    `data.a = "1": lockstep own: from Git`,
    `data.a = "1": peer foreign: foreign, with the same value as Git`,
    `data.b = "9" (Git: "1"): op foreign: foreign: Git sets it`,
    `data.inherited = "1": kubectl-client-side-apply legacy: predates Lockstep: the next apply takes over the fields that Git sets`,
    `data.old = "1": lockstep own: Lockstep applied it; Git does not set it`,
    `data.tuned = "1": op allowed: allowed: ownership.allow op on /data/tuned`,
    `data.x = "1": ancient-changes, merged foreign: foreign: Git does not set it`,
    `metadata.finalizers[="f"] = "f": someone left: ignored unless Git sets it`,
  ]);
});

test("an unmanaged path names its rule or controller, for every owner", () => {
  const rule = {
    kind: "pattern",
    path: "/data/b",
    by: "ignore",
    controllerOrRule: "ignore /data/b",
  } as const;
  const autoscalerPath = {
    kind: "path",
    path: "/data/a",
    by: "controller",
    controllerOrRule: "HPA/x",
  } as const;
  const desired = { data: { a: "1", b: "1" } };
  const lines = blameLines(live, desired, { unmanaged: [rule, autoscalerPath] });
  expect(lines.slice(0, 3)).toEqual([
    `data.a = "1": lockstep released: unmanaged: HPA/x sets it; the next sync gives up ownership`,
    `data.a = "1": peer released: unmanaged: HPA/x sets it`,
    `data.b = "9" (Git: "1"): op released: unmanaged because of a rule (ignore /data/b)`,
  ]);
});

test("an unmanaged path without an owner is listed with its live value", () => {
  const rule = {
    kind: "pattern",
    path: "/data/*",
    by: "ignore",
    controllerOrRule: "ignore /data/*",
  } as const;
  const git = gitOf({ data: { a: "1", free: "3", gone: "4" } }, [rule]);
  const object = { ...live, data: { a: "1", free: "5" } };
  const blame = describeBlame({ id: ID, live: object, manifest: undefined, git, rules: rulesOf() });
  const sharedFields = { desired: "3", why: "unmanaged because of a rule (ignore /data/*)" };
  expect(blame.unowned).toEqual([
    { ...sharedFields, path: "/data/free", where: "data.free", value: "5" },
    { ...sharedFields, path: "/data/gone", where: "data.gone", value: null, desired: "4" },
  ]);
});

test("fields written through a subresource are counted", () => {
  const blame = describeBlame({
    id: ID,
    live,
    manifest: undefined,
    git: gitOf({}),
    rules: rulesOf(),
  });
  expect(blame.subresources).toMatchObject([
    { manager: "kubelet", subresource: "status", fields: 2 },
  ]);
});

test("the live and desired values of a Secret are masked", () => {
  const secret = withManagedFields({ data: { pin: "aHVudGVyMg==" } }, [
    rawEntry("someone", dataFieldSet("pin")),
  ]);
  const lines = blameLines(
    secret,
    { data: { pin: "aHVudGVyMQ==" } },
    {
      id: { ...ID, kind: "Secret" },
    },
  );
  expect(lines).toEqual([
    `data.pin = "(secret)" (Git: "(secret)"): someone foreign: foreign: Git sets it`,
  ]);
});

test("an object without managedFields is flagged", () => {
  const stripped = describeBlame({
    id: ID,
    live: { data: { a: "1" } },
    manifest: undefined,
    git: gitOf({ data: { a: "1" } }),
    rules: rulesOf(),
  });
  expect(stripped).toMatchObject({ fields: [], isStripped: true, inGit: false });
});
