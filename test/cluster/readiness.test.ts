import { test } from "vitest";
import { addressOf, isReady, until } from "./support/cluster.ts";
import { openScenario } from "./support/scenario.ts";
import { configMap } from "./support/shop.ts";

test("a stack with a wrong token does not make a replaced pod unready", async (context) => {
  const { expect } = context;
  const scenario = await openScenario("one-fails", context);
  const { cluster, agentNamespace, repository, source } = scenario;
  const commit = await repository.commit({
    "shop/map.yaml": configMap("shop", "first"),
    "cart/map.yaml": configMap("cart", "first"),
  });
  await scenario.install({
    stacks: [
      { name: "shop", source: { ...source, path: "shop" } },
      { name: "cart", source: { ...source, path: "cart", tokenEnv: "CART_TOKEN" } },
    ],
    env: { CART_TOKEN: repository.token },
    credentials: { CART_TOKEN: "wrong" },
  });
  await scenario.inSync("shop", commit);
  const [first = {}] = await cluster.pods(agentNamespace);
  await cluster.api.delete({ apiVersion: "v1", kind: "Pod", ...addressOf(first) });

  await scenario.agentPod(first);
  await until("the Service has an endpoint", async () => {
    const { status } = await cluster.proxy(agentNamespace, "services/lockstep:probes", "/readyz");
    return status === 200;
  });
  expect(JSON.stringify(await scenario.status("cart"))).toContain("unauthorized");
});

test("a new pod that can read no source does not replace one that works", async (context) => {
  const { expect } = context;
  const scenario = await openScenario("all-fail", context);
  const { cluster, agentNamespace, repository, source } = scenario;
  const first = await repository.commit({ "map.yaml": configMap("app", "first") });
  const stacks = [{ name: "shop", source }];
  await scenario.install({ stacks });
  await scenario.inSync("shop", first);
  const working = addressOf(await scenario.agentPod());

  const kind = { apiVersion: "v1", kind: "Secret" };
  const { data } = await cluster.api.get({
    ...kind,
    namespace: agentNamespace,
    name: "lockstep-credentials",
  });
  await cluster.api.create({
    ...kind,
    metadata: { namespace: agentNamespace, name: "wrong" },
    data: data ?? {},
    stringData: { GIT_TOKEN: "wrong" },
  });
  await scenario.install({ stacks, set: ["credentials.secretName=wrong"] });
  const failing = await until("the new pod has tried its source", async () => {
    const names = (await cluster.pods(agentNamespace)).map((pod) => addressOf(pod).name);
    const name = names.find((each) => each !== working.name);
    if (name === undefined) return false;
    const log = await cluster.kubectl(["-n", agentNamespace, "logs", name]);
    return log.includes("unauthorized") && name;
  });

  await scenario.inSync("shop", await repository.commit({ "map.yaml": configMap("app", "next") }));
  const probe = await cluster.proxy(agentNamespace, `pods/${failing}:8081`, "/readyz");
  expect(probe.status).toBe(503);
  expect((await cluster.pods(agentNamespace)).filter(isReady).map(addressOf)).toEqual([working]);
});
