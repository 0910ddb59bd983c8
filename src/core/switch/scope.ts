import { type Controller, GITOPS_TOOL_FACTS } from "../catalogue/delivery/agents.ts";
import { type StackTree } from "../children/tree.ts";
import { replacedIdOf } from "../compat/flux/replaced-object.ts";
import { readLiveToolObject, runsController } from "../compat/tools/activity.ts";
import { rootNameOf, type StackConfig } from "../config/agent-config.ts";
import { type ArgoCluster, findOtherCluster } from "../config/surroundings/cluster.ts";
import { normalizeFolder } from "../manifests/files/source-tree.ts";
import { isJsonObject, type JsonObject, numberAt } from "../model/object/json.ts";
import { idOf } from "../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../model/object/object-id.ts";
import { isLeftToTool, type Runner, type SwitchRecord } from "../state/holds/switch-record.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { type Edit, editOf } from "./edits.ts";
import {
  declaredBy,
  isDeployer,
  isPaused,
  isPausedBySwitch,
  keyOf,
  kindOf,
  kustomizationKeyOf,
  PRESERVED,
  PRESERVED_KEYS,
  pauseOf,
  preservedAnnotationsOf,
  setKeyOf,
} from "./tool-objects.ts";

/** All that a step is decided from. */
export interface Situation {
  /** Every stack, each after its parent. */
  readonly stacks: readonly StackConfig[];
  readonly children: StackTree["children"];
  /** The stacks to switch, with their descendants. */
  readonly selected: readonly StackConfig[];
  readonly statuses: ReadonlyMap<string, StackStatus>;
  readonly isAgentRunning: boolean;
  /** By top-level stack. */
  readonly records: ReadonlyMap<string, SwitchRecord>;
  /** The modes of each top-level stack, in the user's file and in the installed agent's. */
  readonly modes: ReadonlyMap<string, readonly string[]>;
  /** The tool's live objects, including Flux's sources. */
  readonly objects: readonly JsonObject[];
  /** The tool's Deployments and StatefulSets. */
  readonly workloads: readonly JsonObject[];
  /** Set if the tool is an Argo CD in another cluster: how it knows this one. */
  readonly spoke?: { readonly cluster: ArgoCluster; readonly secret: JsonObject | undefined };
  /** Differs from that of any other run. */
  readonly token: string;
  /** What this run has asked for, where the cluster does not show that. Asking again does no harm. */
  readonly requests: ReadonlySet<string>;
}

export type SwitchStep =
  | { readonly kind: "record"; readonly root: string; readonly record: SwitchRecord }
  | {
      readonly kind: "mode";
      readonly roots: readonly string[];
      readonly mode: "enforce" | "observe";
    }
  /** Checks that the agent has the newest commit of these stacks, and makes it fetch if not. */
  | { readonly kind: "fetch"; readonly stacks: readonly StackConfig[] }
  | { readonly kind: "release" }
  | { readonly kind: "edit"; readonly edits: readonly Edit[] }
  /** Each text continues "waiting for". */
  | { readonly kind: "wait"; readonly awaited: readonly string[] }
  | { readonly kind: "done"; readonly notes: readonly string[]; readonly hasFailed: boolean };

export function editStep(edits: readonly Edit[]): SwitchStep | undefined {
  return edits.length === 0 ? undefined : { kind: "edit", edits };
}

export function waitStep(awaited: readonly string[]): SwitchStep | undefined {
  return awaited.length === 0 ? undefined : { kind: "wait", awaited };
}

/** The controllers that write. Where two name a kind, the first one reconciles it. */
const CONTROLLERS: readonly Controller[] = [
  { name: "applicationset-controller", kinds: ["ApplicationSet.argoproj.io"] },
  ...Object.values(GITOPS_TOOL_FACTS).flatMap(({ controllers }) => controllers),
];

export function controllerOf(workload: JsonObject): Controller | undefined {
  return CONTROLLERS.find((each) => runsController({ ...workload, spec: {} }, each));
}

export function isScaledDown(workload: JsonObject): boolean {
  return numberAt(workload, "spec", "replicas") === 0;
}

/** Which of the tool's objects a switch moves, and how they relate to the stacks and to each other. */
export class SwitchScope {
  readonly situation: Situation;
  readonly live: ReadonlyMap<ObjectKey, JsonObject>;
  /** The objects that deploy to this cluster. */
  readonly deployers: readonly JsonObject[];
  /** Those that the switch pauses, or the way back resumes. */
  readonly moving: ReadonlySet<JsonObject>;
  /** Those that no stack covers. */
  readonly uncovered: readonly JsonObject[];
  /** The selected stacks whose parent is not selected. */
  readonly topmost: readonly StackConfig[];
  /** The object that each stack stands for, by stack name. It need not be live. */
  readonly keys = new Map<string, ObjectKey>();
  readonly #parents = new Map<ObjectKey, ObjectKey>();

  constructor(situation: Situation) {
    const { objects, selected, spoke } = situation;
    this.situation = situation;
    this.live = new Map(objects.map((each) => [keyOf(each), each]));
    this.deployers = objects
      .filter(isDeployer)
      .filter(
        (each) =>
          !spoke || (kindOf(each) === "Application" && !findOtherCluster(each, spoke.cluster)),
      );
    this.#findKeys();
    this.#findKeysByPath();
    this.#findParents();
    const names = new Set(selected.map(({ name }) => name));
    this.topmost = selected.filter(({ parent }) => !names.has(parent?.name ?? ""));
    const covered = new Set(this.keys.values());
    this.uncovered = this.deployers.filter((each) => !covered.has(keyOf(each)));
    const selectedKeys = new Set(selected.map(({ name }) => this.keys.get(name)));
    // A set that also generates Applications which stay with Argo CD must go on.
    const sharedSets = new Set(this.uncovered.filter((each) => !isPaused(each)).map(setKeyOf));
    this.moving = new Set(
      this.deployers.filter(
        (each) => selectedKeys.has(keyOf(each)) && !sharedSets.has(keyOf(each)),
      ),
    );
  }

  /** The objects that the tool goes on running. */
  get staying(): readonly JsonObject[] {
    return this.deployers.filter((each) => !this.moving.has(each) && !isPaused(each));
  }

  /** The objects that the switch has paused, and that have left Git since. */
  get leftovers(): readonly JsonObject[] {
    return this.uncovered.filter(isPausedBySwitch);
  }

  /** The workloads that write to this cluster only. */
  get controllers(): readonly JsonObject[] {
    const { spoke, workloads } = this.situation;
    return spoke ? [] : workloads.filter(controllerOf);
  }

  get roots(): readonly string[] {
    return [...new Set(this.topmost.map(rootNameOf))];
  }

  objectOf({ name }: StackConfig): JsonObject | undefined {
    const key = this.keys.get(name);
    return key && this.live.get(key);
  }

  /** The live objects with these keys. */
  find(keys: Iterable<ObjectKey | undefined>): readonly JsonObject[] {
    return [...new Set(keys)].map((key) => key && this.live.get(key)).filter(isJsonObject);
  }

  /** The object that applies or generates this one. Git knows better than the marks of a paused object. */
  parentOf(key: ObjectKey): ObjectKey | undefined {
    return this.#parents.get(key);
  }

  /** The key, then those of its ancestors. */
  lineageOf(key: ObjectKey): readonly ObjectKey[] {
    const keys = new Set([key]);
    for (const each of keys) keys.add(this.parentOf(each) ?? each);
    return [...keys];
  }

  /** The workloads of the controller that reconciles an object. */
  workloadsOf(live: JsonObject): readonly JsonObject[] {
    const controller = CONTROLLERS.find(({ kinds }) => kinds.includes(kindKey(idOf(live))));
    return this.controllers.filter((each) => controllerOf(each) === controller);
  }

  /** Whether it is known that nothing reconciles the object, even if it is not paused. */
  isStopped(live: JsonObject): boolean {
    const { secret } = this.situation.spoke ?? {};
    if (secret !== undefined) return isPaused(secret);
    const workloads = this.workloadsOf(live);
    return workloads.length > 0 && workloads.every(isScaledDown);
  }

  isLeftToTool(stack: StackConfig): boolean {
    return isLeftToTool(this.situation.records.get(rootNameOf(stack)) ?? new Map(), stack);
  }

  /** Stores who runs a stack, unless that is stored. @param replaced The stacks whose entries go. */
  record(
    stack: StackConfig,
    runner: Runner,
    replaced: readonly StackConfig[],
  ): SwitchStep | undefined {
    const root = rootNameOf(stack);
    const record = new Map(this.situation.records.get(root));
    const removed = replaced.filter(
      ({ name, parent }) => parent?.lineage.includes(stack.name) && record.delete(name),
    );
    if (removed.length === 0 && record.get(stack.name) === runner) return undefined;
    return { kind: "record", root, record: record.set(stack.name, runner) };
  }

  /** An agent that starts later, or has no revision yet, reads the record before its first write. */
  waitForAgentToStop(stacks: readonly StackConfig[]): SwitchStep | undefined {
    const { isAgentRunning, statuses } = this.situation;
    const writing = stacks.filter((stack) => {
      const status = statuses.get(stack.name);
      if (!isAgentRunning || !status?.revision || status.notEnforcing) return false;
      return this.isLeftToTool(stack) && status.otherAgent?.modeAfterSwitch === undefined;
    });
    return waitStep(
      writing.map(({ name }) => `the agent to confirm that it only observes ${name}`),
    );
  }

  /** The ApplicationSets that go on running, and would remove the pause of one of these. */
  setsThatUnpause(objects: readonly JsonObject[]): readonly JsonObject[] {
    return this.find(objects.map(setKeyOf))
      .filter((set) => !this.moving.has(set))
      .filter((set) => PRESERVED_KEYS.some((key) => !preservedAnnotationsOf(set).includes(key)));
  }

  pause(objects: readonly JsonObject[]): SwitchStep | undefined {
    const protections = this.setsThatUnpause(objects).map((set) => {
      const keys = [...new Set([...preservedAnnotationsOf(set), ...PRESERVED_KEYS])];
      return editOf(set, "preserved the pause in", { replace: { [PRESERVED]: keys } });
    });
    return (
      editStep(protections) ?? editStep(objects.map((each) => pauseOf(each, this.situation.token)))
    );
  }

  #findKeys(): void {
    const { children, stacks } = this.situation;
    const running = stacks.filter(({ mode, parent }) => mode !== "off" && !parent?.isRemoved);
    for (const stack of running) {
      const { name, parent } = stack;
      const self = children.get(name)?.leftOut?.find(({ selfDeclaration }) => selfDeclaration);
      const id = parent?.tool?.id ?? replacedIdOf(stack) ?? self?.id;
      if (id !== undefined) this.keys.set(name, objectKey(id));
    }
  }

  /** The object that applies a top-level stack's folder need not be in Git. */
  #findKeysByPath(): void {
    const taken = new Set(this.keys.values());
    for (const { hasOnlyRoots, name, parent, source } of this.situation.stacks) {
      if (parent !== undefined || hasOnlyRoots || this.keys.has(name)) continue;
      const [match, ...others] = this.situation.objects
        .filter((each) => isDeployer(each) && !taken.has(keyOf(each)))
        .filter((each) => readLiveToolObject(each).paths.includes(normalizeFolder(source.path)));
      if (match !== undefined && others.length === 0) this.keys.set(name, keyOf(match));
    }
  }

  #findParents(): void {
    const { objects, stacks } = this.situation;
    const links = [
      ...objects.map((each) => [keyOf(each), setKeyOf(each) ?? kustomizationKeyOf(each)]),
      ...objects.flatMap((each) => [...declaredBy(each).keys()].map((key) => [key, keyOf(each)])),
      ...stacks.map(({ name, parent }) => [this.keys.get(name), this.keys.get(parent?.name ?? "")]),
    ];
    for (const [child, parent] of links) {
      if (child && parent && child !== parent) this.#parents.set(child, parent);
    }
  }
}
