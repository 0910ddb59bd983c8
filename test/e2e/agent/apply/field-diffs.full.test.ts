import { type ExpectStatic, test } from "vitest";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { type ObjectDiff } from "../../../../src/core/state/status/status-document.ts";
import { type Random, seededRandom } from "../../../property/simulation/random.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import { manifestText } from "../../../support/manifests/manifest-text.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const SEEDS = Array.from({ length: suiteSize({ sample: 1, soak: 20 }) }, (_, seed) => seed);
const ROUNDS = suiteSize({ sample: 2, soak: 5 });

function randomMap(random: Random): Record<string, string> {
  return Object.fromEntries(
    ["a", "b", "c"]
      .filter(() => random.chance(0.6))
      .map((key) => [key, random.pick(["red", "blue"])]),
  );
}

function randomApp(name: string, random: Random, annotations: JsonObject): JsonObject {
  const container = {
    name: "web",
    image: random.pick(["web:1", "web:2"]),
    env: Object.entries(randomMap(random)).map(([key, value]) => ({ name: key, value })),
    resources: { requests: { cpu: random.pick(["0.1", "100m", "0.2"]) } },
  };
  const containers = random.chance(0.3)
    ? [container, { name: "side", image: "side:1" }]
    : [container];
  return deployment(name, {
    metadata: { labels: randomMap(random), annotations },
    spec: { replicas: 0, ...(random.chance(0.5) && { revisionHistoryLimit: 3 }) },
    pod: random.chance(0.6) ? { containers } : {},
  });
}

function randomObjects(random: Random): JsonObject[] {
  return [
    randomApp("db", random, {}),
    randomApp("web", random, { "lockstep.dev/after": "Deployment.apps/db" }),
    service("web", {
      selector: { app: "web", ...randomMap(random) },
      sessionAffinity: random.pick(["None", "ClientIP"]),
    }),
    configMapManifest("always", { keep: "1", ...randomMap(random) }),
    ...["one", "two"]
      .filter(() => random.chance(0.6))
      .map((name) => configMapManifest(name, randomMap(random))),
  ];
}

/** Lists every scalar with its path, without using the product's diff code. */
function scalarsByPath(value: Json | undefined, path: string): [string, Json][] {
  if (Array.isArray(value)) {
    return value.flatMap((item, index) =>
      scalarsByPath(item, `${path}/${item.name ? `[name=${item.name}]` : index}`),
    );
  }
  if (isJsonObject(value)) {
    return Object.entries(value).flatMap(([key, each]) =>
      scalarsByPath(each, `${path}/${key.replaceAll("/", "~1")}`),
    );
  }
  const isBookkeeping = /^\/status|^\/metadata\/(?!labels|annotations)|~1revision$/.test(path);
  return value === undefined || isBookkeeping ? [] : [[path, value]];
}

/**
 * Applies a diff to an object's scalars, and asserts that the diff's old values match the live
 * ones.
 */
function applyDiff(
  old: JsonObject | undefined,
  diff: ObjectDiff | undefined,
  expect: ExpectStatic,
): Map<string, Json> {
  const predicted = new Map(scalarsByPath(old, ""));
  for (const field of diff?.fields ?? []) {
    expect(field.before).not.toEqual(field.after);
    for (const [path, value] of scalarsByPath(field.before, field.path)) {
      expect(predicted.get(path), path).toBe(value);
      predicted.delete(path);
    }
    for (const [path, value] of scalarsByPath(field.after, field.path)) predicted.set(path, value);
  }
  return predicted;
}

function templateOf(object: JsonObject): string {
  return JSON.stringify(object.spec?.template);
}

describeReal("The diff of a plan equals what the following sync changes", () => {
  test.concurrent.for(SEEDS)(
    "seed %i",
    { timeout: 120_000 },
    async (seed, { expect, onTestFinished }) => {
      const random = seededRandom(seed);
      const stack = await openTestStack({ registerCleanup: onTestFinished });
      const { namespace } = stack;
      const allManifests = [
        deployment("db"),
        deployment("web"),
        service("web"),
        ...["always", "one", "two"].map((name) => configMapManifest(name, {})),
      ];
      async function readLiveObjects() {
        return Promise.all(
          allManifests.map(async (each) => admin().find(addressIn(namespace, each))),
        );
      }
      for (let round = 0; round <= ROUNDS; round += 1) {
        if (round > 0 && random.chance(0.6)) {
          const edit = {
            spec: { minReadySeconds: 1, template: { spec: { nodeSelector: { by: "hand" } } } },
          };
          await admin().patch(
            addressIn(namespace, deployment(random.pick(["db", "web"]))),
            { merge: edit },
            { fieldManager: "kubectl-edit" },
          );
        }
        await stack.commit({ "all.yaml": manifestText(...randomObjects(random)) });
        const before = await readLiveObjects();
        const previewAgent = await openTestStack({
          reuseFrom: stack,
          registerCleanup: onTestFinished,
        });
        const plan = await previewStack(previewAgent.reconciler, { hasDiffs: true });
        expect(await stack.sync(60_000)).toMatchObject({
          inSync: true,
          // `refusals` lists the errors of rejected manifests and requests.
          refusals: [],
          problems: [],
        });
        const after = await readLiveObjects();
        for (const [index, object] of allManifests.entries()) {
          const id = idIn(namespace, object);
          const [old, current] = [before[index], after[index]];
          const { diff, restartsPods = false } = plan.objects.find((each) => each.id === id) ?? {};
          const predicted = applyDiff(old, diff, expect);
          const existsBeforeAndAfter = old !== undefined && current !== undefined;
          expect(
            {
              isNew: diff?.isNew === true,
              isPruned: plan.orphans.some((each) => each.id === id && each.action !== "keep"),
              restartsPods,
              fields: existsBeforeAndAfter && predicted,
            },
            `${id} in round ${round}`,
          ).toEqual({
            isNew: !existsBeforeAndAfter && current !== undefined,
            isPruned: !existsBeforeAndAfter && old !== undefined,
            restartsPods: existsBeforeAndAfter && templateOf(old) !== templateOf(current),
            fields: existsBeforeAndAfter && new Map(scalarsByPath(current, "")),
          });
        }
      }
    },
  );
});
