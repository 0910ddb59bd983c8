import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { startRegistry } from "../../support/network/registry.ts";
import { LOGIN } from "../../support/network/secrets.ts";
import { pathWith, programPath } from "../../support/real/programs.ts";
import { chart, folderWith, runTool } from "../../support/stack/render-stack.ts";

function refusal(live: string): object {
  const output = expect.stringContaining("has no signature that helm.chart.verify trusts");
  return { isInSync: false, live, output };
}

describeReal("with the real cosign", () => {
  test("a signed chart rolls out; an unsigned one, another key's and a re-pushed tag do not", async () => {
    const { host, caFile } = await startRegistry();
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { namespace, folder } = workspace;
    async function cosign(args: string): Promise<void> {
      // The proxy accepts no connection, so cosign reaches only loopback.
      const env = { HOME: folder, COSIGN_PASSWORD: "", HTTPS_PROXY: "http://127.0.0.1:0" };
      await promisify(execFile)(programPath("cosign"), args.split(" "), { cwd: folder, env });
    }
    async function push(version: string, greeting: string): Promise<void> {
      const files = {
        ...chart("db", "db", { version }),
        "db/values.yaml": `greeting: ${greeting}`,
      };
      const cwd = await folderWith(files);
      await runTool("helm", "package db", cwd);
      const login = `--ca-file ${caFile} --username robot --password ${LOGIN.password}`;
      await runTool("helm", `push db-${version}.tgz oci://${host}/team ${login}`, cwd);
    }
    async function sign(version: string, key: string, format = "true"): Promise<void> {
      const login = `--registry-cacert=${caFile} --registry-username=robot --registry-password=${LOGIN.password}`;
      const flags = `--use-signing-config=false --tlog-upload=false --new-bundle-format=${format}`;
      await cosign(`sign --yes --key=${key}.key ${flags} ${login} ${host}/team/db:${version}`);
    }
    async function sync() {
      const env = { PATH: pathWith("helm", "cosign"), PASSWORD: LOGIN.password };
      const { code, stdout, stderr } = await lockstep(["sync"], { folder, env });
      const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "shop-db" };
      const live = textAt(await admin().get(target), "data", "value");
      return { isInSync: code === 0, live, output: stdout + stderr };
    }
    await cosign("generate-key-pair --output-key-prefix=ours");
    await cosign("generate-key-pair --output-key-prefix=other");
    const verify = { keysFile: join(folder, "ours.pub") };
    await workspace.configure({
      source: { credentials: [{ host, username: "robot", tokenEnv: "PASSWORD", caFile }] },
      stack: {
        helm: { chart: { repository: `oci://${host}/team`, name: "db", version: "1.x", verify } },
      },
    });
    await workspace.commit({ "README.md": "" });

    await sign("1.0.0", "ours");
    expect(await sync()).toMatchObject({ isInSync: true, live: "hello" });
    await push("1.1.0", "second");
    expect(await sync()).toMatchObject(refusal("hello"));
    // The format of cosign 2.
    await sign("1.1.0", "other", "false");
    expect(await sync()).toMatchObject(refusal("hello"));
    await sign("1.1.0", "other");
    await sign("1.1.0", "ours", "false");
    expect(await sync()).toMatchObject({ isInSync: true, live: "second" });
    await push("1.1.0", "replaced");
    expect(await sync()).toMatchObject(refusal("second"));
  });
});
