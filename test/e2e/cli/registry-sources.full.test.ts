import { readFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { pushArtifact, startRegistry } from "../../support/network/registry.ts";
import { LOGIN } from "../../support/network/secrets.ts";
import { pathWith } from "../../support/real/programs.ts";
import { configMap } from "../../support/stack/render-stack.ts";

describeReal("a private registry", () => {
  test("serves an OCI artifact and the chart that the artifact declares, using the credentials in a Secret", async () => {
    const registry = await startRegistry();
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { namespace, folder } = workspace;
    const loginSecret = { name: "login", namespace };
    const secretRefs = { secretRef: loginSecret, certSecretRef: loginSecret };
    const repository = `oci://${registry.host}/team`;
    await workspace.configure({
      source: { path: "prod", allowHosts: [registry.host] },
      stack: { children: { from: ["lockstep"] }, substitute: { vars: { COLOUR: "red" } } },
    });
    await workspace.commit({
      "prod/app.yaml": stackDocument("app", {
        source: {
          path: "app",
          artifact: { url: `${repository}/manifests`, semver: "1.x", ...secretRefs },
        },
        children: { from: ["lockstep"] },
      }),
    });
    const db = stackDocument("db", {
      helm: {
        chart: { repository, name: "db", version: "1.x", ...secretRefs },
        versionSuffix: "digest",
      },
    });
    async function publish(version: string): Promise<string> {
      const settings = configMap("settings", `\${COLOUR}-${version}`);
      return pushArtifact(registry, version, { "app/map.yaml": settings, "app/db.yaml": db });
    }
    async function sync(): Promise<{ code: number | undefined; output: string }> {
      const { code, stdout, stderr } = await lockstep(["sync"], {
        folder,
        env: { PATH: pathWith("helm") },
      });
      expect(stdout + stderr).not.toContain(LOGIN.password);
      return { code, output: stdout + stderr };
    }
    const target = { apiVersion: "v1", kind: "ConfigMap", namespace };

    await publish("1.0.0");
    expect((await sync()).output).toContain("(source.artifact.certSecretRef) does not exist");
    const stringData = { ...LOGIN, "ca.crt": await readFile(registry.caFile, "utf8") };
    await admin().create({ apiVersion: "v1", kind: "Secret", metadata: loginSecret, stringData });
    expect(await sync()).toMatchObject({ code: 0 });
    expect(await admin().get({ ...target, name: "db-db" })).toMatchObject({
      data: { value: "hello" },
    });

    const digest = await publish("1.1.0");
    expect(await sync()).toMatchObject({ code: 0 });
    const settings = await admin().get({ ...target, name: "settings" });
    expect(textAt(settings, "data", "value")).toBe("red-1.1.0");
    expect(`sha256:${textAt(settings, "metadata", "annotations", "lockstep.dev/revision")}`).toBe(
      digest,
    );
  });
});
