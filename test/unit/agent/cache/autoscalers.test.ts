import { describe, expect, test } from "vitest";
import { Autoscalers } from "../../../../src/agent/cache/autoscalers.ts";
import { indexRevision } from "../../../../src/agent/cache/revision-index.ts";
import { kindKey } from "../../../../src/core/model/object/object-id.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { manifest, yaml } from "../../../support/plan/graph-builders.ts";
import { desiredOf } from "../../../support/plan/snapshot-builder.ts";

const KEDA = "ScaledObject.keda.sh";
const HPA = "HorizontalPodAutoscaler.autoscaling";
const WEB = manifest("Deployment.apps/shop/web", { spec: "{}" });

const KEDA_OWNED_HPA = yaml(`
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata:
  name: keda-hpa-web
  namespace: shop
  uid: u
  resourceVersion: "1"
  ownerReferences: [{ apiVersion: keda.sh/v1alpha1, kind: ScaledObject, name: web, uid: s }]
`);

interface Fixture extends FakeStack {
  readonly autoscalers: Autoscalers;
  /** The kinds that were looked up in discovery. */
  readonly lookedUpKinds: readonly string[];
  /** Selects and starts the watches, as a pass does. */
  selectWatches(...manifests: readonly (typeof WEB)[]): Promise<readonly string[]>;
}

function openFixture(): Fixture {
  const fake = openFakeStack();
  const { cluster, reconciler } = fake;
  const lookedUpKinds: string[] = [];
  const find = cluster.findKind.bind(cluster);
  cluster.findKind = async (kind) => {
    lookedUpKinds.push(kindKey(kind));
    return find(kind);
  };
  cluster.unservedKinds.add(KEDA);
  const autoscalers = new Autoscalers(cluster, reconciler.cache.watches);
  return {
    ...fake,
    autoscalers,
    lookedUpKinds,
    async selectWatches(...manifests) {
      const selections = await autoscalers.select(
        indexRevision(desiredOf(manifests), reconciler.setup),
      );
      reconciler.cache.watches.set(selections);
      return selections.map(({ apiVersion, kind, namespace }) =>
        [apiVersion, kind, namespace].join(" "),
      );
    },
  };
}

const HPA_WATCH = "autoscaling/v1 HorizontalPodAutoscaler shop";

describe("Autoscalers", () => {
  test("watches autoscalers in the workloads' namespaces, and looks up an unserved kind once", async () => {
    const fixture = openFixture();
    const boat = manifest("Boat.sea.example/port/b", { spec: "{replicas: 2}" });
    expect(await fixture.selectWatches(WEB, boat, manifest("ConfigMap/other/a"))).toEqual([
      HPA_WATCH,
      "autoscaling/v1 HorizontalPodAutoscaler port",
    ]);
    await fixture.selectWatches(WEB, boat);
    expect(fixture.lookedUpKinds).toEqual([HPA, KEDA]);
  });

  test("a stack without scalable objects looks up no kind", async () => {
    const fixture = openFixture();
    expect(await fixture.selectWatches(manifest("ConfigMap/shop/a"))).toEqual([]);
    expect(fixture.lookedUpKinds).toEqual([]);
  });

  test("looks up KEDA again when an autoscaler that KEDA owns appears", async () => {
    const fixture = openFixture();
    await fixture.selectWatches(WEB);
    fixture.cluster.unservedKinds.delete(KEDA);
    expect(await fixture.selectWatches(WEB)).toEqual([HPA_WATCH]);
    fixture.cluster.put(KEDA_OWNED_HPA);
    expect(await fixture.selectWatches(WEB)).toEqual([HPA_WATCH, "keda.sh/v1 ScaledObject shop"]);
    expect(fixture.lookedUpKinds).toEqual([HPA, KEDA, KEDA]);
  });

  test("reports the namespace of a list that never succeeded", async () => {
    const fixture = openFixture();
    fixture.cluster.unlistableKinds.add(HPA);
    await fixture.selectWatches(WEB);
    const { live, listFailed } = fixture.autoscalers.read();
    expect([live, [...listFailed.keys()]]).toEqual([[], ["shop"]]);
  });
});
