import { once } from "node:events";
import { createServer } from "node:http";
import pLimit from "p-limit";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { BenchCluster } from "./cluster.ts";
import { timeSpacedReverts } from "./latencies.ts";
import { median } from "./median.ts";
import type { Figure, Run } from "./rows.ts";
import { countObjects, countStacks, range, stacksOf } from "./workload.ts";

const NO_ERRORS = JSON.stringify({
  status: "success",
  data: { resultType: "scalar", result: [0, "0"] },
});

/** Compares reverts while each child has a check every five seconds, one of which hangs, with reverts without checks. */
export async function measureCheckedReverts(run: Run): Promise<Figure> {
  let requests = 0;
  const server = createServer(({ url = "" }, response) => {
    requests += 1;
    if (url.includes("team-0_")) return;
    response.setHeader("content-type", "application/json").end(NO_ERRORS);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  const host = `127.0.0.1:${typeof address === "string" ? 0 : address?.port}`;
  const prometheus = { url: `http://${host}`, query: "{name}_errors", max: 0.01 };
  const gates = [{ analysis: [{ name: "errors", every: "5s", prometheus }] }];
  try {
    const usualMs = await timeReverts(run, {});
    const checkedMs = await timeReverts(run, {
      external: { allow: [host] },
      children: { folders: ["/apps/*"], gates },
    });
    const value = median(checkedMs) / median(usualMs);
    const [checked, worst, usual] = [
      median(checkedMs),
      Math.max(...checkedMs),
      median(usualMs),
    ].map(Math.round);
    return {
      value,
      text: `${value.toFixed(1)} (${checked} ms, at most ${worst}, against ${usual}; ${requests} checks)`,
    };
  } finally {
    server.close().closeAllConnections();
  }
}

async function timeReverts(run: Run, settings: JsonObject): Promise<readonly number[]> {
  const { chartsUrl, repository, size } = run;
  return BenchCluster.use(async (cluster) => {
    const readRequests = await cluster.recordRequests();
    const stacks = stacksOf(size, repository, chartsUrl).map((each) => ({ ...each, ...settings }));
    const agent = await cluster.runStacks(run, stacks);
    await agent.until(
      async () =>
        (await readRequests()).filter((each) => each.isCreateOfApp).length >= countObjects(size),
      500,
    );
    await pLimit(8).map(range(size.files), async (file) =>
      cluster.writeStatus(size, file, "ready"),
    );
    await agent.untilInSync(countStacks(size));
    return timeSpacedReverts({ ...run, agent, cluster });
  });
}
