import jsonPatch from "fast-json-patch";
import type { StackConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { type JsonObject, listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { annotationOf, idOf } from "../../../src/core/model/object/live-object.ts";
import { emptyStatus } from "../../../src/core/report/status/empty-status.ts";
import { isLeftToTool, type SwitchRecord } from "../../../src/core/state/holds/switch-record.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { RELEASED } from "../../../src/core/switch/back.ts";
import { fetchRequestOf } from "../../../src/core/switch/forward.ts";
import { type Situation, SwitchScope, type SwitchStep } from "../../../src/core/switch/scope.ts";

/** A stack's name, its parent's, and the object that declares it. */
export type ChildRow = readonly [name: string, parent: string, declaration: JsonObject];

const CONFIG = `cluster: { name: demo, connect: kubeconfig }
stacks:
  - name: prod
    source: { url: "https://git.example/fleet.git", path: clusters/prod }
    children: { from: [flux, argocd] }
`;

/** The cluster of a switch as plain data. Its agent and its controllers answer at once, unless a test stops them. */
export class SwitchWorld {
  readonly stacks: StackConfig[];
  objects: JsonObject[];
  record: SwitchRecord = new Map();
  mode = "observe";
  /** One line for each step that was taken, and for each of its edits. */
  log: string[] = [];
  /** Fields that replace those of a stack's status. */
  statuses: Record<string, Partial<StackStatus>> = {};
  /** The names of the objects whose controller does not answer. */
  silent: readonly string[] = [];
  spoke: NonNullable<Situation["spoke"]>["cluster"] | undefined;
  isAgentBehind = false;
  #runCount = 0;

  /** @param others The live objects that declare no child, and the controllers. */
  constructor(children: readonly ChildRow[], others: readonly JsonObject[]) {
    const parsed = parseConfig(CONFIG, "");
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
    this.stacks = [...parsed.value.config.stacks];
    for (const [name, parentName, declaration] of children) {
      const base = this.stacks.find((each) => each.name === parentName);
      if (base === undefined) throw new Error(`no stack ${parentName}`);
      const lineage = [...(base.parent?.lineage ?? []), parentName];
      const tool = { name: "flux", id: idOf(declaration), prunesOnRemoval: true } as const;
      const parent = { name: parentName, lineage, file: "", sharesCommit: true, tool };
      this.stacks.push({ ...base, name, parent });
    }
    this.objects = [...children.map(([, , declaration]) => declaration), ...others];
  }

  get(name: string): JsonObject {
    const found = this.objects.find((each) => idOf(each).name === name);
    if (found === undefined) throw new Error(`no object ${name}`);
    return found;
  }

  /** Replaces some entries of one top-level field of an object. */
  merge(name: string, field: string, entries: JsonObject): void {
    const live = this.get(name);
    this.#replace(live, { ...live, [field]: { ...objectAt(live, field), ...entries } });
  }

  scope(top = "prod", token = "", requests: ReadonlySet<string> = new Set()): SwitchScope {
    const { objects, spoke, stacks } = this;
    const secret = objects.find(({ kind }) => kind === "Secret");
    return new SwitchScope({
      stacks,
      children: new Map(),
      selected: stacks.filter(({ name, parent }) => name === top || parent?.lineage.includes(top)),
      statuses: new Map(stacks.map((each) => [each.name, this.#statusOf(each)])),
      isAgentRunning: true,
      records: new Map([["prod", this.record]]),
      modes: new Map([["prod", [this.mode]]]),
      objects: objects.filter(({ apiVersion }) => apiVersion !== "apps/v1" && apiVersion !== "v1"),
      workloads: objects.filter(({ apiVersion }) => apiVersion === "apps/v1"),
      ...(spoke && { spoke: { cluster: spoke, secret } }),
      token,
      requests,
    });
  }

  /** One run of the command, until it is done, has to wait, or is killed after `writesMax` writes. */
  run(next: (scope: SwitchScope) => SwitchStep, top = "prod", writesMax = 200): SwitchStep {
    const [token, requests] = [`run ${(this.#runCount += 1)}`, new Set<string>()];
    this.log = [];
    for (;;) {
      this.#answer();
      const step = next(this.scope(top, token, requests));
      if (step.kind === "done" || step.kind === "wait" || this.log.length >= writesMax) return step;
      if (step.kind === "fetch" && this.isAgentBehind) return step;
      this.#take(step, requests, writesMax - this.log.length);
    }
  }

  #take(step: SwitchStep, requests: Set<string>, writesMax: number): void {
    if (step.kind === "fetch") {
      for (const { name } of step.stacks) requests.add(fetchRequestOf(name));
    } else if (step.kind === "edit") {
      for (const { live, patch, request, verb } of step.edits.slice(0, writesMax)) {
        // The first operation is the precondition.
        this.#replace(live, jsonPatch.applyPatch(live, patch.slice(1), true, false).newDocument);
        if (request !== undefined) requests.add(request);
        this.log.push(`${verb} ${idOf(live).name}`);
      }
    } else {
      if (step.kind === "record") this.record = step.record;
      if (step.kind === "mode") this.mode = step.mode;
      if (step.kind === "release") requests.add(RELEASED);
      this.log.push(step.kind === "record" ? `record ${[...step.record].join(" ")}` : step.kind);
    }
  }

  #replace(live: JsonObject, next: JsonObject): void {
    this.objects = this.objects.map((each) => (each === live ? next : each));
  }

  #statusOf(stack: StackConfig): StackStatus {
    const modeAfterSwitch = this.mode === "observe" ? "observe" : "enforce";
    const otherAgent = { state: "running", message: "left", modeAfterSwitch } as const;
    return {
      ...emptyStatus(stack.name),
      revision: "a",
      tip: "a",
      inSync: true,
      ...(isLeftToTool(this.record, stack) && { otherAgent }),
      ...this.statuses[stack.name],
    };
  }

  #answer(): void {
    for (const live of this.objects) {
      const { name } = idOf(live);
      if (this.silent.includes(name)) continue;
      const request = annotationOf(live, "reconcile.fluxcd.io/requestedAt");
      if (request !== undefined) {
        const conditions = listAt(live, "status", "conditions");
        const ready = conditions.length > 0 ? conditions : [{ type: "Ready", status: "True" }];
        this.merge(name, "status", { conditions: ready, lastHandledReconcileAt: request });
      }
      const annotations = Object.entries(objectAt(live, "metadata", "annotations") ?? {});
      const unanswered = annotations.filter(([key]) => !key.endsWith("refresh"));
      if (unanswered.length < annotations.length) {
        this.merge(name, "metadata", { annotations: Object.fromEntries(unanswered) });
      }
      if (textAt(live, "operation", "initiatedBy", "username") === "lockstep switch") {
        const { operation: _, ...synced } = this.get(name);
        this.#replace(this.get(name), synced);
        this.merge(name, "status", { operationState: { phase: "Succeeded" } });
      }
    }
  }
}
