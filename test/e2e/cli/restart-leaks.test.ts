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
import type { Target } from "../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../support/documents/check-schema.ts";
import { git } from "../../support/git/git-repository.ts";
import { manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { reader, secret } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";

const WEB = reader("web", "live", "own");
const API = reader("api", "live");
const KEYS = "lockstep-digest-keys";

/** Random secret values to search the output for, by name. */
class Planted {
  readonly #texts = new Map<string, string>();
  /** The complete `data` of each Secret. */
  readonly whole: JsonObject[] = [];

  text(name: string): string {
    const made = randomBytes(18).toString("hex");
    this.#texts.set(name, made);
    return made;
  }

  /** A Secret with one random value, labelled so that the agent watches it. */
  secret(name: string, what: string): JsonObject {
    const made = secret(name, {
      password: this.text(what),
      [`key of ${what}`.replaceAll(" ", "-")]: "x",
    });
    this.whole.push(objectAt(made, "data") ?? {});
    return made;
  }

  leaksIn(told: Readonly<Record<string, string>>): readonly string[] {
    const needles = [
      ...[...this.#texts].flatMap(([name, text]) => needlesOf(name, text)),
      ...this.whole.flatMap((data, index) => [
        ...digestNeedles(`JSON of data ${index}`, JSON.stringify(data)),
        ...digestNeedles(`canonical data ${index}`, canonicalText(data)),
      ]),
    ];
    return findLeaks(needles, told);
  }
}

describeReal("Secrets that restart workloads", () => {
  test("no output contains a Secret's value, an unkeyed digest of it, or a digest key", {
    timeout: 120_000,
  }, async () => {
    const place = await openWorkspace();
    const { folder } = place;
    await place.configure({ stack: { secrets: { window: "300ms" } } });
    const planted = new Planted();
    const told: Record<string, string> = {};
    await change(place, planted.secret("live", "first"));
    const frozen = { ...planted.secret("frozen", "immutable"), immutable: true };
    await place.commit(manifestFiles(WEB, API, planted.secret("own", "in Git"), frozen));
    const agent = startLockstep(["run"], { folder, env: { LOCKSTEP_DEBUG: "1" } });
    await until(place, ({ inSync }) => inSync === true);

    // The Secret changes, drifts, is rejected, and is digested with a newer key.
    for (const what of ["second", "third"]) {
      await change(place, planted.secret("live", what));
      await untilRestarted(place, what === "second" ? 1 : 2);
    }
    await drift(place, {
      password: base64(planted.text("drifted")),
      more: base64(planted.text("added")),
    });
    await until(place, (status) => JSON.stringify(status).includes('"reverted"'));
    const ring: Target = {
      apiVersion: "v1",
      kind: "Secret",
      namespace: place.agentNamespace,
      name: KEYS,
    };
    const k2 = randomBytes(32).toString("base64");
    await admin().patch(ring, { merge: { data: { k2 } } }, { as: "person" });
    const refused = [
      { ...secret("wrong", {}), data: { token: [planted.text("of a wrong type")] } },
      { ...secret("not-base64", {}), data: { token: `${planted.text("no base64")}!` } },
      { ...secret("misspelt", {}), stringdata: { token: planted.text("in no field") } },
      { ...planted.secret("frozen", "of an immutable one"), immutable: true },
    ];
    await place.commit(manifestFiles(...refused));
    await until(place, ({ refusals }) => Array.isArray(refusals) && refusals.length >= 4);
    await change(place, planted.secret("live", "under a newer key"));
    await untilRestarted(place, 3);
    told["page"] = await fetchText(`${place.page}/`);
    told["status.json"] = await fetchText(`${place.page}/status.json`);
    told["metrics"] = await fetchText(`${place.probes}/metrics`);
    agent.signal("SIGTERM");
    await agent.ended;
    told["log"] = agent.said();

    // The same through the commands, while no agent reverts the drift.
    await drift(place, {
      password: base64(planted.text("left")),
      other: base64(planted.text("left, too")),
    });
    await change(place, planted.secret("live", "while none ran"));
    await place.commit(manifestFiles(planted.secret("own", "next in Git"), reader("web", "live")));
    Object.assign(told, await ask(place), await readCluster(place));

    expect(Object.keys(told)).toHaveLength(4 + COMMANDS.length + 1 + 5);
    expect(told["Events"]).toContain("Restart");
    expect(told["ReplicaSets"]).toContain("lockstep.dev/content-");
    expect(told["drift --output text"]).toContain("data.password");
    expect(told["ledger"]).toContain("/data/password");
    const keys = objectAt(await admin().get(ring), "data") ?? {};
    expect(Object.keys(keys)).toEqual(["k1", "k2"]);
    const ofKeys = Object.entries(keys).flatMap(([name, value]) => {
      const bytes = typeof value === "string" ? value : "";
      const hex = Buffer.from(bytes, "base64").toString("hex");
      return [
        ...needlesOf(name, bytes),
        ...needlesOf(`${name} in hex`, hex),
        ...digestNeedles(name, hex),
      ];
    });
    expect([...planted.leaksIn(told), ...findLeaks(ofKeys, told)]).toEqual([]);
    // Checks that the search can find a leak at all.
    expect(planted.leaksIn({ all: JSON.stringify(planted.whole) })).not.toEqual([]);
  });
});

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/** Creates or changes a Secret that is not in Git. */
async function change({ namespace }: Workspace, object: JsonObject): Promise<void> {
  const metadata = { ...objectAt(object, "metadata"), namespace };
  await admin().apply({ ...object, metadata }, { as: "person", force: true });
}

async function drift({ namespace }: Workspace, data: JsonObject): Promise<void> {
  const target: Target = { apiVersion: "v1", kind: "Secret", namespace, name: "own" };
  await admin().patch(target, { merge: { data } }, { as: "kubectl-edit" });
}

/** The status of the agent's only stack. */
async function statusOf({ page }: Workspace): Promise<JsonObject> {
  const text = await fetchText(`${page}/status.json`);
  const [stack = null] = listAt(checkSchema("status-document", text), "stacks");
  return isJsonObject(stack) ? stack : {};
}

async function until(place: Workspace, check: (status: JsonObject) => boolean): Promise<void> {
  await eventually(`the status shows it: ${check.toString()}`, async () =>
    check(await statusOf(place)),
  );
}

async function untilRestarted(place: Workspace, count: number): Promise<void> {
  const id = `Secret/${place.namespace}/live`;
  await until(place, (status) => {
    const restarts = listAt(status, "restarts").filter((each) => textAt(each, "source") === id);
    return restarts.length >= count;
  });
}

async function fetchText(url: string): Promise<string> {
  return (await fetch(url)).text();
}

/** `@` stands for the namespace. */
const COMMANDS = [
  "plan",
  "drift",
  "status",
  "graph",
  "validate",
  "consumers Secret/@/live",
  "consumers Secret/@/own",
  "blame Secret/@/own",
  "blame Deployment.apps/@/web",
].flatMap((command) => [`${command} --output text`, `${command} --output json`]);

const ASKED_AT_ONCE = 3;

async function ask({ folder, namespace }: Workspace): Promise<Record<string, string>> {
  const limit = pLimit(ASKED_AT_ONCE);
  async function run(command: string): Promise<readonly [string, string]> {
    const typed = command.replace("@", namespace).split(" ");
    const { stdout, stderr } = await lockstep(typed, { folder, env: { LOCKSTEP_DEBUG: "1" } });
    return [command, `${stdout}\n${stderr}`];
  }
  const asked = await Promise.all(COMMANDS.map(async (command) => limit(async () => run(command))));
  return Object.fromEntries([...asked, await run("sync --one-pass")]);
}

async function list(apiVersion: string, kind: string, namespace: string): Promise<string> {
  return JSON.stringify(await admin().list({ apiVersion, kind, namespace }));
}

/** What the agent wrote into the cluster and the repository; the Secrets themselves left out. */
async function readCluster(place: Workspace): Promise<Record<string, string>> {
  const { agentNamespace, namespace, repository } = place;
  const events = await Promise.all(
    [namespace, agentNamespace, "default"].map(async (where) =>
      list("events.k8s.io/v1", "Event", where),
    ),
  );
  return {
    Events: events.join("\n"),
    "parent and others": await list("v1", "ConfigMap", agentNamespace),
    Deployments: await list("apps/v1", "Deployment", namespace),
    ReplicaSets: await list("apps/v1", "ReplicaSet", namespace),
    ledger: await git(repository, [
      "log",
      "--patch",
      "--format=fuller",
      "lockstep/test/shop",
      "--",
      "drift-reports",
    ]),
  };
}
