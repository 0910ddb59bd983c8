import * as fc from "fast-check";
import { test } from "vitest";
import { scanJson } from "../../simulator/src/requests/body/json-scan.ts";
import {
  applyJsonPatch,
  type PatchOperation,
} from "../../simulator/src/requests/patch/json-patch.ts";
import { mergePatch } from "../../simulator/src/requests/patch/patch-formats.ts";
import { isJsonEqual, isJsonObject, type Json } from "../../src/core/model/object/json.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const TOKENS = '{ } [ ] " : , 0 1 - + . e \\ u a t r l s n'.split(" ");

const { value: json } = fc.letrec<{ value: Json; list: Json; object: Json }>((tie) => ({
  value: fc.oneof(
    { depthSize: "small" },
    fc.constantFrom(null, true, false, 0, -1, 1.5, "", "a", "é"),
    tie("list"),
    tie("object"),
  ),
  list: fc.array(tie("value"), { maxLength: 4 }),
  object: fc.dictionary(fc.constantFrom("a", "b", "c/d", "~", "__proto__", ""), tie("value")),
}));
const key = fc.string({ unit: fc.constantFrom("a", "/", "~", "0", "1", "_") });

test("a merge patch is idempotent, and adds no null to an object", async () => {
  await fc.assert(
    fc.property(json, json, (target, patch) => {
      const patched = mergePatch(target, patch);
      const addsNoNull = !isJsonObject(patch) || hasNull(target) || !hasNull(patched);
      return addsNoNull && isJsonEqual(mergePatch(patched, patch), patched);
    }),
  );
});

test("an empty merge patch changes nothing, and a patch without nulls merged into {} equals itself", async () => {
  await fc.assert(
    fc.property(fc.dictionary(key, json), (object) => {
      const isReproduced = hasNull(object) || isJsonEqual(mergePatch({}, object), object);
      return isReproduced && isJsonEqual(mergePatch(object, {}), object);
    }),
  );
});

test("a JSON patch adds a value, and removing it restores the original", async () => {
  await fc.assert(
    fc.property(fc.dictionary(key, json), key, json, (object, name, value) => {
      const withoutKey = Object.fromEntries(
        Object.entries(object).filter(([each]) => each !== name),
      );
      const path = pointer("inner", name);
      const document = { inner: withoutKey };
      const added = applyJsonPatch(document, [
        operation("add", { path, value }),
        operation("test", { path, value }),
      ]);
      return isJsonEqual(applyJsonPatch(added, [operation("remove", { path })]), document);
    }),
  );
});

test("moving an item of a list there and back changes nothing", async () => {
  await fc.assert(
    fc.property(fc.array(json, { minLength: 1 }), fc.nat(), fc.nat(), (list, a, b) => {
      const from = `/list/${String(a % list.length)}`;
      const path = `/list/${String(b % list.length)}`;
      const moved = applyJsonPatch({ list }, [
        operation("move", { from, path }),
        operation("move", { from: path, path: from }),
      ]);
      return isJsonEqual(moved, { list });
    }),
  );
});

test("the JSON scanner rejects a string exactly when it is not JSON", async () => {
  const corruptedJson = fc
    .tuple(fc.json(), fc.nat(), fc.constantFrom(...TOKENS))
    .map(([text, at, token]) => {
      const position = at % (text.length + 1);
      return text.slice(0, position) + token + text.slice(position);
    });
  const text = fc.oneof(fc.json(), fc.string({ unit: fc.constantFrom(...TOKENS) }), corruptedJson);
  await fc.assert(
    fc.property(text, (input) => {
      const { error } = scanJson(input, { withOffsets: false });
      return (error === undefined) === isJson(input);
    }),
    propertyRuns(150),
  );
});

function operation(op: string, fields: Partial<PatchOperation>): PatchOperation {
  return { op, path: undefined, from: undefined, value: undefined, ...fields };
}

function pointer(...steps: readonly string[]): string {
  return steps.map((step) => `/${step.replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");
}

/** Whether the value is null or has a null in its nested objects. */
function hasNull(value: Json): boolean {
  return value === null || (isJsonObject(value) && Object.values(value).some(hasNull));
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
