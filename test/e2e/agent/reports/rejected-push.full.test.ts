import { rename } from "node:fs/promises";
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  type HOSTS,
  type HostedRepository,
  hostRepository,
} from "../../../support/git/hosted-repository.ts";
import { readReportBranch, summarizeEntries } from "../../../support/git/report-branch-content.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const COLOURS = configMapManifest("colours", { sky: "blue" });
/** How long the agent waits before it retries a failed report. */
const RETRY_MS = 30_000;

const CONFIG = ["reports: { safeNames: [sky, sea] }"];

/** A fault that makes a repository reject reports, and its repair. */
interface Fault {
  readonly fault: string;
  readonly host: (typeof HOSTS)[number];
  readonly inject: (repository: HostedRepository) => Promise<void>;
  readonly repair: (repository: HostedRepository) => Promise<void>;
  /** The expected error codes in the status. A code appears twice if the fetch fails as well. */
  readonly errors: readonly string[];
}

const FAULTS: readonly Fault[] = [
  {
    fault: "the token may only read",
    host: "an https server",
    inject: async ({ server }) => {
      if (server === undefined) return;
      server.intercept = (request, response) => {
        if (request.url?.includes("receive-pack") !== true) return false;
        response.writeHead(403, { "content-type": "text/plain" }).end("read only");
        return true;
      };
    },
    repair: repairServer,
    errors: ["forbidden"],
  },
  {
    fault: "the server is down",
    host: "an https server",
    inject: async ({ server }) => {
      if (server === undefined) return;
      server.intercept = (_, response) => {
        response.destroy();
        return true;
      };
    },
    repair: repairServer,
    errors: ["unreachable", "unreachable"],
  },
  {
    fault: "a Git server hook rejects the push",
    host: "an https server",
    inject: async (repository) => repository.refusePushes("no reports on Fridays"),
    repair: async (repository) => repository.refusePushes(undefined),
    errors: ["push-refused"],
  },
  {
    fault: "the folder is gone",
    host: "a folder",
    inject: async ({ folder }) => rename(folder, `${folder}.away`),
    repair: async ({ folder }) => rename(`${folder}.away`, folder),
    errors: ["not-found", "not-found"],
  },
];

async function repairServer({ server }: HostedRepository): Promise<void> {
  if (server !== undefined) server.intercept = () => false;
}

describeReal("A repository that rejects drift reports", () => {
  test.each(FAULTS)(
    "drift is reverted, the status has the error, and the report arrives in one commit after the repair ($fault)",
    async ({ host, inject, repair, errors }) => {
      const repository = await hostRepository(host);
      const clock = movableClock();
      const { folder, source } = repository;
      const stack = await openTestStack({ repository: folder, source, clock, config: CONFIG });
      await stack.commit(manifestFiles(COLOURS));
      await runPasses(stack, 2);
      await inject(repository);

      await editConfigMap(stack, { sky: "green" });
      await editConfigMap(stack, { sea: "grey" });
      clock.move(RETRY_MS);
      const status = await passAndPublish(stack);

      expect(await liveConfigMapData(stack)).toEqual({ sky: "blue" });
      // `refusals` is the status field that lists failed requests.
      // These errors concern no object, so their `id` is empty.
      expect(status.refusals.map(({ id, code }) => `${id}${code}`).toSorted()).toEqual(errors);
      expect(status.refusals.map(({ message }) => message)).toContainEqual(
        expect.stringMatching(/^the drift report is queued: /),
      );
      await repair(repository);
      clock.move(RETRY_MS);
      await passAndPublish(stack);

      const { commits, report } = await readReportBranch(stack);
      expect(commits).toHaveLength(1);
      expect(summarizeEntries(report)).toEqual([
        'ConfigMap/colours /data/sea = "grey" by painter: reverted',
        'ConfigMap/colours /data/sky = "green" by painter: reverted',
      ]);
      expect(await passAndPublish(stack)).toMatchObject({ refusals: [], inSync: true });
      expect((await readReportBranch(stack)).commits).toEqual(commits);
    },
  );

  test("a rejected push is not retried on every pass", async () => {
    const repository = await hostRepository("an https server");
    const clock = movableClock();
    const { folder, source, server } = repository;
    const stack = await openTestStack({ repository: folder, source, clock, config: CONFIG });
    await stack.commit(manifestFiles(COLOURS));
    await runPasses(stack, 2);
    await repository.refusePushes("no reports on Fridays");
    server?.requests.splice(0);

    for (const sky of ["green", "grey", "red", "white"]) {
      await editConfigMap(stack, { sky });
      await passAndPublish(stack);
    }

    const pushes = server?.requests.filter((each) => each.endsWith("/git-receive-pack"));
    expect(pushes).toHaveLength(1);
    await repository.refusePushes(undefined);
    clock.move(RETRY_MS);
    await passAndPublish(stack);
    expect((await readReportBranch(stack)).report["entries"]).toHaveLength(4);
  });
});

async function editConfigMap(stack: TestStack, data: JsonObject): Promise<void> {
  const target = addressIn(stack.namespace, COLOURS);
  await admin().patch(target, { merge: { data } }, { fieldManager: "painter" });
  await untilWatchDelivers(stack, target);
  await stack.pass();
}

/** Runs a pass, waits for its report attempt, and runs another pass to update the status. */
async function passAndPublish(stack: TestStack): Promise<StackStatus> {
  await stack.pass();
  await stack.reconciler.readers.reports.settle();
  return stack.pass();
}

async function liveConfigMapData(stack: TestStack): Promise<unknown> {
  return (await admin().get(addressIn(stack.namespace, COLOURS)))["data"];
}
