import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import { readReportBranch } from "../../../support/git/report-branch-content.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  respondWithStatus,
  respondWithVersion,
  secretData,
  startVersionServer,
  type VersionServer,
} from "../../../support/network/version-server.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { NEW, OLD } from "../../../support/rollout/elastic-stack.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const USERNAME = "outside-reader";
const PASSWORD = "s3cr3t-of-the-outside";

describeReal("targets outside the cluster", () => {
  test("polling opens the gate after an external upgrade, without any change in Kubernetes", async () => {
    const { stack, server, kibana } = await openFixture({ poll: "2s" });
    server.handle = respondWithVersion(OLD);
    await stack.commit(kibanaFiles(OLD));
    stack.start();
    await stack.until("Kibana is applied", () => isKibanaAppliedAt(stack, OLD));
    await stack.commit(kibanaFiles(NEW));
    // A blocker reads `<target> <reason> wants <required> has <observed>`.
    await stack.until("Kibana is held", () =>
      kibanaBlockers(stack).includes(`Secret/outside VersionBehind wants ${NEW} has ${OLD}`),
    );
    expect(textAt(await admin().get(kibana), "spec", "version")).toBe(OLD);
    // Waits until the hold is recorded, so that only the external server changes afterwards.
    await eventually("a poll causes no write", async () => {
      const mark = await auditMark();
      const before = server.requests.length;
      await eventually("the server is polled again", () => server.requests.length > before);
      return (await auditSince(mark, { user: stack.user.name, isWrite: true })).length === 0;
    });
    server.handle = respondWithVersion(NEW);
    await eventually("Kibana is upgraded", async () => {
      return textAt(await admin().get(kibana), "spec", "version") === NEW;
    });
    expect(server.requests.every((each) => each === `/ Basic ${basicCredentials()}`)).toBe(true);
  });

  test("the server is not polled while nothing waits, and the Secret is only read", async () => {
    const { stack, server } = await openFixture({ poll: "1s" });
    server.handle = respondWithVersion(NEW);
    const mark = await auditMark();
    await stack.commit(kibanaFiles(NEW));
    await passUntil(stack, "Kibana is applied", () => isKibanaAppliedAt(stack, NEW));
    const requestCount = server.requests.length;
    expect(requestCount).toBe(1);
    await runPasses(stack, 3);
    expect(server.requests).toHaveLength(requestCount);
    const entries = await auditSince(mark, { user: stack.user.name, namespace: stack.namespace });
    const verbs = entries.filter((each) => each.resource === "secrets").map((each) => each.verb);
    expect(verbs.length).toBeGreaterThan(0);
    expect(verbs.filter((verb) => !["get", "list", "watch"].includes(verb))).toEqual([]);
  });

  test.each(
    sampleRows(
      [
        {
          failure: "401",
          handle: respondWithStatus(401),
          // `have` is the blocker's description of what was observed.
          have: "it rejected the credentials in its Secret (401)",
        },
        { failure: "TLS", ca: "another", have: "its certificate is not trusted, or TLS failed" },
        { failure: "time-out", handle: () => undefined, have: "the request to it timed out" },
        {
          failure: "redirect",
          handle: respondWithStatus(302, { location: "/elsewhere" }),
          have: "it returned a redirect, which Lockstep does not follow",
        },
        { failure: "host", allow: "es.example", have: "its host is not in external.allow" },
      ],
      ({ failure }) => failure === "401",
    ),
  )(
    "a failed query ($failure) holds with ExternalUnreachable, and no credential is leaked",
    async ({ handle, ca, allow, have }) => {
      const { stack, server } = await openFixture({ ca, allow });
      server.handle = handle ?? respondWithVersion(NEW);
      const mark = await auditMark();
      await stack.commit({ ...kibanaFiles(NEW), ...manifestFiles(settings()) });
      const expectedBlocker = `Secret/outside ExternalUnreachable wants ${NEW} has ${have}`;
      await passUntil(stack, "Kibana is held", () =>
        kibanaBlockers(stack).includes(expectedBlocker),
      );
      // Only drift causes a report, which then also lists the held objects.
      const patchOptions = { fieldManager: "kubectl-edit" };
      await admin().patch(
        settingsTarget(stack),
        { merge: { data: { x: "verbose" } } },
        patchOptions,
      );
      await passUntil(stack, "the edit is reverted", ({ drift }) => drift.length > 0);
      await runPasses(stack, 2);
      const { markdown, report, messages } = await readReportBranch(stack);
      expect([markdown, JSON.stringify(report)]).toEqual([
        expect.stringContaining("ExternalUnreachable"),
        expect.stringContaining("verbose"),
      ]);
      expect(kibanaBlockers(stack)).toEqual([expectedBlocker]);
      const written = await writesSince(stack, mark);
      expect(written.filter(({ resource }) => resource === "kibanas")).toEqual([]);
      const preview = await stack.preview();
      const events = await admin().list({
        apiVersion: "v1",
        kind: "Event",
        namespace: stack.namespace,
      });
      const stateConfigMaps = await admin().list({
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace: stack.agentNamespace,
      });
      const reportBranch = [markdown, report, messages];
      const status = [stack.reconciler.status, preview];
      const allOutput = JSON.stringify([
        status,
        reportBranch,
        events,
        stateConfigMaps,
        stack.logLines,
      ]);
      expect(allOutput).toContain("ExternalUnreachable");
      for (const secret of [USERNAME, PASSWORD, basicCredentials()]) {
        expect(allOutput).not.toContain(secret);
      }
      // Looks for the port only after a colon or the word "port", because the digits alone could also be
      // part of a commit, a uid or a resource version.
      expect(allOutput).not.toMatch(new RegExp(`(:|port\\W+)${server.port}\\b`, "i"));
    },
  );

  test("a host name that resolves to loopback is rejected, even if the configuration allows it", async () => {
    const { stack, server } = await openFixture({ host: "localhost", allow: "localhost" });
    server.handle = respondWithVersion(NEW);
    await stack.commit(kibanaFiles(NEW));
    await passUntil(stack, "Kibana is held", () => kibanaBlockers(stack).length > 0);
    expect(kibanaBlockers(stack)).toEqual([
      `Secret/outside ExternalUnreachable wants ${NEW} has its host resolves to a loopback or link-local address, or to the API server`,
    ]);
    expect(server.requests).toEqual([]);
  });

  test("a missing Secret holds the dependent, and its creation triggers a query at once", async () => {
    const { stack, server, createSecret } = await openFixture({ hasSecret: false, poll: "1h" });
    server.handle = respondWithVersion(NEW);
    await stack.commit(kibanaFiles(NEW));
    await passUntil(stack, "Kibana is held", () => kibanaBlockers(stack).length > 0);
    expect(kibanaBlockers(stack)[0]).toContain("Secret/outside TargetNotFound");
    stack.start();
    await createSecret();
    await stack.until("Kibana is applied", () => isKibanaAppliedAt(stack, NEW));
  });

  test("a Secret in Git is applied first, both initially and when its URL changes", async () => {
    const { stack, server, secret, kibana } = await openFixture({ hasSecret: false });
    const otherServer = await startVersionServer();
    server.handle = respondWithVersion(OLD);
    await stack.commit({ ...kibanaFiles(OLD), ...manifestFiles(secret) });
    await passUntil(stack, "Kibana is applied", () => isKibanaAppliedAt(stack, OLD));
    otherServer.handle = respondWithVersion(NEW);
    const url = `https://127.0.0.1:${otherServer.port}`;
    const secretWithNewUrl = {
      ...secret,
      data: { ...objectAt(secret, "data"), ...secretData({ url, "ca.crt": otherServer.ca }) },
    };
    await stack.commit({ ...kibanaFiles(NEW), ...manifestFiles(secretWithNewUrl) });
    await passUntil(stack, "Kibana is upgraded", () => isKibanaAppliedAt(stack, NEW));
    expect(textAt(await admin().get(kibana), "spec", "version")).toBe(NEW);
    expect(otherServer.requests.length).toBeGreaterThan(0);
  });

  test("a preview also queries the server once", async () => {
    const { stack, server } = await openFixture();
    server.handle = respondWithVersion(OLD);
    await stack.commit(kibanaFiles(NEW));
    const { objects } = await stack.preview();
    expect(objects.flatMap(({ blockers }) => blockers.map(({ reason }) => reason))).toEqual([
      "VersionBehind",
    ]);
    expect(server.requests).toHaveLength(1);
  });
});

interface Fixture {
  readonly stack: TestStack;
  readonly server: VersionServer;
  readonly kibana: ObjectAddress;
  readonly secret: JsonObject;
  readonly createSecret: () => Promise<void>;
}

/**
 * A stack that may query a local server, which stands in for an external Elasticsearch. The Secret
 * `outside` holds its URL and credentials. If `ca` is set, the Secret has another server's CA.
 */
async function openFixture({
  poll = "1s",
  host = "127.0.0.1",
  ca,
  allow = host,
  hasSecret = true,
}: {
  readonly poll?: string;
  readonly host?: string;
  readonly ca?: string | undefined;
  readonly allow?: string | undefined;
  readonly hasSecret?: boolean;
} = {}): Promise<Fixture> {
  const server = await startVersionServer();
  const namespace = await freshNamespace();
  const caServer = ca === undefined ? server : await startVersionServer();
  const url = `https://${host}:${server.port}`;
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "outside", namespace },
    data: secretData({ url, username: USERNAME, password: PASSWORD, "ca.crt": caServer.ca }),
  };
  async function createSecret(): Promise<void> {
    await admin().create(secret);
  }
  if (hasSecret) await createSecret();
  const stack = await openTestStack({
    namespace,
    config: [`external: { allow: ["${allow}"], poll: ${poll} }`],
  });
  const kibana = elasticTarget("Kibana", namespace, "ui");
  return { stack, server, kibana, secret, createSecret };
}

function kibanaFiles(version: string): ReturnType<typeof manifestFiles> {
  const spec = { version, elasticsearchRef: { secretName: "outside" } };
  return manifestFiles(elasticObject("Kibana", { name: "ui" }, spec));
}

/** An unrelated ConfigMap, which a test edits to cause drift. */
function settings(): JsonObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "settings" },
    data: { x: "from-git" },
  };
}

function settingsTarget({ namespace }: TestStack): ObjectAddress {
  return { apiVersion: "v1", kind: "ConfigMap", namespace, name: "settings" };
}

function kibanaId(stack: TestStack): string {
  return elasticId("Kibana", stack.namespace, "ui");
}

function kibanaBlockers(stack: TestStack): readonly string[] {
  return blockersOf(stack, kibanaId(stack));
}

/** Whether Kibana is applied at the latest commit and declares this version. */
function isKibanaAppliedAt(stack: TestStack, version: string): boolean {
  const object = stack.object(kibanaId(stack));
  return (
    object?.appliedRevision === stack.reconciler.source.tip && object.version.declared === version
  );
}

function basicCredentials(): string {
  return Buffer.from(`${USERNAME}:${PASSWORD}`, "utf8").toString("base64");
}
