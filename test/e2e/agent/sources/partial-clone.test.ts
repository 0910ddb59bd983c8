import { expect, test } from "vitest";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { git } from "../../../support/git/git-repository.ts";
import { type HostedRepository, hostRepository } from "../../../support/git/hosted-repository.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const FIRST = configMapManifest("first", { a: "1" });
const SECOND = configMapManifest("second", { a: "2" });
const RETRY_MS = 600_000;

/** The server lists refs and sends commits, but fails to send files. */
async function hostWithFilters(): Promise<HostedRepository & { sendsFiles: boolean }> {
  const repository = { ...(await hostRepository("an https server")), sendsFiles: true };
  await git(repository.folder, ["config", "uploadpack.allowFilter", "true"]);
  repository.server.intercept = (_, response, isFetch, body) => {
    const wantsFiles = isFetch && !/deepen|have /.test(body);
    return wantsFiles && !repository.sendsFiles && Boolean(response.writeHead(503).end());
  };
  return repository;
}

async function exists(stack: TestStack, manifest: typeof FIRST): Promise<boolean> {
  return (await admin().find(addressIn(stack.namespace, manifest))) !== undefined;
}

describeReal("a file that a partial clone cannot fetch", () => {
  test("prunes nothing and is not in sync, until the server sends it", async () => {
    const [repository, clock] = [await hostWithFilters(), movableClock()];
    const { folder, source } = repository;
    const stack = await openTestStack({ repository: folder, source, clock });
    await stack.commit(manifestFiles(FIRST));
    await stack.sync();
    repository.sendsFiles = false;
    const [[path, text]] = Object.entries(manifestFiles(FIRST));
    // A file of this size does not come with its commit.
    const large = `${text}\n# ${"-".repeat(70_000)}\n`;
    await stack.commit({ [path]: null, "moved.yaml": large, ...manifestFiles(SECOND) });

    const status = await stack.sync();
    expect(status).toMatchObject({ inSync: false, refusals: [{ code: "unreachable" }] });
    expect([await exists(stack, FIRST), await exists(stack, SECOND)]).toEqual([true, false]);

    repository.sendsFiles = true;
    clock.move(RETRY_MS);
    expect(await stack.sync()).toMatchObject({ inSync: true, refusals: [] });
    expect([await exists(stack, FIRST), await exists(stack, SECOND)]).toEqual([true, true]);
  });
});
