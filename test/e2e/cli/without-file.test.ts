import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import {
  deployment,
  manifestFiles,
  settings,
  targetIn,
} from "../../support/manifests/kube-manifests.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";

const TOKEN = "git-t0ken-of-the-test";

describeReal("starting without a configuration file", () => {
  let place;
  let server;
  let folder = "";

  beforeAll(async () => {
    place = await openWorkspace();
    folder = join(place.folder, "empty");
    await mkdir(folder);
    server = await startGitServer({ root: place.folder, token: TOKEN });
    await place.commit(manifestFiles(settings("sky", { colour: "blue" }), deployment("web")));
    await git(place.repository, ["branch", "-m", "main", "trunk"]);
    await writeKubeconfig(join(place.folder, "kubeconfig"), {
      ...realCluster(),
      token: place.user.token,
      namespace: place.namespace,
    });
  });
  afterAll(async () => {
    await server.close();
    await place.close();
  });

  async function run(typed: string) {
    const env = {
      KUBECONFIG: "../kubeconfig",
      GOOD: TOKEN,
      BAD: `not-${TOKEN}`,
      NODE_EXTRA_CA_CERTS: server.caFile,
    };
    return lockstep(typed.replace("URL", `${server.url}/repository.git`).split(" "), {
      folder,
      env,
    });
  }

  async function colourOf(name: string) {
    return (await admin().get(targetIn(place.namespace, settings(name, {})))).data.colour;
  }

  test.each([
    ["sync URL/other --token-env GOOD", 3, /not found|no repository/],
    ["sync URL --token-env BAD", 3, /token|credentials/],
    ["init URL", 3, /--token-env/],
    ["sync URL --token-env GOOD --context prod", 3, /context "?prod/],
    ["sync URL --token-env GOOD --path nowhere", 3, /no folder or file nowhere.*--path/],
    ["init URL --token-env GOOD --ref main", 3, /existing branches: trunk/],
    [`sync https://me:${TOKEN}@localhost:1/shop.git`, 2, /contains credentials/],
    ["init --from argocd", 2, /nothing to import/],
  ])("`%s` exits with %i and one error, and writes nothing", async (typed, exitCode, error) => {
    const mark = await auditMark();
    const { code, stdout, stderr } = await run(typed);
    expect(stderr.split("\n").filter((line) => line !== "" && !line.includes('"info"'))).toEqual([
      expect.stringMatching(error),
    ]);
    expect({ code, stdout }).toEqual({ code: exitCode, stdout: "" });
    expect(stderr).not.toContain(TOKEN);
    expect(await auditSince(mark, { user: place.user.name, isWrite: true })).toEqual([]);
    expect(await readdir(folder)).toEqual([]);
  });

  test.each([
    [{ source: { url: "nowhere.git" } }, 3],
    [{ stack: { schedule: "0 0 31 2 *" } }, 2],
  ])("the first sync of a file with %j exits with %i and writes nothing", async (change, code) => {
    await place.configure(change);
    const mark = await auditMark();
    expect(await run("sync --config ../agent.config.yaml")).toMatchObject({ code });
    expect(await auditSince(mark, { user: place.user.name, isWrite: true })).toEqual([]);
  });

  test("a URL syncs its default branch into the context's namespace, and pushes nothing", async () => {
    const plan = await run("plan URL --token-env GOOD");
    expect(plan.code).toBe(1);
    expect(plan.stderr).toContain(`context test (${realCluster().url})`);
    expect(await run("sync URL --token-env GOOD")).toMatchObject({ code: 0 });
    await admin().patch(
      targetIn(place.namespace, settings("sky", {})),
      { merge: { data: { colour: "red" } } },
      { as: "kubectl-edit" },
    );
    expect(await run("sync URL --token-env GOOD")).toMatchObject({ code: 0 });
    expect(await colourOf("sky")).toBe("blue");
    expect(server.requests.join()).not.toContain("receive-pack");
    expect(await readdir(folder)).toEqual([]);
  });

  test("init continues that stack, and never replaces a file", async () => {
    expect(await run("init URL --token-env GOOD")).toMatchObject({ code: 0 });
    const written = await readFile(join(folder, "agent.config.yaml"), "utf8");
    expect(await run("plan repository")).toMatchObject({ code: 0 });
    expect(await run("init ../repository.git")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("already exists"),
    });
    expect(await readFile(join(folder, "agent.config.yaml"), "utf8")).toBe(written);
  });

  test.each([
    ["blame deploy/web -n NS -o json", 0, "Deployment.apps/NS/web"],
    ["consumers cm/NS/sky", 0, "nothing uses ConfigMap/NS/sky"],
    ["release Deployment/NS/web", 2, "Deployment.apps/NS/web is still in Git"],
    ["blame deploy/NS/web -n other", 2, "is not in the namespace other"],
    ["status --context prod", 3, "prod"],
  ])("`%s` is read as kubectl would", async (typed, exitCode, says) => {
    const { code, stdout, stderr } = await run(typed.replace("NS", place.namespace));
    expect(stdout + stderr).toContain(says.replace("NS", place.namespace));
    expect(code).toBe(exitCode);
  });

  test("a folder syncs as it is: an edit is a change and not drift, and a removed file deletes nothing", async () => {
    await mkdir(join(folder, "deploy"));
    async function write(name: string, colour: string) {
      await writeFile(
        join(folder, "deploy", `${name}.json`),
        JSON.stringify(settings(name, { colour })),
      );
    }
    await write("sea", "green");
    await write("sand", "white");
    expect(await run("sync ./deploy")).toMatchObject({ code: 0 });
    await write("sea", "grey");
    await rm(join(folder, "deploy/sand.json"));
    const { code, stdout, stderr } = await run("sync ./deploy");
    expect(stdout + stderr).not.toMatch(/drift|revert/);
    expect([code, await colourOf("sea"), await colourOf("sand")]).toEqual([0, "grey", "white"]);
  });
});
