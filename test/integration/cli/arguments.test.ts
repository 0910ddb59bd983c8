import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runInProcess } from "../../support/cli/run-in-process.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";

const CONFIG = `cluster: { name: test, connect: kubeconfig, kubeconfig: none }
stacks:
  - name: shop
    source: { url: repository.git }
`;

describe("The command line, without a cluster", () => {
  let folder = "";
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "lockstep-arguments-"));
    await writeFile(join(folder, "agent.config.yaml"), CONFIG);
    await writeFile(join(folder, "typo.yaml"), CONFIG.replace("url:", "ulr:"));
    const reportBranch = "    reports: { branch: main }\n";
    await writeFile(join(folder, "conflict.yaml"), `${CONFIG}${reportBranch}`);
    await writeFile(join(folder, "broken.yaml"), "cluster: [");
  });
  afterAll(async () => rm(folder, { recursive: true, force: true }));

  test("help and version are plain text on stdout, with exit code 0", async () => {
    const help = await lockstep(["--help"], { folder });
    expect(help).toMatchObject({ code: 0, stderr: "" });
    for (const command of "run sync plan graph status validate cluster demo".split(" ")) {
      expect(help.stdout).toMatch(new RegExp(`^  ${command} `, "m"));
    }
    const version = await lockstep(["--version"], { folder });
    expect(version).toMatchObject({ code: 0, stderr: "" });
    expect(version.stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  });

  test.each([
    { args: "snyc", message: 'arguments: unknown command "snyc"; did you mean "sync"?' },
    { args: "sync --timeout soon", message: '--timeout: invalid duration "soon"; expected' },
    {
      args: "plan --output xml",
      message: 'invalid output format "xml" for plan; expected one of text, json',
    },
    { args: "sync web", message: "unknown stack web; expected one of: shop" },
    { args: "status -n web", message: "no stack has the namespace web; expected one of: default" },
    { args: "install", message: "a pod cannot read a local repository" },
    { args: "sync --stack web", message: "--stack: unknown stack web; expected one of: shop" },
    { args: "sync --config no.yaml", message: "no.yaml: there is no such file; expected" },
    { args: "sync --config .", message: ".: it is a folder; expected a configuration file" },
    {
      args: "sync --config typo.yaml",
      message: 'typo.yaml:4:15: unknown key "ulr" in stacks[0].source; did you mean "url"?',
    },
    { args: "run --config broken.yaml", message: "broken.yaml:1:" },
    { args: "validate nowhere", message: "nowhere: there is no such folder; expected a folder" },
    { args: "validate broken.yaml", message: "expected Kubernetes objects in YAML or JSON" },
    {
      args: "run --config conflict.yaml",
      message: "conflict.yaml:5:24: stacks[0].reports.branch conflicts with the source branch",
    },
  ])("`lockstep $args` prints a readable error and exits with 2", async ({ args, message }) => {
    const { code, stdout, stderr } = await runInProcess(args.split(" "), { folder });
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toContain(message);
    expect(stderr).not.toMatch(/\n {4}at /);
    expect(stderr).not.toContain("\u001B");
  });

  test("the built program prints an argument error and exits with 2", async () => {
    expect(await lockstep(["snyc"], { folder })).toEqual(await runInProcess(["snyc"], { folder }));
  });

  test("with --output json, a report branch that is the source branch is an error on stdout, with exit code 2", async () => {
    const args = ["run", "--config", "conflict.yaml", "--output", "json"];
    const { code, stdout, stderr } = await lockstep(args, { folder });
    expect({ code, stderr }).toEqual({ code: 2, stderr: "" });
    const document = checkSchema("status-document", stdout);
    expect(document).toMatchObject({ stacks: [], problems: [{ where: "conflict.yaml:5:24" }] });
    expect(stdout).toContain("reports.branch");
    expect(stdout).toContain("a dedicated branch");
  });
});
