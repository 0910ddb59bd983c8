import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { git } from "../../../support/git/git-repository.ts";
import { HOSTS, hostRepository } from "../../../support/git/hosted-repository.ts";
import { readReportBranch } from "../../../support/git/report-branch-content.ts";
import { makeSshKey, verifyCommit } from "../../../support/git/ssh-key.ts";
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
const EMAIL = "bot@team.example";
/** How long the agent waits before it retries a failed report. */
const RETRY_MS = 30_000;

describeReal("A signed drift report", () => {
  test.each(HOSTS)(
    "in %s, an unusable key is reported while drift is reverted, and the report is signed after the repair",
    async (host) => {
      const folder = await mkdtemp(join(tmpdir(), "lockstep-key-"));
      onTestFinished(async () => rm(folder, { recursive: true }));
      const key = await makeSshKey(folder, ["-t", "ed25519"], { email: EMAIL });
      const backupPath = `${key.path}.kept`;
      await rename(key.path, backupPath);
      await writeFile(key.path, "no key\n");
      const clock = movableClock();
      const { folder: repository, source } = await hostRepository(host);
      const reportsConfig = {
        author: { name: "Drift of the team", email: EMAIL },
        trailers: ["Skip-CI: true"],
        signingKeyFile: key.path,
      };
      const config = [`reports: ${JSON.stringify(reportsConfig)}`];
      const stack = await openTestStack({ repository, source, clock, config });
      await stack.commit(manifestFiles(COLOURS));
      await runPasses(stack, 2);

      const target = addressIn(stack.namespace, COLOURS);
      await admin().patch(
        target,
        { merge: { data: { sky: "green" } } },
        { fieldManager: "painter" },
      );
      await untilWatchDelivers(stack, target);
      const failedStatus = await passAndPublish(stack);
      expect((await admin().get(target))["data"]).toEqual({ sky: "blue" });
      // `refusals` is the status field that lists failed requests.
      expect(failedStatus.refusals).toEqual([
        {
          id: "",
          service: "reports",
          code: "no-signature",
          message: `the drift report is queued: the signing key ${key.path} is not an OpenSSH or PKCS#8 private key: create a key with ssh-keygen -t ed25519 -N ""`,
        },
      ]);

      await rename(backupPath, key.path);
      clock.move(RETRY_MS);
      await passAndPublish(stack);
      const { commits } = await readReportBranch(stack);
      expect(commits).toHaveLength(1);
      const branch = stack.reconciler.setup.config.reports.branch;
      // `G` is Git's code for a good signature.
      expect(await verifyCommit(repository, branch, key)).toBe(`G ${EMAIL}`);
      const format = "%an <%ae>|%cn <%ce>|%(trailers:key=Skip-CI)";
      expect((await git(repository, ["log", `--format=${format}`, branch])).trim()).toBe(
        `Drift of the team <${EMAIL}>|Drift of the team <${EMAIL}>|Skip-CI: true`,
      );
      expect(await passAndPublish(stack)).toMatchObject({ refusals: [], inSync: true });
      expect(stack.logLines.join("\n")).not.toMatch(/PRIVATE KEY/);
    },
  );
});

/** Runs a pass, waits for its report attempt, and runs another pass to update the status. */
async function passAndPublish(stack: TestStack): Promise<StackStatus> {
  await stack.pass();
  await stack.reconciler.readers.reports.settle();
  return stack.pass();
}
