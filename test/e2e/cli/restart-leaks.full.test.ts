import { randomBytes } from "node:crypto";
import pLimit from "p-limit";
import { expect, test } from "vitest";
import {
  canonicalText,
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { digestNeedles, findLeaks, needlesOf } from "../../support/cli/leaks.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import type { ObjectAddress } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import { git } from "../../support/git/git-repository.ts";
import { manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { secret, secretConsumer } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { suiteSize } from "../../support/runner/soak.ts";
import { fetchStackPages } from "../../support/web/stack-pages.ts";

// The Secret `managed` is in Git, and `external` is not.
const WEB = secretConsumer("web", "external", "managed");
const API = secretConsumer("api", "external");
/** The agent's Secret with the HMAC keys that it uses for the digests of Secret contents. */
const DIGEST_KEYS_SECRET = "lockstep-digest-keys";

/** Generates random secret values, and finds them in outputs. */
class CanarySecrets {
  readonly #valuesByName = new Map<string, string>();
  /** The complete `data` of each Secret. */
  readonly secretData: JsonObject[] = [];

  randomValue(name: string): string {
    const value = randomBytes(18).toString("hex");
    this.#valuesByName.set(name, value);
    return value;
  }

  /** A Secret that the agent watches, with one random value that leak reports call `valueName`. */
  secret(name: string, valueName: string): JsonObject {
    const manifest = secret(name, {
      password: this.randomValue(valueName),
      [`key of ${valueName}`.replaceAll(" ", "-")]: "x",
    });
    this.secretData.push(objectAt(manifest, "data") ?? {});
    return manifest;
  }

  leaksIn(outputs: Readonly<Record<string, string>>): readonly string[] {
    // Needles are the strings to search for: encodings of the values, and their unkeyed digests.
    const needles = [
      ...[...this.#valuesByName].flatMap(([name, text]) => needlesOf(name, text)),
      ...this.secretData.flatMap((data, index) => [
        ...digestNeedles(`JSON of data ${index}`, JSON.stringify(data)),
        ...digestNeedles(`canonical data ${index}`, canonicalText(data)),
      ]),
    ];
    return findLeaks(needles, outputs);
  }
}

describeReal("Secrets that restart workloads", () => {
  test("no output contains a Secret's value, an unkeyed digest of it, or a digest key", {
    timeout: 120_000,
  }, async () => {
    const workspace = await openWorkspace();
    const { folder } = workspace;
    await workspace.configure({ stack: { secrets: { window: "300ms" } } });
    const canaries = new CanarySecrets();
    const outputs: Record<string, string> = {};
    await applySecret(workspace, canaries.secret("external", "first"));
    const immutableSecret = { ...canaries.secret("frozen", "immutable"), immutable: true };
    await workspace.commit(
      manifestFiles(WEB, API, canaries.secret("managed", "in Git"), immutableSecret),
    );
    const agent = startLockstep(["run"], { folder, env: { LOCKSTEP_DEBUG: "1" } });
    await until(workspace, ({ inSync }) => inSync === true);

    // Covers a changed Secret, drift, rejected Secrets and a new digest key.
    for (const valueName of ["second", "third"]) {
      await applySecret(workspace, canaries.secret("external", valueName));
      await untilRestarted(workspace, valueName === "second" ? 1 : 2);
    }
    await editManagedSecret(workspace, {
      password: base64(canaries.randomValue("drifted")),
      more: base64(canaries.randomValue("added")),
    });
    await until(workspace, (status) => JSON.stringify(status).includes('"reverted"'));
    const keysSecret: ObjectAddress = {
      apiVersion: "v1",
      kind: "Secret",
      namespace: workspace.agentNamespace,
      name: DIGEST_KEYS_SECRET,
    };
    const k2 = randomBytes(32).toString("base64");
    await admin().patch(keysSecret, { merge: { data: { k2 } } }, { fieldManager: "person" });
    const invalidSecrets = [
      { ...secret("wrong-type", {}), data: { token: [canaries.randomValue("of a wrong type")] } },
      { ...secret("not-base64", {}), data: { token: `${canaries.randomValue("no base64")}!` } },
      {
        ...secret("misspelt", {}),
        stringdata: { token: canaries.randomValue("in an unknown field") },
      },
      { ...canaries.secret("frozen", "changed immutable"), immutable: true },
    ];
    await workspace.commit(manifestFiles(...invalidSecrets));
    // `refusals` lists the errors in the status.
    await until(workspace, ({ refusals }) => Array.isArray(refusals) && refusals.length >= 4);
    await applySecret(workspace, canaries.secret("external", "under a newer key"));
    await untilRestarted(workspace, 3);
    outputs["page"] = await fetchStackPages(workspace.pageUrl, "shop");
    outputs["status.json"] = await fetchText(`${workspace.pageUrl}/status.json`);
    outputs["metrics"] = await fetchText(`${workspace.probesUrl}/metrics`);
    agent.signal("SIGTERM");
    await agent.exited;
    outputs["log"] = agent.output();

    // Repeats the changes for the commands, while no agent reverts the drift.
    await editManagedSecret(workspace, {
      password: base64(canaries.randomValue("not reverted")),
      other: base64(canaries.randomValue("added, not reverted")),
    });
    await applySecret(workspace, canaries.secret("external", "while no agent ran"));
    await workspace.commit(
      manifestFiles(canaries.secret("managed", "next in Git"), secretConsumer("web", "external")),
    );
    Object.assign(outputs, await runCommands(workspace), await readClusterAndReports(workspace));

    // Four outputs of the agent, one per command, one of `sync`, and five from the cluster and Git.
    expect(Object.keys(outputs)).toHaveLength(4 + COMMANDS.length + 1 + 5);
    expect(outputs["Events"]).toContain("Restart");
    expect(outputs["ReplicaSets"]).toContain("lockstep.dev/content-");
    expect(outputs["drift --output text"]).toContain("data.password");
    expect(outputs["reports"]).toContain("/data/password");
    const keys = objectAt(await admin().get(keysSecret), "data") ?? {};
    expect(Object.keys(keys)).toEqual(["k1", "k2"]);
    const keyNeedles = Object.entries(keys).flatMap(([name, value]) => {
      const encodedKey = typeof value === "string" ? value : "";
      const hex = Buffer.from(encodedKey, "base64").toString("hex");
      return [
        ...needlesOf(name, encodedKey),
        ...needlesOf(`${name} in hex`, hex),
        ...digestNeedles(name, hex),
      ];
    });
    expect([...canaries.leaksIn(outputs), ...findLeaks(keyNeedles, outputs)]).toEqual([]);
    // Checks that the search can find a leak at all.
    expect(canaries.leaksIn({ all: JSON.stringify(canaries.secretData) })).not.toEqual([]);
  });
});

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/** Creates or changes a Secret that is not in Git. */
async function applySecret({ namespace }: Workspace, object: JsonObject): Promise<void> {
  const metadata = { ...objectAt(object, "metadata"), namespace };
  await admin().apply({ ...object, metadata }, { fieldManager: "person", force: true });
}

async function editManagedSecret({ namespace }: Workspace, data: JsonObject): Promise<void> {
  const target: ObjectAddress = { apiVersion: "v1", kind: "Secret", namespace, name: "managed" };
  await admin().patch(target, { merge: { data } }, { fieldManager: "kubectl-edit" });
}

/** The status of the agent's only stack. */
async function statusOf({ pageUrl }: Workspace): Promise<JsonObject> {
  const text = await fetchText(`${pageUrl}/status.json`);
  const [stack = null] = listAt(checkSchema("status-document", text), "stacks");
  return isJsonObject(stack) ? stack : {};
}

async function until(workspace: Workspace, check: (status: JsonObject) => boolean): Promise<void> {
  await eventually(`the status passes this check: ${check.toString()}`, async () =>
    check(await statusOf(workspace)),
  );
}

async function untilRestarted(workspace: Workspace, count: number): Promise<void> {
  const id = `Secret/${workspace.namespace}/external`;
  await until(workspace, (status) => {
    const restarts = listAt(status, "restarts").filter((each) => textAt(each, "source") === id);
    return restarts.length >= count;
  });
}

async function fetchText(url: string): Promise<string> {
  return (await fetch(url)).text();
}

/** The commands whose output is searched. `@` stands for the namespace. */
const ALL_COMMANDS = [
  "plan",
  "drift",
  "status",
  "graph",
  "validate",
  "consumers Secret/@/external",
  "consumers Secret/@/managed",
  "blame Secret/@/managed",
  "blame Deployment.apps/@/web",
].flatMap((command) => [`${command} --output text`, `${command} --output json`]);

const COMMANDS = suiteSize({
  sample: [
    "plan --output json",
    "drift --output text",
    "status --output json",
    "consumers Secret/@/external --output json",
    "blame Secret/@/managed --output text",
  ],
  soak: ALL_COMMANDS,
});

const CONCURRENT_COMMANDS = 3;

async function runCommands({ folder, namespace }: Workspace): Promise<Record<string, string>> {
  const limit = pLimit(CONCURRENT_COMMANDS);
  async function run(command: string): Promise<readonly [string, string]> {
    const args = command.replace("@", namespace).split(" ");
    const { stdout, stderr } = await lockstep(args, { folder, env: { LOCKSTEP_DEBUG: "1" } });
    return [command, `${stdout}\n${stderr}`];
  }
  const results = await Promise.all(
    COMMANDS.map(async (command) => limit(async () => run(command))),
  );
  return Object.fromEntries([...results, await run("sync --one-pass")]);
}

async function list(apiVersion: string, kind: string, namespace: string): Promise<string> {
  return JSON.stringify(await admin().list({ apiVersion, kind, namespace }));
}

/** What the agent wrote to the cluster and the repository, except for the Secrets themselves. */
async function readClusterAndReports(workspace: Workspace): Promise<Record<string, string>> {
  const { agentNamespace, namespace, repository } = workspace;
  const events = await Promise.all(
    [namespace, agentNamespace, "default"].map(async (eventNamespace) =>
      list("events.k8s.io/v1", "Event", eventNamespace),
    ),
  );
  return {
    Events: events.join("\n"),
    ConfigMaps: await list("v1", "ConfigMap", agentNamespace),
    Deployments: await list("apps/v1", "Deployment", namespace),
    ReplicaSets: await list("apps/v1", "ReplicaSet", namespace),
    reports: await git(repository, [
      "log",
      "--patch",
      "--format=fuller",
      "lockstep/test/shop",
      "--",
      "drift-reports",
    ]),
  };
}
