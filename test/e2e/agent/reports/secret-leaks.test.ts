import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { git } from "../../../support/git/git-repository.ts";
import { GIT_TOKEN, HOSTS, hostRepository } from "../../../support/git/hosted-repository.ts";
import { readReportBranch } from "../../../support/git/report-branch-content.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

/** Secret values that must not appear in any output. */
const PLANTED = {
  inGit: "planted-in-git",
  byHand: "planted-by-hand",
  added: "planted-as-new-key",
  wrongType: "planted-with-wrong-type",
  notBase64: "planted=not=base64",
  inUrl: "planted-in-a-url",
  bearer: "planted-as-bearer",
  inGitHook: "planted-in-a-hook",
  token: GIT_TOKEN,
};

const LOGIN = secret("login", { password: base64(PLANTED.inGit) });
const LINKS = configMapManifest("links", { wiki: "https://wiki.example/" });
/** Two Secrets that the server rejects. Its error for the first quotes the value. */
const INVALID_SECRETS = [
  secret("wrong-type", { token: [PLANTED.wrongType] }),
  secret("not-base64", { token: PLANTED.notBase64 }),
];

function secret(name: string, data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "Secret", metadata: { name }, data };
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/**
 * Makes foreign changes to sensitive values: a Secret's data, its last-applied annotation, a URL
 * and a header.
 */
async function changeSensitiveValues(stack: TestStack): Promise<void> {
  const login = addressIn(stack.namespace, LOGIN);
  const links = addressIn(stack.namespace, LINKS);
  const namespaceFlag = `--namespace=${stack.namespace}`;
  await kubectl(["apply", namespaceFlag, "--filename=-"], {
    input: JSON.stringify(secret("login", { password: base64(PLANTED.byHand) })),
  });
  const added = { stringData: { added: PLANTED.added } };
  await kubectl(["patch", "secret", "login", namespaceFlag, `--patch=${JSON.stringify(added)}`]);
  const data = {
    wiki: `https://bot:${PLANTED.inUrl}@wiki.example/?q=1`,
    header: `Authorization: Bearer ${PLANTED.bearer}`,
  };
  await admin().patch(links, { merge: { data } }, { fieldManager: "linker" });
  await untilWatchDelivers(stack, login, links);
}

/** Makes a Git pre-receive hook reject pushes with a message that contains credentials. */
async function refuseReports(
  repository: Awaited<ReturnType<typeof hostRepository>>,
): Promise<void> {
  await repository.refusePushes(`see https://bot:${PLANTED.inGitHook}@wiki.example/ ${GIT_TOKEN}`);
}

/** All of the agent's output as one text. */
async function allOutput(stack: TestStack): Promise<string> {
  const events = await Promise.all(
    [stack.namespace, stack.agentNamespace, "default"].map(async (namespace) =>
      admin().list({ apiVersion: "events.k8s.io/v1", kind: "Event", namespace }),
    ),
  );
  const agentConfigMaps = await admin().list({
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace: stack.agentNamespace,
  });
  const preview = await stack.preview();
  const branch = `lockstep/test/${stack.name}`;
  const reportBranch = await git(stack.repository, ["log", "--patch", "--format=fuller", branch]);
  const parts = [events.flat(), agentConfigMaps, preview, stack.reconciler.status, stack.logLines];
  return `${parts.map((part) => JSON.stringify(part)).join("\n")}\n${reportBranch}`;
}

describeReal("The agent's output", () => {
  test.each(HOSTS)(
    "no Secret value, token or URL credential is in a log line, Event, report, commit or status (%s)",
    async (host) => {
      const repository = await hostRepository(host);
      const { folder, source, server } = repository;
      const clock = movableClock();
      const stack = await openTestStack({ repository: folder, source, clock });
      await stack.commit(manifestFiles(LOGIN, LINKS));
      await runPasses(stack, 2);
      await refuseReports(repository);
      await changeSensitiveValues(stack);
      await stack.pass();
      await stack.reconciler.readers.reports.settle();
      await stack.commit(manifestFiles(...INVALID_SECRETS));
      await runPasses(stack, 2);
      if (server !== undefined) {
        server.intercept = (_, response) => {
          response.writeHead(401, { "x-echo": GIT_TOKEN }).end(`no such token: ${GIT_TOKEN}`);
          return true;
        };
        await runPasses(stack, 2);
        server.intercept = () => false;
      }
      await repository.refusePushes(undefined);
      clock.move(60_000);
      await runPasses(stack, 2);
      const { report } = await readReportBranch(stack);

      const output = await allOutput(stack);

      expect(report["entries"]).not.toHaveLength(0);
      // A control: the output must mention the changes, or the leak check would pass trivially.
      for (const what of ["DriftReverted", "/data/password", "/data/added", "(secret)", "linker"]) {
        expect(output).toContain(what);
      }
      expect(output).toContain(server === undefined ? "Secret/" : "push-refused");
      // `refusals` is the status field that lists failed requests.
      expect(stack.reconciler.status.refusals.map(({ id, code }) => `${id} ${code}`)).toEqual([
        expect.stringMatching(/not-base64 invalid$/),
        expect.stringMatching(/wrong-type invalid$/),
      ]);
      const leaks = Object.entries(PLANTED).filter(
        ([, value]) => output.includes(value) || output.includes(base64(value)),
      );
      expect(leaks).toEqual([]);
    },
  );
});
