import { expect, test } from "vitest";
import { openFamilyWorkspace } from "../../../support/cli/children-workspace.ts";
import { serve } from "../../../support/network/chart-servers.ts";

test("check runs each child's checks once, and fails only for a host that is not allowed", async () => {
  const paths: string[] = [];
  const { host } = await serve(({ url = "" }, response) => {
    paths.push(url);
    response.writeHead(url === "/shop" ? 200 : 503).end("private");
  });
  const analysis = [{ name: "login", http: { url: `http://${host}/{namespace}` } }];
  const children = {
    folders: ["/apps/*"],
    from: ["lockstep"],
    gates: [{ stacks: ["!db", "!team"], analysis }],
  };
  const { run, configure } = await openFamilyWorkspace({ children, external: { allow: [host] } });
  const { code, stdout } = await run("check");
  expect(stdout.split("\n").filter((line) => line.includes("analysis"))).toEqual([
    "ok      analysis (shop): login passes: HTTP 200",
    "warning analysis (web): login is failing: HTTP 503, expected 2xx",
  ]);
  expect(code).toBe(0);

  await configure({ children });
  expect(await run("check shop")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`login is unknown: ${host} is not in external.allow`),
  });
  expect(paths.toSorted()).toEqual(["/shop", "/web"]);
});
