import { expect, test } from "vitest";
import { findUnmanagedPaths } from "../../../../../src/core/drift/unmanaged/detection.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../../src/core/model/object/live-object.ts";
import { deployment } from "../../../../support/manifests/kube-manifests.ts";

const INPUTS = { autoscalers: new Map(), autoscalerListErrors: new Map(), nowMs: 0 };
const RULE = { kinds: [], names: [], manager: undefined, untilMs: undefined, driftOnly: true };
const ALL = "/spec/template/spec/containers/*/resources";
const OF_WEB = "/spec/template/spec/containers/[name=web]/resources";

function container(name: string, memory?: string, image = "web:1"): JsonObject {
  return { name, image, ...(memory !== undefined && { resources: { limits: { memory } } }) };
}

const [WEB, PROXY] = [container("web", "128Mi"), container("proxy", "64Mi")];

test.each([
  [ALL, "changes only an image", [container("web", "128Mi", "web:2"), PROXY], true],
  [ALL, "reorders the items", [PROXY, WEB], true],
  [ALL, "adds an item without the field", [WEB, PROXY, container("log")], true],
  [ALL, "changes the value in one item", [WEB, container("proxy", "1Gi")], false],
  [ALL, "removes the value", [container("web"), PROXY], false],
  [ALL, "renames an item", [container("app", "128Mi"), PROXY], false],
  [OF_WEB, "changes another item", [WEB, container("proxy", "1Gi")], true],
  [OF_WEB, "changes that item", [container("web", "512Mi"), PROXY], false],
  ["/spec/template/spec/containers/*/res*", "changes it", [container("web", "1Gi"), PROXY], false],
])("a driftOnly rule for %s, when Git %s", (path, _title, containers, isIgnored) => {
  const body = deployment("web", { pod: { containers } });
  const appliedBody = deployment("web", { pod: { containers: [WEB, PROXY] } });
  const object = { id: idOf(body), body, appliedBody, live: undefined };
  const { paths } = findUnmanagedPaths(object, { ...INPUTS, ignore: [{ ...RULE, path }] });
  expect(paths.map((each) => each.path)).toEqual(isIgnored ? [path] : []);
});
