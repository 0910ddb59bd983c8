import { expect, onTestFinished, test } from "vitest";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { configMap, folderWith, runTool } from "../../support/stack/render-stack.ts";

function chartAt(version: string) {
  return {
    "Chart.yaml": `apiVersion: v2\nname: db\nversion: ${version}\nappVersion: 1.10\ndeprecated: false\n`,
    "values.yaml": "answer: default\nsize: 1\n",
    "templates/map.yaml": configMap("db", '"{{ .Chart.Version }}"'),
    "templates/old.yaml": version === "1.0.0" ? configMap("old", "a") : "",
    "templates/answer.yaml": configMap("answer", "{{ .Values.answer | quote }}"),
    // It is so large that it is recorded as JSON.
    "templates/large.yaml": configMap(
      "large",
      String.raw`"${version}\N\x7f{{ repeat 70000 "é" }}"`,
    ),
    "templates/secret.yaml": `{{- $old := lookup "v1" "Secret" .Release.Namespace "db" }}
apiVersion: v1
kind: Secret
metadata: { name: db }
data:
  password: {{ dig "data" "password" (randAlphaNum 24 | b64enc) $old }}
`,
    "templates/test.yaml": `apiVersion: v1
kind: ConfigMap
metadata: { name: check, annotations: { helm.sh/hook: test, helm.sh/hook-weight: "-2" } }
`,
  };
}

describeReal("helm.record under the generated roles", () => {
  test("Helm 3 and 4 show each rollout, a rollback by hand is reverted, and Helm carries on after release", async () => {
    const parameters = [{ name: "replicas", value: "2" }];
    const stack = { helm: { record: true, values: { answer: "0644" }, parameters } };
    const agent = await openInstalledAgent({ stack });
    onTestFinished(async () => agent.close());
    const { workspace } = agent;
    const folder = await folderWith(chartAt("3.0.0"));
    async function helm(program: "helm" | "helm3", command: string): Promise<string> {
      const flags = `-n ${workspace.namespace} --kubeconfig ${realCluster().kubeconfig}`;
      return runTool(program, `${command} ${flags}`, folder);
    }
    async function history(program: "helm" | "helm3"): Promise<readonly string[]> {
      return JSON.parse(await helm(program, "history shop -o json")).map(
        (each: Record<string, string>) =>
          [each["revision"], each["status"], each["chart"], each["app_version"]].join(" "),
      );
    }
    async function field(object: string, path: string): Promise<string> {
      return agent.kubectl("get", ...object.split(" "), "-o", `jsonpath={${path}}`);
    }

    const first = await workspace.commit(chartAt("1.0.0"));
    await agent.install();
    await agent.restart();
    await agent.waitUntilInSync(first);
    const password = await field("secret db", ".data.password");
    await agent.kubectl("label", "secret", "sh.helm.release.v1.shop.v1", "team=cart");
    await agent.waitUntilInSync(await workspace.commit(chartAt("2.0.0")));
    await agent.waitUntilInSync(await workspace.commit(chartAt("3.0.0")));
    for (const program of ["helm", "helm3"] as const) {
      expect(await history(program)).toEqual([
        "1 superseded db-1.0.0 1.10",
        "2 superseded db-2.0.0 1.10",
        "3 deployed db-3.0.0 1.10",
      ]);
      const values = JSON.parse(await helm(program, "get values shop --all -o json"));
      expect(values).toEqual({ answer: "0644", replicas: 2, size: 1 });
      expect(await helm(program, "get manifest shop --revision 1")).toContain(password);
      expect(await helm(program, "get hooks shop")).toContain("name: check");
    }

    expect(await helm("helm", "list -l team=cart")).toContain("db-3.0.0");

    await helm("helm3", "rollback shop 1");
    await agent.until("the rollback is reverted", async () => {
      const { lints = [], inSync } = (await agent.statusOf()) ?? {};
      return inSync === true && lints.some(({ what }) => what.startsWith("helm rollback was run"));
    });
    await agent.until("the revert is recorded", async () =>
      (await history("helm")).includes("5 deployed db-3.0.0 1.10"),
    );
    expect(await field("configmap db", ".data.value")).toBe("3.0.0");
    expect(await field("configmap old --ignore-not-found", ".metadata.name")).toBe("");
    expect(agent.output()).not.toMatch(/forbidden/);

    await agent.stop();
    await workspace.configure({ stack: { ...stack, mode: "off" } });
    expect(await agent.run("release shop")).toMatchObject({ code: 0 });
    const objects = "secret/db configmap/db configmap/answer";
    const versions = await field(objects, ".items[*].metadata.resourceVersion");
    await helm("helm", "upgrade shop . --reuse-values");
    expect(await field(objects, ".items[*].metadata.resourceVersion")).toBe(versions);
    await helm("helm", "rollback shop 2");
    expect(await field(objects, ".items[*].data.*")).toBe(`${password} 2.0.0 0644`);
    expect(await field("configmap large", ".data.value")).toBe(
      `2.0.0\u0085\u007F${"é".repeat(70_000)}`,
    );
  });
});
