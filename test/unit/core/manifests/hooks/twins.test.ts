import { assert, expect, it } from "vitest";
import type { ParsedManifest } from "../../../../../src/core/manifests/manifest.ts";
import { assembleManifests } from "../../../../../src/core/manifests/parsing/assembly.ts";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";
import { reassemble } from "../../../../../src/core/manifests/parsing/reassembly.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { argoHook, helmHook, hookJob } from "../../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../../support/manifests/kube-manifests.ts";

const OPTIONS = {
  defaultNamespace: "shop",
  scopeOf: () => undefined,
  ownObjects: new Set([]),
};
const NON_HOOK_CONFIG_MAP = configMapManifest("env", {});

function parse(path: string, ...items: readonly JsonObject[]): readonly ParsedManifest[] {
  const parsed = parseFile({
    path,
    text: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  });
  assert(parsed.ok);
  return parsed.value.manifests;
}

function sameNameHook(data: JsonObject): JsonObject {
  return configMapManifest("env", data, { annotations: helmHook("pre-install") });
}

it.each([
  [
    "two non-hook objects beside a hook",
    [NON_HOOK_CONFIG_MAP, NON_HOOK_CONFIG_MAP, sameNameHook({})],
  ],
  ["two PreSync hooks", [hookJob("a", argoHook("PreSync")), hookJob("a", argoHook("PreSync"))]],
])("rejects %s with the same name", (_, items) => {
  expect(JSON.stringify(assembleManifests(parse("all.json", ...items), OPTIONS))).toContain(
    "is already defined",
  );
});

it("a non-hook Job keeps its name, and a hook Job of that name is renamed", () => {
  const items = [hookJob("a", helmHook("pre-upgrade")), hookJob("a", {})];
  expect(assembleManifests(parse("all.json", ...items), OPTIONS)).toMatchObject({
    value: {
      manifests: [{ id: { name: "a" } }, { id: { name: "a-pre" }, hook: { phase: "pre" } }],
    },
  });
});

it("an edit of a hook is not reassembled incrementally if another file has an object of the same name", () => {
  const before = parse("hook.json", sameNameHook({}));
  const base = assembleManifests([...before, ...parse("main.json", NON_HOOK_CONFIG_MAP)], OPTIONS);
  assert(base.ok);
  const after = parse("hook.json", sameNameHook({ a: "b" }));
  expect(reassemble(base.value, { before, after }, OPTIONS)).toBeUndefined();
});
