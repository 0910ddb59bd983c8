import { assert, type TestContext } from "vitest";
import { stringify } from "yaml";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { auditMark } from "../cluster/audit-log.ts";
import { admin } from "../cluster/real-cluster.ts";
import { addressIn } from "../manifests/kube-manifests.ts";
import { writesSince } from "./stack-helpers.ts";
import { openTestStack, type TestStack, type TestStackOptions } from "./test-stack.ts";

/**
 * A stack for tests of hooks, on the real control plane. Its writes are read from the audit log.
 */
export class HookStack {
  agent: TestStack;
  #auditPosition: number;
  readonly #options: TestStackOptions;

  static async open(context: TestContext, overrides: TestStackOptions = {}): Promise<HookStack> {
    const options = { registerCleanup: context.onTestFinished, ...overrides };
    return new HookStack(await openTestStack(options), await auditMark(), options);
  }

  constructor(agent: TestStack, auditPosition: number, options: TestStackOptions) {
    this.agent = agent;
    this.#auditPosition = auditPosition;
    this.#options = options;
  }

  async commit(...objects: readonly JsonObject[]): Promise<void> {
    await this.agent.commit({
      "all.yaml": objects.map((each) => stringify(each, { version: "1.1" })).join("---\n"),
    });
  }

  /** Replaces the agent by a new one with no in-memory state. */
  async restart(): Promise<void> {
    this.agent = await openTestStack({ ...this.#options, reuseFrom: this.agent });
  }

  /** Syncs, checks `inSync`, and returns the writes since the last call. */
  async sync({ inSync } = { inSync: true }): Promise<readonly string[]> {
    const status = await this.agent.sync();
    assert.equal(status.inSync, inSync, JSON.stringify(status));
    return this.writes();
  }

  /** The writes since the last call: `+jobs/a` is a create, `~` an update, `-` a delete. */
  async writes(): Promise<readonly string[]> {
    const entries = await writesSince(this.agent, this.#auditPosition);
    this.#auditPosition = await auditMark();
    const lines = entries
      .filter(({ code }) => code < 300)
      .map(({ verb, code, resource, name }) => {
        const sign = code === 201 ? "+" : "~";
        return `${verb === "delete" ? "-" : sign}${resource}/${name}`;
      });
    // A transfer of field ownership and the apply after it are one update.
    return lines.filter((line, index) => !line.startsWith("~") || line !== lines[index - 1]);
  }

  async find(object: JsonObject): Promise<JsonObject | undefined> {
    return admin().find(addressIn(this.agent.namespace, object));
  }

  async create(object: JsonObject): Promise<void> {
    const metadata = { ...objectAt(object, "metadata"), namespace: this.agent.namespace };
    await admin().create({ ...object, metadata });
  }

  async patch(object: JsonObject, merge: JsonObject): Promise<void> {
    await admin().patch(addressIn(this.agent.namespace, object), { merge });
  }

  async delete(object: JsonObject): Promise<void> {
    await admin().delete(addressIn(this.agent.namespace, object), {
      propagationPolicy: "Background",
    });
  }

  /** Patches the state ConfigMap. */
  async patchState(merge: JsonObject): Promise<void> {
    const { agentNamespace: namespace, name } = this.agent;
    await admin().patch(
      { apiVersion: "v1", kind: "ConfigMap", namespace, name: `lockstep-${name}` },
      { merge },
    );
  }
}
