import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { pathWith } from "../../support/real/programs.ts";
import { folderWith } from "../../support/stack/render-stack.ts";

const CHART = {
  "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "chart/values.yaml": "type: ClusterIP\n",
  "chart/templates/web.yaml": `apiVersion: v1
kind: Service
metadata: { name: web }
spec: { type: {{ .Values.type }}, ports: [{ port: 80 }] }
`,
};

describeReal("lockstep adopt", () => {
  test("leaves out an added field only if the server adds it by itself", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { folder, namespace } = workspace;
    const options = { folder, env: { PATH: pathWith("helm") } };
    await workspace.configure({ source: { path: "chart" } });
    await workspace.commit(CHART);
    expect(await lockstep(["sync"], options)).toMatchObject({ code: 0 });
    async function adopt(spec: object) {
      await kubectl(["patch", "service/web", "-n", namespace, "-p", JSON.stringify({ spec })]);
      const args = ["adopt", "--folder", await folderWith(CHART), "--output=json"];
      return JSON.parse((await lockstep(args, options)).stdout).stacks[0];
    }

    // The new type brings the default `externalTrafficPolicy`, which the chart cannot set.
    expect(await adopt({ type: "NodePort" })).toMatchObject({
      edited: [{ path: "/spec/type" }],
      refused: [],
    });
    expect(await adopt({ publishNotReadyAddresses: true })).toMatchObject({
      edited: [],
      refused: expect.arrayContaining([
        expect.objectContaining({ path: "/spec/publishNotReadyAddresses", reason: "no-value" }),
      ]),
    });
  });
});
