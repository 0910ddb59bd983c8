import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { type LockstepResult, lockstep } from "../../support/cli/run-lockstep.ts";
import { describeReal, freshNamespace, realCluster } from "../../support/cluster/real-cluster.ts";
import { hasFeature } from "../../support/cluster/server-features.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { configMapManifest, deployment } from "../../support/manifests/kube-manifests.ts";

/** Two equal stacks of one team, so that a command can change one locally and the other through the page. */
const TWINS = ["alpha", "bravo"];

function release(tag: string): Record<string, string> {
  const pod = { containers: [{ name: "web", image: `web:${tag}` }] };
  return Object.fromEntries(
    TWINS.map((name) => [`${name}/web.json`, JSON.stringify(deployment(name, { pod }))]),
  );
}

/** Without what differs between two runs: the twin, times, and the user, whom only the page records. */
function comparable({ code, stdout }: LockstepResult) {
  // An older cluster does not tell a local command who its user is.
  const output = hasFeature("SelfSubjectReview")
    ? stdout
    : stdout.replaceAll(/,\n *"requestedBy": "[^"]*"/g, "");
  const text = output
    .replaceAll("bravo", "alpha")
    .replaceAll(/\d{4}-\d\d-\d\d[T ][\d:.]+Z?/g, "TIME")
    .replaceAll(/\b(?:\d+(?:\.\d+)?(?:m?s|m|h))+\b */g, "AGE ")
    .replaceAll(/(?:started )?by system:\S+: /g, "")
    .replaceAll(/("(?:requestedBy|holder|inputs|content|digest)": )"[^"]*"/g, "$1X")
    .replaceAll(/("(?:writes|\w+Ms)": )\d+/g, "$1X")
    .replaceAll(/,\n *"actions": \[[^\]]*\]|^ +\w+.* at TIME .*\n/gm, "");
  return { code, text: text.replaceAll(/\n+/g, "\n") };
}

describeReal("commands with --server, under the generated roles", () => {
  let agent: Awaited<ReturnType<typeof openInstalledAgent>>;
  let [cart, teamToken, folder, server, first, second] = ["", "", "", "", "", ""];

  async function remote(commandLine: string, token = teamToken): Promise<LockstepResult> {
    const env = { LOCKSTEP_SERVER: server, LOCKSTEP_TOKEN: token };
    const result = await lockstep(commandLine.split(" "), { folder, env });
    expect(result.stdout + result.stderr).not.toContain(token);
    return result;
  }

  /** Runs a command on `alpha` locally, and on `bravo` as the team. */
  async function expectSame(commandLine: string, code: number): Promise<void> {
    const [local, other] = await Promise.all([
      agent.run(commandLine),
      remote(commandLine.replace("alpha", "bravo")),
    ]);
    expect(other.stdout + other.stderr).not.toMatch(/payroll|ledger|platform/);
    // The team may not see the parent.
    const stdout = local.stdout.replaceAll(/,\n *"parent": "platform"/g, "");
    expect
      .soft({ commandLine, ...comparable(other) }, local.stderr)
      .toEqual({ commandLine, ...comparable({ ...local, stdout }) });
    expect.soft(other.code, `${commandLine}: ${other.stderr}`).toBe(code);
  }

  async function run(commandLine: string): Promise<string> {
    const result = await kubectl(["-n", cart, ...commandLine.split(" ")]);
    expect(result).toMatchObject({ code: 0 });
    return result.stdout.trim();
  }

  beforeAll(async () => {
    cart = await freshNamespace("cart");
    const stack = { name: "platform", children: { from: ["lockstep"] } };
    const change = { agent: { auth: {} }, source: { path: "cluster" }, stack };
    agent = await openInstalledAgent(change, { hasTwoReplicas: true });
    folder = join(agent.workspace.folder, "empty");
    await mkdir(folder);
    const namespaces = { alpha: cart, bravo: cart, payroll: await freshNamespace("payroll") };
    const documents = Object.entries(namespaces).map(([name, namespace]) => [
      `cluster/${name}.yaml`,
      stackDocument(name, { namespace, source: { path: name } }),
    ]);
    first = await agent.workspace.commit({
      ...Object.fromEntries(documents),
      ...release("1.0.0"),
      "payroll/ledger.json": JSON.stringify(configMapManifest("ledger", { value: "1" })),
    });
    await agent.install();
    await agent.restart();
    await run("create serviceaccount ci");
    await run("create role objects --verb=get --resource=deployments.apps");
    // A person's bindings would be listed as drift, but only to those who may read them.
    const options = `--serviceaccount=${cart}:ci --field-manager=provisioner`;
    await run(`create rolebinding objects --role=objects ${options}`);
    await run(`create rolebinding ci --clusterrole=lockstep-operator ${options}`);
    teamToken = await run("create token ci");
    for (const name of ["platform", ...Object.keys(namespaces)]) {
      await agent.until(
        `${name} is in sync`,
        async () => (await agent.statusOf(name))?.inSync === true,
      );
    }
    // The standby knows least, so its outputs are compared. Later tests reach both replicas.
    await agent.until("the standby shows every stack", async () => {
      server = agent.standbyUrl() ?? "";
      return server !== "" && (await remote("status", realCluster().token)).code === 0;
    });
  });

  afterAll(async () => agent?.close());

  test("a team waits for its stacks, and sees no other", async () => {
    const all = await remote(`wait --commit ${first} --timeout 40s`);
    expect(all.stdout).toMatch(/^alpha: \w+ is rolled out.*\nbravo: \w+ is rolled out.*\n$/);
    const [hidden, missing] = await Promise.all([
      remote("suspend payroll"),
      remote("suspend paywall"),
    ]);
    expect(hidden).toEqual({ ...missing, stderr: missing.stderr.replace("paywall", "payroll") });
    expect(missing).toMatchObject({ code: 2, stderr: expect.stringContaining("alpha, bravo\n") });
  });

  test("a parent's status is the same both ways", async () => {
    const both = await Promise.all([agent.run("status"), remote("status", realCluster().token)]);
    expect(comparable(both[1])).toEqual(comparable(both[0]));
    expect(both[1].stdout).toContain("payroll");
  });

  test("sync, wait and history print and exit the same both ways", async () => {
    second = await agent.workspace.commit(release("2.0.0"));
    await expectSame("sync alpha --timeout 60s", 0);
    await expectSame(`wait alpha --commit ${first} -o json`, 0);
    await expectSame("history alpha -o json", 0);
    expect(await run("get deployments -o jsonpath={..image}")).toBe("web:2.0.0 web:2.0.0");
  });

  test("a team reads its plan and its graph", async () => {
    await expectSame("plan alpha", 0);
    const { code, stdout } = await remote("graph");
    expect({ code, stacks: stdout.match(/^stack .*/gm) }).toEqual({
      code: 0,
      stacks: ["stack alpha", "stack bravo"],
    });
  });

  test("and so do the commands that change a stack", async () => {
    await expectSame("rollback alpha --to 0000000 -o json", 2);
    await expectSame("rollback alpha --reason slow", 0);
    await expectSame(`wait alpha --commit ${second}`, 1);
    await expectSame("status alpha -o json", 1);
    await expectSame("resume alpha --needless -o json", 0);
    await expectSame("suspend alpha --reason audit --until 2h -o json", 0);
    await expectSame("resume alpha", 0);
    await expectSame("resume alpha -o json", 0);
    await expectSame(`hotfix deploy/alpha -n ${cart} --for 10m --reason fire`, 0);
    await expectSame(`hotfix deploy/alpha -n ${cart} --end -o json`, 0);
    expect((await remote("suspend --all")).stdout).toBe("alpha: suspended\nbravo: suspended\n");
    expect((await remote("resume --all")).stdout).toMatch(/^alpha: resumed.*\nbravo: resumed/);
  });

  test("a pasted token's session ends with its service account", async () => {
    await run("create serviceaccount guest");
    const body = new URLSearchParams({ token: await run("create token guest") });
    const login = await fetch(`${server}/login`, { method: "POST", body, redirect: "manual" });
    const headers = { cookie: login.headers.get("set-cookie")?.split(";")[0] ?? "" };
    async function readStatusCode(): Promise<number> {
      return (await fetch(`${server}/me`, { headers })).status;
    }
    expect(await readStatusCode()).toBe(200);
    await run("delete serviceaccount guest");
    await expect.poll(readStatusCode, { interval: 1_000, timeout: 40_000 }).toBe(401);
  });

  test("a command's polls may reach two replicas in turn, from their start on", async () => {
    await agent.restart();
    server = agent.workspace.pageUrl;
    const all = await remote(`wait --commit ${second} --timeout 90s`);
    expect(all.stdout).toMatch(/^alpha: \w+ is rolled out.*\nbravo: \w+ is rolled out.*\n$/);
    for (const line of ["rollback bravo", "resume bravo", "sync bravo --timeout 60s"]) {
      expect({ line, ...(await remote(line)) }).toMatchObject({ line, code: 0 });
    }
  });

  test("wait covers a stack that its commit adds", async () => {
    const commit = await agent.workspace.commit({
      "cluster/mail.yaml": stackDocument("mail", { namespace: cart, source: { path: "mail" } }),
      "mail/a.json": JSON.stringify(configMapManifest("mail", { value: "1" })),
    });
    const lines = [`wait --commit ${commit}`, `wait mail --commit ${commit}`];
    const waiting = Promise.all(lines.map(async (each) => remote(`${each} --timeout 120s`)));
    // The generated roles do not cover the new stack until now.
    await agent.install();
    for (const result of await waiting) {
      expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/^mail: .* rolled/m) });
    }
  });

  test("wait outlasts a restart of both replicas, and ends only with its commit", async () => {
    await agent.stop("SIGTERM");
    const commit = await agent.workspace.commit(release("3.0.0"));
    const waiting = remote(`wait --commit ${commit} --timeout 90s`);
    await agent.restart();
    const { code, stdout, stderr } = await waiting;
    expect({ code, stdout, ...(code !== 0 && { stderr }) }).toEqual({
      code: 0,
      stdout: expect.stringMatching(/^(?:.* is rolled out .*\n){3}$/),
    });
    expect(await run("get deployments -o jsonpath={..image}")).toBe("web:3.0.0 web:3.0.0");
  });
});
