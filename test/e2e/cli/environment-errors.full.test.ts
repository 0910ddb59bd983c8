import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { listAt, textAt } from "../../../src/core/model/object/json.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { type ConfigChange, openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../support/manifests/kube-manifests.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { suiteSize } from "../../support/runner/soak.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });
const CHANGED_FILES = manifestFiles(configMapManifest("colours", { sky: "grey" }));
const WRONG_TOKEN = "t0ken-that-nobody-knows";

/** A configuration that causes an error from Git or the cluster. */
interface ErrorCase {
  readonly what: string;
  readonly change: (workspace: Workspace) => Promise<ConfigChange> | ConfigChange;
  readonly code: string;
  readonly message: RegExp;
  /** The advice in the text output. */
  readonly advice: RegExp;
}

const ERROR_CASES: readonly ErrorCase[] = [
  {
    what: "no such branch",
    change: () => ({ source: { branch: "mian" } }),
    code: "no-such-branch",
    message: /branch mian not found; existing branches: main/,
    advice: /Check source\.branch in the configuration/,
  },
  {
    what: "no repository",
    change: () => ({ source: { url: "nowhere.git" } }),
    code: "not-found",
    message: /nowhere\.git does not exist/,
    advice: /check source\.url \(paths are relative to the configuration file/,
  },
  {
    what: "no such folder in the repository",
    change: () => ({ source: { path: "nowhere" } }),
    code: "not-found",
    message: /has no folder or file nowhere/,
    advice: /check source\.path of the stack/,
  },
  {
    what: "a repository that is down",
    change: () => ({ source: { url: "https://localhost:1/shop.git" } }),
    code: "unreachable",
    message: /localhost:1\/shop\.git: cannot be reached/,
    advice: /Check the address and the network/,
  },
  {
    what: "no cluster",
    change: async (workspace) => kubeconfigIn(workspace, { url: "https://127.0.0.1:1" }),
    code: "unreachable",
    message: /https:\/\/127\.0\.0\.1:1: the API server cannot be reached/,
    advice: /Check the address and the network/,
  },
  {
    what: "wrong credentials",
    change: async (workspace) => kubeconfigIn(workspace, { token: WRONG_TOKEN }),
    code: "unauthorized",
    message: /the API server rejected the credentials/,
    advice: /Configure valid credentials, or renew expired ones/,
  },
  {
    what: "no kubeconfig",
    change: () => ({ cluster: { kubeconfig: "nowhere/config" } }),
    code: "no-cluster",
    message: /kubeconfig .*nowhere\/config: there is no such file/,
    advice: /name a kubeconfig with --kubeconfig/,
  },
];

/** The cases of the default run: one error from Git and one from the cluster. */
const SAMPLE = new Set(["no such branch", "wrong credentials"]);

/** The user's kubeconfig with another server or token. */
async function kubeconfigIn(
  { folder, user }: Workspace,
  change: { readonly url?: string; readonly token?: string },
): Promise<ConfigChange> {
  const { url, ca } = realCluster();
  const address = { url, ca, token: user.token, ...change };
  return {
    cluster: { kubeconfig: await writeKubeconfig(join(folder, "other.kubeconfig"), address) },
  };
}

describeReal("errors from Git, the cluster and the machine", () => {
  let workspace: Workspace;
  let goodCommit = "";
  beforeAll(async () => {
    workspace = await openWorkspace();
    goodCommit = await workspace.commit(manifestFiles(COLOURS));
    await lockstep(["sync"], { folder: workspace.folder });
  });
  afterAll(async () => workspace.close());

  test.each(
    suiteSize({ sample: ERROR_CASES.filter(({ what }) => SAMPLE.has(what)), soak: ERROR_CASES }),
  )(
    "$what: exit code 3, one sentence with advice, and nothing is written",
    async ({ change, code, message, advice }) => {
      await workspace.commit(CHANGED_FILES, goodCommit);
      await workspace.configure(await change(workspace));
      const mark = await auditMark();

      const asJson = await lockstep(["sync", "--output", "json"], { folder: workspace.folder });
      const asText = await lockstep(["plan"], { folder: workspace.folder });

      const document = checkSchema("status-document", asJson.stdout);
      expect([asJson.code, asText.code]).toEqual([3, 3]);
      // `refusals` lists the errors in the status. An empty `id` means that no object is at fault.
      // A report that cannot be pushed to the same repository has an error of its own.
      const refusals = [document, ...listAt(document, "stacks")]
        .flatMap((each) => listAt(each, "refusals"))
        .filter((each) => textAt(each, "service") !== "reports");
      expect(refusals).toMatchObject([{ id: "", code }]);
      expect(textAt(refusals[0] ?? null, "message")).toMatch(message);
      const line = asText.stdout.split("\n").find((each) => each.includes("error: "));
      expect(line).toMatch(message);
      expect(line).toMatch(advice);
      const { namespace, user } = workspace;
      const writes = await auditSince(mark, { user: user.name, namespace, isWrite: true });
      expect(writes.map(summarizeEntry)).toEqual([]);
      expect(textAt(await admin().get(addressIn(namespace, COLOURS)), "data", "sky")).toBe("blue");
      const allOutput = [asJson, asText]
        .flatMap(({ stdout, stderr }) => [stdout, stderr])
        .join("\n");
      expect(allOutput).not.toContain(WRONG_TOKEN);
      expect(allOutput).not.toMatch(/\n {4}at |internal error/);
      await workspace.configure();
      await workspace.reset(goodCommit);
    },
  );

  test("an unwritable work folder: exit code 3 and a message, not an internal error", async () => {
    await writeFile(join(workspace.folder, "a-file"), "");
    const server = await startGitServer({ root: workspace.folder });
    onTestFinished(async () => server.close());
    const source = { url: `${server.url}/repository.git`, caFile: server.caFile };
    await workspace.configure({ agent: { workDir: "a-file/work" }, source });
    const { code, stdout, stderr } = await lockstep(["sync"], { folder: workspace.folder });
    expect(code).toBe(3);
    expect(stdout).toMatch(/the work folder .*a-file\/work.*: a part of its path is a file/);
    expect(stdout).toContain("Set agent.workDir to a writable directory");
    expect(stderr).not.toContain("internal error");
    await workspace.configure();
  });

  test.each(suiteSize({ sample: ["probes"], soak: ["page", "probes"] }))(
    "the %s port is in use: `run` exits with 3, names the configuration key to change, and writes nothing",
    async (listener) => {
      await workspace.commit(CHANGED_FILES, goodCommit);
      const blocker = createServer();
      onTestFinished(() => {
        blocker.close();
      });
      const { port } = new URL(listener === "page" ? workspace.pageUrl : workspace.probesUrl);
      await new Promise<void>((resolve) => {
        blocker.listen(Number(port), "127.0.0.1", resolve);
      });
      const mark = await auditMark();
      const { code, stdout, stderr } = await lockstep(["run"], { folder: workspace.folder });
      expect({ code, stdout }).toEqual({ code: 3, stdout: "" });
      expect(stderr).toMatch(
        new RegExp(
          `error: .*127\\.0\\.0\\.1:${port}: .*change agent\\.${listener} in the configuration`,
        ),
      );
      expect(await auditSince(mark, { user: workspace.user.name })).toEqual([]);
      await workspace.reset(goodCommit);
    },
  );
});
