import { type TestContext, test } from "vitest";
import { listAt, textAt } from "../../src/core/model/object/json.ts";
import { addressOf, until } from "./support/cluster.ts";
import { openScenario } from "./support/scenario.ts";
import { configMap, valueOf } from "./support/shop.ts";

/** OpenShift assigns such ids, with the group 0. The image has no account for it. */
const USER_ID = 1_000_680_000;

test("under an arbitrary user id, the agent fetches and pushes over SSH", async (context) => {
  const { expect } = context;
  const scenario = await openScenario("user", context);
  const { cluster, namespace, repository } = scenario;
  const commit = await repository.commit({ "map.yaml": configMap("app", "from-git") });
  const source = { url: repository.sshUrl, sshKeyFile: "identity", knownHostsFile: "known_hosts" };
  const ids = [`runAsUser=${USER_ID}`, "runAsGroup=0", `fsGroup=${USER_ID}`];
  await scenario.install({
    stacks: [{ name: "shop", source }],
    set: ids.map((id) => `podSecurityContext.${id}`),
  });
  await scenario.inSync("shop", commit);
  const agent = addressOf(await scenario.agentPod());
  expect(await cluster.shell(agent, "stat -c %u /proc/1")).toBe(`${USER_ID}\n`);
  expect(await valueOf(cluster, namespace, "app")).toBe("from-git");

  expect(await scenario.reportOfEdit("shop", "app")).toContain("verbose");
});

test("an orphaned process leaves no zombie", async (context) => {
  const { expect } = context;
  const { cluster, agent } = await startAgent("zombies", context);
  // The shell ends first, as when a render is killed before the programs that it has started.
  const orphan = (await cluster.shell(addressOf(agent), "sleep 1 >&- 2>&- & echo $!")).trim();
  const script = `cut -d' ' -f3 /proc/${orphan}/stat || echo gone`;
  const state = await until("the orphan ends", async () => {
    const states = await cluster.shell(addressOf(agent), `${script}; sleep 1; ${script}`);
    return /^(Z\nZ|gone\ngone)\n$/.exec(states)?.[1];
  });
  expect(state).toBe("gone\ngone");
});

test("the probes answer on the IPv6 addresses of the pod and its Service", async (context) => {
  const { expect } = context;
  const { cluster, agent } = await startAgent("ipv6", context);
  const { namespace } = addressOf(agent);
  const podAddresses = listAt(agent, "status", "podIPs").map((each) => textAt(each, "ip"));
  context.skip(podAddresses.length < 2, "the cluster is not dual-stack");
  const kind = { apiVersion: "v1", kind: "Service" };
  const service = await cluster.api.get({ ...kind, namespace, name: "lockstep" });
  const addresses = [...podAddresses, ...listAt(service, "spec", "clusterIPs")].map(String);
  expect(addresses.filter((each) => each.includes(":"))).toHaveLength(2);
  for (const address of addresses) {
    const url = `http://${address.includes(":") ? `[${address}]` : address}:8081/readyz`;
    const script = `node -e 'fetch("${url}").then((response) => console.log(response.status))'`;
    const status = await until(url, async () => cluster.shell(addressOf(agent), script));
    expect(status).toBe("200\n");
  }
});

async function startAgent(name: string, context: TestContext) {
  const scenario = await openScenario(name, context);
  await scenario.repository.commit({ "map.yaml": configMap("app", "from-git") });
  await scenario.install({ stacks: [{ name: "shop", source: scenario.source }] });
  return { cluster: scenario.cluster, agent: await scenario.agentPod() };
}
