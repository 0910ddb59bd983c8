import { expect, onTestFinished, test, vi } from "vitest";
import { WebhookRouter } from "../../../../src/agent/manager/webhooks.ts";
import { startWebhookServer } from "../../../../src/web/webhooks/server.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { gitHubPushBody } from "../../../support/forge/github/judge.ts";
import { hostRepository } from "../../../support/git/hosted-repository.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";
import { githubHeaders, gitlabHeaders, sendWebhook } from "../../../support/web/webhook-request.ts";

const SECRET = "the webhook secret";

/** A yearly schedule, so that only events trigger a pass. */
const YEARLY_SCHEDULE = 'schedule: "0 0 1 1 *"';

/** A synced stack with an HTTPS repository and a webhook listener. */
async function openWithWebhookServer(): Promise<{
  readonly stack: TestStack;
  readonly port: number;
}> {
  const { folder, source } = await hostRepository("an https server");
  const stack = await openTestStack({ repository: folder, source, config: [YEARLY_SCHEDULE] });
  const router = new WebhookRouter();
  onTestFinished(router.add(stack.reconciler));
  const webhookServer = await startWebhookServer(
    { host: "127.0.0.1", port: 0 },
    {
      readSecret: async () => Promise.resolve(SECRET),
      triggerFetch: (repositories) => router.trigger(repositories),
      metrics: { webhookHandled: () => undefined },
      log: stack.reconciler.setup.ports.log,
      now: () => SYSTEM_CLOCK.now(),
    },
  );
  onTestFinished(async () => webhookServer.close());
  await stack.commit(manifestFiles(configMapManifest("colours", { sky: "blue" })));
  stack.start();
  await stack.until("the stack is in sync", ({ inSync }) => inSync);
  await stack.reconciler.readers.reports.settle();
  return { stack, port: webhookServer.port };
}

describeReal("A push webhook", () => {
  test("triggers a fetch without waiting for the schedule", async () => {
    const { stack, port } = await openWithWebhookServer();
    const commit = await stack.commit(manifestFiles(configMapManifest("colours", { sky: "grey" })));
    const body = gitHubPushBody({
      clone_url: stack.source.url.replace("https://", "https://bot@"),
    });
    const response = await sendWebhook(port, { body, headers: githubHeaders(SECRET, body) });
    await stack.until("the commit is seen", () => stack.reconciler.source.tip === commit);
    expect(response.status).toBe(202);
    await stack.until(
      "the commit is applied",
      ({ revision, inSync }) => inSync && revision === commit,
    );
    const live = await admin().get(addressIn(stack.namespace, configMapManifest("colours", {})));
    expect(live["data"]).toEqual({ sky: "grey" });
  });

  test("for another repository or with a wrong secret triggers no fetch", async () => {
    const { stack, port } = await openWithWebhookServer();
    const triggerFetch = vi.spyOn(stack.reconciler.source.fetchTrigger, "fire");
    const otherRepositoryBody = gitHubPushBody({ clone_url: "https://localhost/other.git" });
    const responses = [
      await sendWebhook(port, {
        body: otherRepositoryBody,
        headers: githubHeaders(SECRET, otherRepositoryBody),
      }),
      await sendWebhook(port, { body: "{}", headers: gitlabHeaders("guessed") }),
    ];
    expect(responses.map(({ status }) => status)).toEqual([202, 401]);
    expect(triggerFetch).not.toHaveBeenCalled();
    // A control: a valid webhook that names no repository triggers every stack.
    await sendWebhook(port, { body: "{}", headers: gitlabHeaders(SECRET) });
    expect(triggerFetch).toHaveBeenCalledOnce();
  });
});
