import { randomUUID } from "node:crypto";
import { test } from "vitest";
import { addressOf, until } from "./support/cluster.ts";
import { openScenario } from "./support/scenario.ts";
import { configMap, deployment, valueOf } from "./support/shop.ts";

test("a changed Secret reaches the process that reads it from its environment", async (context) => {
  const { expect } = context;
  const scenario = await openScenario("secret", context);
  const { cluster, namespace, repository, source } = scenario;
  const kind = { apiVersion: "v1", kind: "Secret" };
  const labels = { "lockstep.dev/watched-by": "lockstep" };
  const metadata = { namespace, name: "db", labels };
  await cluster.api.create({ ...kind, metadata, stringData: { PASSWORD: "first" } });
  await cluster.createService({ namespace, name: "db" }, 8080);
  const db = deployment("db", { version: "1.4.0", secret: "db" });
  const commit = await repository.commit({ "db.yaml": db });
  await scenario.install({ stacks: [{ name: "shop", source }] });
  await scenario.inSync("shop", commit);
  async function untilPassword(isWanted: (password: unknown) => boolean) {
    return until("the Service answers with the password", async () => {
      const { status, body } = await cluster.proxy(namespace, "services/db:port-8080", "/password");
      return status === 200 && isWanted(body["password"]) && body["password"];
    });
  }
  expect(await untilPassword(() => true)).toBe("first");

  const merge = { stringData: { PASSWORD: "second" } };
  await cluster.api.patch({ ...kind, namespace, name: "db" }, { merge });
  expect(await untilPassword((password) => password !== "first")).toBe("second");
});

test("a rotated token is used without a new pod", async (context) => {
  const { expect } = context;
  const scenario = await openScenario("token", context);
  const { cluster, namespace, agentNamespace, repository, source } = scenario;
  const first = await repository.commit({ "map.yaml": configMap("app", "first") });
  await scenario.install({ stacks: [{ name: "shop", source }] });
  await scenario.inSync("shop", first);
  const agent = addressOf(await scenario.agentPod());

  // The server accepts only the new token from here on, so the old one cannot fetch the next commit.
  const token = randomUUID();
  await repository.shell(`echo ${token} >token`);
  const second = await repository.commit({ "map.yaml": configMap("app", "second") });
  await until("the old token is refused", async () =>
    JSON.stringify(await scenario.status("shop")).includes("unauthorized"),
  );
  const patch = ["-p", JSON.stringify({ stringData: { GIT_TOKEN: token } })];
  await cluster.kubectl([
    "-n",
    agentNamespace,
    "patch",
    "secret",
    "lockstep-credentials",
    ...patch,
  ]);

  await scenario.inSync("shop", second);
  expect(await valueOf(cluster, namespace, "app")).toBe("second");
  expect(addressOf(await scenario.agentPod())).toEqual(agent);
});
