import { expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  manifestFiles,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { widgetDefinition } from "../../../support/manifests/widget-definition.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

/** Fields that were set by hand and that Git does not have. */
const MANUAL_FIELDS = { externalIPs: ["192.0.2.1"], sessionAffinity: "ClientIP" };

/** A CRD whose `singular`, `listKind` and conversion the server fills in. */
function widgetCrd(group: string, names: JsonObject): JsonObject {
  const { status: _, spec, ...rest } = widgetDefinition();
  return {
    ...rest,
    metadata: { name: `widgets.${group}` },
    spec: {
      ...(isJsonObject(spec) ? spec : {}),
      group,
      names: { plural: "widgets", kind: "Widget", ...names },
    },
  };
}

describeReal("The first sync of a manually created object", () => {
  test.each(
    sampleRows(
      [
        {
          how: "kubectl apply",
          create: async (body: JsonObject, namespaceFlag: string) =>
            runKubectl(["apply", "--filename=-", namespaceFlag], { input: JSON.stringify(body) }),
        },
        {
          how: "kubectl create and replace",
          create: async (body: JsonObject, namespaceFlag: string) => {
            await runKubectl(["create", "--filename=-", namespaceFlag], {
              input: JSON.stringify(body),
            });
            await runKubectl(["replace", "--filename=-", namespaceFlag], {
              input: JSON.stringify(withMetadata(body, { labels: { replaced: "yes" } })),
            });
          },
        },
        {
          how: "an Update named lockstep",
          create: async (body: JsonObject, namespaceFlag: string) => {
            const [, namespace = ""] = namespaceFlag.split("=");
            await admin().create(
              { ...body, metadata: { name: textAt(body, "metadata", "name") ?? "", namespace } },
              { fieldManager: "lockstep" },
            );
          },
        },
      ],
      ({ how }) => how === "kubectl apply",
    ),
  )(
    "a field set by $how that Git lacks is removed, and server-allocated values stay",
    async ({ create }) => {
      const stack = await openTestStack();
      const web = service("web", { type: "NodePort" });
      const target = addressIn(stack.namespace, web);
      await create(
        service("web", { type: "NodePort", ...MANUAL_FIELDS }),
        `--namespace=${stack.namespace}`,
      );
      const before = await admin().get(target);
      await stack.commit(manifestFiles(web));

      const status = await stack.sync();

      const after = await admin().get(target);
      expect(after["spec"]).toMatchObject({ sessionAffinity: "None" });
      expect(valueAt(after, "spec", "externalIPs")).toBeUndefined();
      for (const path of [["clusterIP"], ["ports", 0, "nodePort"], ["ipFamilies"]]) {
        expect(valueAt(after, "spec", ...path)).toEqual(valueAt(before, "spec", ...path));
      }
      expect(valueAt(after, "metadata", "labels", "replaced")).toBeUndefined();
      expect(status.inSync).toBe(true);
    },
  );

  // Lockstep finds the server's defaults by a dry-run create under another name. That fails for a
  // CRD, whose name must be `<plural>.<group>`.
  test("for a kind that cannot be dry-run under another name, kubectl's fields are removed and defaults are not drift", async () => {
    const stack = await openTestStack();
    const group = `${stack.namespace}.example.com`;
    const body = widgetCrd(group, { shortNames: ["wd"] });
    await runKubectl(["apply", "--filename=-"], { input: JSON.stringify(body) });
    await stack.commit(manifestFiles(widgetCrd(group, {})));

    const status = await stack.sync();

    const after = await admin().get(objectAddressOf(body));
    expect(valueAt(after, "spec", "names")).toMatchObject({ singular: "widget" });
    expect(valueAt(after, "spec", "names", "shortNames")).toBeUndefined();
    expect(status.drift.filter((each) => each.class === "added").map(({ path }) => path)).toEqual([
      "/spec/names/shortNames",
    ]);
  });
});
