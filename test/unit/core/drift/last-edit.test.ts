import { describe, expect, test } from "vitest";
import { findUser, readLastEdit } from "../../../../src/core/drift/last-edit.ts";
import { fieldPath } from "../../../../src/core/drift/ownership/fields/path.ts";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";

const MARK_FIELDS = { "f:metadata": { "f:annotations": { [`f:${CONTROL_KEYS.lastEdit}`]: {} } } };

/** An entry that owns these keys of `data`. */
function entry(manager, keys, overrides = {}) {
  return {
    manager,
    operation: manager === "lockstep" ? "Apply" : "Update",
    time: "2026-01-01T00:00:00Z",
    fieldsV1: { "f:data": Object.fromEntries([...keys].map((key) => [`f:${key}`, {}])) },
    ...overrides,
  };
}

/** The entries of an object in which Lockstep and kubectl own these keys. */
function owners(own, edited = "") {
  return [entry("lockstep", own), entry("kubectl", edited)].filter(
    (_, index) => [own, edited][index] !== "",
  );
}

function liveOf(mark, managedFields) {
  const text = typeof mark === "string" ? mark : JSON.stringify(mark);
  return { metadata: { annotations: { [CONTROL_KEYS.lastEdit]: text }, managedFields } };
}

describe("the user of a drift", () => {
  const data = { a: "1", b: "2" };

  test.each([
    ["a changed value", "changed data.a", owners("ab"), owners("b", "a"), "alice"],
    ["a co-owned value", "changed data.a", owners("ab", "a"), owners("b", "a"), "alice"],
    ["an earlier change", "changed data.a", owners("b", "a"), owners("", "ab"), undefined],
    ["a value without an owner", "changed data.a", owners("ab"), owners("b"), undefined],
    ["a pure removal", "removed data.a", owners("ab"), owners("b"), "alice"],
    ["an earlier removal", "removed data.a", owners("b"), owners("", "b"), undefined],
    ["a map removed at once", "removed data", owners("ab"), [], "alice"],
    ["a map removed in two writes", "removed data", owners("b"), [], undefined],
    ["an addition", "added data.c", owners("ab"), owners("ab", "c"), "alice"],
    ["an earlier addition", "added data.c", owners("ab", "c"), owners("ab", "cd"), undefined],
    ["shared ownership", "coowned ", owners("ab"), owners("ab", "a"), undefined],
  ])("%s", (...row) => {
    const [, text, before, after, user] = row;
    const [kind, path] = text.split(" ");
    const drift = { class: kind, desired: path === "data" ? data : "1" };
    const parsedPath = path === "" ? [] : fieldPath(path.split("."));
    const edit = readLastEdit(liveOf({ user: "alice", before, after }, after), "lockstep");
    expect(findUser({ drift, parsedPath }, edit)).toBe(user);
  });
});

describe("a mark", () => {
  const after = owners("b", "a");
  const mark = { user: "alice", before: owners("ab"), after };
  const status = { subresource: "status" };
  const statusWriter = entry("program", "", { ...status, fieldsV1: MARK_FIELDS });

  test.each([
    ["the entries that it recorded", after, "alice"],
    ["a later write of the status", [...after, entry("controller", "s", status)], "alice"],
    ["a later removal", owners("", "a"), undefined],
    ["a later write", [after[0], { ...after[1], time: "2026-01-01T00:00:01Z" }], undefined],
    ["a client that wrote it", [...after, entry("x", "", { fieldsV1: MARK_FIELDS })], undefined],
    ["a client that wrote it through the status", [...after, statusWriter], undefined],
  ])("beside %s", (_, entries, user) => {
    expect(readLastEdit(liveOf(mark, entries), "lockstep")?.user).toBe(user);
  });

  test("that lists its own write through the status does not count", () => {
    const entries = [...after, statusWriter];
    expect(readLastEdit(liveOf({ ...mark, after: entries }, entries), "lockstep")).toBeUndefined();
  });

  test.each(["alice", "null", '{"user":"alice"}', { ...mark, user: "" }, { ...mark, user: 1 }])(
    "with the text %j does not count",
    (text) => {
      expect(readLastEdit(liveOf(text, after), "lockstep")).toBeUndefined();
    },
  );
});
