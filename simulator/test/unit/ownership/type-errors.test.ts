import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { WIDGET, widget } from "../../../../test/support/ownership/tracked-kinds.ts";
import { findTypeErrors } from "../../../src/ownership/values/type-errors.ts";

// In the Widget schema, `tags` is a set, and `items`, `ports` and `pairs` are keyed lists. The
// messages are those of the real server, which prints values in Go's notation.
const { schema } = WIDGET;

describe("findTypeErrors", () => {
  const noKey = "associative list with keys has an element that omits all key fields";
  const noDefault = "(and doesn't have default values for any key fields)";
  test.each<{ spec: JsonObject | string; expected: readonly string[] }>([
    { spec: { title: "a", replicas: 1.5, flag: null, port: "http", open: [{}] }, expected: [] },
    { spec: "x", expected: [".spec: expected map, got &{x}"] },
    { spec: { foo: 1, zoo: 1 }, expected: [".spec.foo: field not declared in schema"] },
    {
      spec: { replicas: "x" },
      expected: [".spec.replicas: expected numeric (int or float), got string"],
    },
    {
      spec: { replicas: [1] },
      expected: [".spec.replicas: expected numeric (int or float), got []interface {}"],
    },
    {
      spec: { flag: { b: [1, null], a: "x" } },
      expected: [".spec.flag: expected boolean, got &{map[a:x b:[1 <nil>]]}"],
    },
    {
      spec: { title: { b: ["x", null, 1e21], a: {} } },
      expected: [
        `.spec.title: expected string, got &value.valueUnstructured{Value:map[string]interface {}{"a":map[string]interface {}{}, "b":[]interface {}{"x", interface {}(nil), 1e+21}}}`,
      ],
    },
    { spec: { tags: { a: 1 } }, expected: [".spec.tags: expected list, got &{map[a:1]}"] },
    {
      spec: { tags: ["a", "a", "a"] },
      expected: [
        `.spec.tags: duplicate entries for key [="a"]`,
        `.spec.tags: duplicate entries for key [="a"]`,
      ],
    },
    {
      spec: { tags: [1] },
      expected: [".spec.tags[=1]: expected string, got &value.valueUnstructured{Value:1}"],
    },
    {
      spec: { tags: [null] },
      expected: [
        ".spec.tags: element 0: associative list without keys has an element that's an explicit null",
      ],
    },
    {
      spec: { tags: ["a", {}] },
      expected: [
        ".spec.tags: element 1: associative list without keys has an element that's a map type",
      ],
    },
    {
      spec: { tags: [[]] },
      expected: [".spec.tags: element 0: not supported: associative list with lists as elements"],
    },
    {
      spec: { items: [{ value: "x" }] },
      expected: [`.spec.items: element 0: ${noKey} ["name"] ${noDefault}`],
    },
    {
      spec: { pairs: [{}] },
      expected: [`.spec.pairs: element 0: ${noKey} ["a" "b"] ${noDefault}`],
    },
    {
      spec: { items: ["x"] },
      expected: [
        ".spec.items: element 0: associative list with keys may not have non-map elements",
      ],
    },
    {
      spec: { items: [null] },
      expected: [".spec.items: element 0: associative list with keys may not have a null element"],
    },
    {
      spec: { ports: [{ port: 80 }, { port: 80, protocol: "TCP" }] },
      expected: [`.spec.ports: duplicate entries for key [port=80,protocol="TCP"]`],
    },
    {
      spec: { items: [{ name: "a", zoo: 1 }, { name: 2 }], list: [1] },
      expected: [
        `.spec.items[name="a"].zoo: field not declared in schema`,
        `.spec.items[name=2].name: expected string, got &value.valueUnstructured{Value:2}`,
        `.spec.list[0]: expected string, got &value.valueUnstructured{Value:1}`,
      ],
    },
  ])("for the spec $spec, reports $expected", ({ spec, expected }) => {
    expect(findTypeErrors(widget(spec), schema, { isLive: false })).toEqual(expected);
  });

  test("tolerates duplicates and unknown fields in a live object", () => {
    const live = widget({ tags: ["a", "a"], foo: 1 });
    expect(findTypeErrors(live, schema, { isLive: true })).toEqual([]);
  });
});
