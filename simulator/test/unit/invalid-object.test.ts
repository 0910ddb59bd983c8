import { expect, test } from "vitest";
import { type FieldError, formatFieldError, invalidObject } from "../../src/base/field-error.ts";

const detail = "some detail";

test.each([
  [{ kind: "required", detail: "" }, "Required value"],
  [{ kind: "required", value: "x", detail }, "Required value: some detail"],
  [{ kind: "invalid", value: 'a"b', detail }, String.raw`Invalid value: "a\"b": some detail`],
  [
    { kind: "invalid", value: "\u0001\u0007\u007f", detail },
    String.raw`Invalid value: "\x01\a\x7f": some detail`,
  ],
  [
    { kind: "invalid", value: { b: 1, a: [true] }, detail },
    'Invalid value: {"b":1,"a":[true]}: some detail',
  ],
  [{ kind: "invalid", value: -3, detail }, "Invalid value: -3: some detail"],
  [{ kind: "invalid", detail }, "Invalid value: null: some detail"],
  [
    { kind: "immutable", value: "x", detail: "field is immutable" },
    'Invalid value: "x": field is immutable',
  ],
  [
    { kind: "not-supported", value: "x", detail: "", supported: ["a", "b"] },
    'Unsupported value: "x": supported values: "a", "b"',
  ],
  [{ kind: "not-supported", value: "x", detail: "" }, 'Unsupported value: "x"'],
  [{ kind: "forbidden", value: "x", detail }, "Forbidden: some detail"],
  [{ kind: "duplicate", value: "x", detail: "" }, 'Duplicate value: "x"'],
  [
    { kind: "too-long", value: "x", detail: "may not be more than 1 bytes" },
    "Too long: may not be more than 1 bytes",
  ],
  [
    { kind: "too-many", value: 3, detail: "must have at most 2 items" },
    "Too many: 3: must have at most 2 items",
  ],
  [{ kind: "not-found", value: "x", detail: "" }, 'Not found: "x"'],
] as const satisfies readonly (readonly [Omit<FieldError, "field">, string])[])(
  "formats %j like the real server",
  (fieldError, text) => {
    expect(formatFieldError({ ...fieldError, field: "spec" })).toBe(text);
  },
);

test("a duplicate error appears once in the message and twice in the causes", () => {
  const fieldError: FieldError = { kind: "required", field: "spec.a", detail: "" };
  const otherError: FieldError = { kind: "forbidden", field: "spec.b", detail };
  const object = { group: "apps", kind: "Deployment", name: "web" };
  const duplicateError = invalidObject(object, [fieldError, fieldError]);
  expect([duplicateError.code, duplicateError.message, duplicateError.details?.["causes"]]).toEqual(
    [
      422,
      'Deployment.apps "web" is invalid: spec.a: Required value',
      [
        { reason: "FieldValueRequired", message: "Required value", field: "spec.a" },
        { reason: "FieldValueRequired", message: "Required value", field: "spec.a" },
      ],
    ],
  );
  expect(invalidObject(object, [fieldError, otherError, fieldError]).message).toBe(
    'Deployment.apps "web" is invalid: [spec.a: Required value, spec.b: Forbidden: some detail]',
  );
});
