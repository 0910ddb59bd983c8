import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { runCommand } from "../../../../src/cli/dispatch.ts";
import { renderLogLinks } from "../../../../src/cli/remote/links.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { openPageRoutes } from "../../../support/web/page-routes.ts";

const SERVER = "https://lockstep.example";

function configMap(name: string, after: string): string {
  const metadata = { name, annotations: { "lockstep.dev/after": after } };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
}

/** A terminal with only `LOCKSTEP_SERVER`, of a team that has the manual stack `web` and `db`, but not `payroll`. */
async function openTerminal() {
  const agent = await runParent({
    ...child("web", { apply: { manual: true }, dependsOn: ["db", "payroll"] }),
    ...child("db"),
    ...child("payroll"),
    "web/b.yaml": configMap("b", "ConfigMap/db"),
    "web/c.yaml": configMap("c", "ConfigMap/payroll"),
  });
  const send = await openPageRoutes(agent, ["web", "db"]);
  async function run(commandLine: string) {
    const output = { stdout: "", stderr: "" };
    const client = {
      async send({ method, path, body }) {
        const reply = await send(`${method} ${path}`, JSON.stringify(body));
        return { status: reply.status, body: JSON.parse(reply.body) };
      },
      close: async () => undefined,
    };
    const code = await runCommand(parseArguments(commandLine.split(" "), "0", SERVER).value, {
      readConfig: async () => ({ ok: true, value: undefined }),
      openPage: async () => client,
      stdout: (text) => (output.stdout += text),
      stderr: { palette: PLAIN, write: (text) => (output.stderr += text) },
      palette: PLAIN,
      now: () => agent.clock.now(),
      signal: new AbortController().signal,
    });
    return { code, ...output };
  }
  return { agent, run };
}

test("plan shows what an approval would apply, and approves nothing", async () => {
  const { agent, run } = await openTerminal();
  const { code, stdout } = await run("plan web");
  expect(stdout).toContain("ConfigMap/shop/b");
  expect(stdout).not.toContain("ConfigMap/shop/payroll");
  expect(code).toBe(1);
  await agent.clock.advance(10_000);
  expect([agent.has("ConfigMap/shop/web"), stateText(agent.cluster, "web", "actions")]).toEqual([
    false,
    "",
  ]);
  expect((await run("plan payroll")).stderr).toContain("unknown stack payroll");
});

test("graph shows what depends on what, among the team's stacks", async () => {
  const { run } = await openTerminal();
  const { stdout } = await run("graph");
  expect(stdout).toContain("web after db (dependsOn)");
  expect(stdout).toMatch(/after ConfigMap\/shop\/db \(.*in stack db/);
  expect(stdout + (await run("graph web -o json")).stdout).not.toMatch(/payroll|prod/);
});

test("a command that needs a configuration names the page", async () => {
  const { run } = await openTerminal();
  expect(await run("drift --stack web")).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/drift does not work with a server.*\/stacks\/web\?tab=drift/),
  });
});

test.each(["plan ./deploy", "plan web --ref fix", "drift --context prod", "validate"])(
  "`%s` ignores the variable",
  (commandLine) => {
    const { value } = parseArguments(commandLine.split(" "), "0", SERVER);
    expect(value.server ?? value.fallbackServer).toBeUndefined();
  },
);

test("status links to the log of a failing pod", () => {
  const cause = { pod: "web-1", reason: "CrashLoopBackOff", message: "" };
  const objects = [objectStatus("Deployment.apps/shop/web", { cause }), objectStatus("Pod/shop/a")];
  expect(renderLogLinks([stackStatus({ name: "shop", objects })], SERVER)).toBe(
    `log of Deployment/shop/web: ${SERVER}/stacks/shop/log?id=Deployment.apps%2Fshop%2Fweb\n`,
  );
});
