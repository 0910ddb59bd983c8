import { expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import { configMapManifest, deployment } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  openInSync,
  passUntilRolled,
  podWithEnv,
  SHORT_WINDOW,
  WATCH_LABEL,
} from "../../../support/plan/restart-fixture.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const SETTINGS = configMapManifest("settings", { colour: "blue" }, { labels: WATCH_LABEL });
const POD = podWithEnv({ configMapRef: { name: "settings" } });
const WEB = deployment("web", { pod: POD });
const BYSTANDER = deployment("bystander", { pod: POD });

describeReal("an edit of a ConfigMap from Git is reverted", () => {
  test("the pods that started with the edit restart once, also under a new agent, and no others do", async () => {
    const first = await openInSync([SETTINGS, WEB, BYSTANDER], []);
    const namespace = `--namespace=${first.namespace}`;
    await suspendStack(first.reconciler, { reason: "incident", until: "" });
    await runPasses(first, 2);
    // An agent that stops stores its state, and with it what the pods have read.
    await first.reconciler.recorder.flush();
    await first.reconciler.close();
    await runKubectl(["patch", "configmap/settings", namespace, '-p={"data":{"colour":"red"}}']);
    await runKubectl(["rollout", "restart", "deployment/web", namespace]);
    await runKubectl(["rollout", "status", "deployment/web", namespace]);

    const stack = await openTestStack({ reuseFrom: first, config: [SHORT_WINDOW] });
    await runPasses(stack, 1);
    await suspendStack(stack.reconciler, undefined);
    // The first pod template, kubectl's restart, and Lockstep's restart.
    await passUntilRolled(stack, [WEB], 3);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(3);
    expect(await countRollouts(stack, BYSTANDER)).toBe(1);
  });
});
