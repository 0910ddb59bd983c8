import { expect, test } from "vitest";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const RULES = [
  "{ manager: exact }",
  '{ manager: "prefix-*" }',
  '{ manager: "/^(blue|green)-[0-9]$/" }',
  "{ manager: applier, operation: Apply }",
  "{ manager: of-kind, kinds: [Service] }",
  "{ manager: of-path, paths: [/metadata/annotations/of-path] }",
];

/** Field managers that each add an annotation with their own name, by Update. */
const UPDATERS = ["exact", "exact-not", "prefix-a", "prefix", "blue-1", "blue-10", "applier"];

describeReal("Allow rules", () => {
  test("rules match by name, prefix, expression, operation, kind and path, and all other additions are reverted", async () => {
    const stack = await openTestStack({ config: [`ownership: { allow: [${RULES.join(", ")}] }`] });
    const objects = [configMapManifest("a", { one: "1" }), service("a")];
    const [configMap, web] = objects.map((each) => addressIn(stack.namespace, each));
    if (configMap === undefined || web === undefined) throw new Error("expected two targets");
    await stack.commit(manifestFiles(...objects));
    await stack.pass();
    for (const fieldManager of UPDATERS) {
      const merge = { metadata: { annotations: { [fieldManager]: "1" } } };
      await admin().patch(configMap, { merge }, { fieldManager });
    }
    const { apiVersion, kind, ...metadata } = configMap;
    const applied = { apiVersion, kind, metadata: { ...metadata, annotations: { applied: "1" } } };
    await admin().apply(applied, { fieldManager: "applier" });
    const ofPath = { metadata: { annotations: { "of-path": "1", beside: "1" } } };
    await admin().patch(configMap, { merge: ofPath }, { fieldManager: "of-path" });
    for (const target of [configMap, web]) {
      const merge = { metadata: { annotations: { "of-kind": "1" } } };
      await admin().patch(target, { merge }, { fieldManager: "of-kind" });
    }
    await untilWatchDelivers(stack, configMap, web);

    await stack.pass();

    expect(await foreignAnnotationKeys(configMap)).toEqual([
      "applied",
      "blue-1",
      "exact",
      "of-path",
      "prefix-a",
    ]);
    expect(await foreignAnnotationKeys(web)).toEqual(["of-kind"]);
  });
});

async function foreignAnnotationKeys(
  target: ReturnType<typeof addressIn>,
): Promise<readonly string[]> {
  const annotations = objectAt(await admin().get(target), "metadata", "annotations") ?? {};
  return Object.keys(annotations)
    .filter((key) => !key.startsWith("lockstep.dev/"))
    .toSorted();
}
