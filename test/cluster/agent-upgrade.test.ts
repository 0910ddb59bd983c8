import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, test } from "vitest";
import { type JsonObject, listAt, textAt } from "../../src/core/model/object/json.ts";
import {
  EARLIER_RELEASE,
  earlierAgentImage,
  extractEarlierRelease,
  IMAGES,
} from "./images/built-images.ts";
import { BUILD_TIMEOUT_MS } from "./images/engine.ts";
import { openScenario } from "./support/scenario.ts";
import { configMap, deployment, imageOf, settled, valueOf } from "./support/shop.ts";

let archive = "";
beforeAll(async () => {
  archive = await earlierAgentImage();
}, BUILD_TIMEOUT_MS);

test(`an upgrade from the image and chart of ${EARLIER_RELEASE} restarts no workload's pod`, async (context) => {
  const { expect } = context;
  const scenario = await openScenario("earlier", context);
  const { cluster, namespace, repository, source } = scenario;
  await cluster.loadImage(archive);
  const folder = await mkdtemp(join(cluster.access.folder, "release-"));
  await extractEarlierRelease(folder, "charts");
  await cluster.api.create({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name: "db", labels: { "lockstep.dev/watched-by": "lockstep" } },
    stringData: { PASSWORD: "first" },
  });
  const annotations = { "lockstep.dev/after": "Deployment.apps/db@lockstep" };
  const first = await repository.commit({
    "db.yaml": deployment("db", { version: "1.4.0", secret: "db" }),
    "api.yaml": deployment("api", { version: "1.4.0", annotations }),
    "map.yaml": configMap("app", "first"),
  });
  const stacks = [{ name: "shop", source }];
  const chart = join(folder, "charts/lockstep");
  await scenario.install({ stacks, image: IMAGES.earlierAgent, chart });
  await scenario.inSync("shop", first);
  const earlier = await scenario.agentPod();
  expect(imageOf(earlier)).toBe(IMAGES.earlierAgent);
  const before = await settled(cluster, namespace, 2, "1.4.0");

  await scenario.install({ stacks });
  expect(imageOf(await scenario.agentPod(earlier))).toBe(IMAGES.agent);
  // Only the new agent can apply this commit, and it then releases whatever the upgrade has held.
  await scenario.inSync("shop", await repository.commit({ "map.yaml": configMap("app", "next") }));
  expect(await valueOf(cluster, namespace, "app")).toBe("next");
  expect((await cluster.pods(namespace)).map(containerOf)).toEqual(before.map(containerOf));
});

function containerOf(pod: JsonObject): string | undefined {
  return textAt(listAt(pod, "status", "containerStatuses")[0], "containerID");
}
