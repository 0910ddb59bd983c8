import {
  type ControllerOptions,
  startControllers,
} from "../../../simulator/src/controllers/controller-manager.ts";
import { isReady } from "../../../simulator/src/controllers/pods/pod-state.ts";
import type { Timings } from "../../../simulator/src/controllers/runtime/timings.ts";
import {
  executeWrite,
  type ObjectWrite,
  resourceOf,
} from "../../../simulator/src/controllers/runtime/write-executor.ts";
import { PODS } from "../../../simulator/src/kinds/model/collections.ts";
import type { ClusterContext } from "../../../simulator/src/kinds/model/resource.ts";
import { watchServedResources } from "../../../simulator/src/kinds/served-resources.ts";
import { handleCall } from "../../../simulator/src/requests/dispatch.ts";
import { openStore } from "../../../simulator/src/store/memory-store.ts";
import type { Change, Collection, ObjectStore } from "../../../simulator/src/store/object-store.ts";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { idOf, isTerminating, labelOf } from "../../../src/core/model/object/live-object.ts";
import { type FakeTimers, fakeTimers } from "../time/fake-timers.ts";

/** An in-memory cluster with its controllers and a fake clock. */
export interface ControllerFixture {
  readonly context: ClusterContext;
  readonly timers: FakeTimers;
  /** The internal errors that the controllers reported. */
  readonly internalErrors: readonly unknown[];
  create(...objects: readonly JsonObject[]): void;
  /** Applies a JSON merge patch. */
  patch(target: Target, patch: JsonObject): void;
  scale(target: Target, replicas: number): void;
  remove(target: Target, options?: JsonObject): void;
  get(target: Target): JsonObject | undefined;
  list(collection: Collection): readonly JsonObject[];
  /** Stops the controllers and starts new ones, as after a crash. */
  restart(): void;
  stop(): void;
}

export interface Target {
  readonly apiVersion: string;
  readonly kind: string;
  /** Defaults to `shop` for namespaced kinds. */
  readonly namespace?: string;
  readonly name: string;
}

const TEST_TIMINGS: Timings = {
  podStartMs: 1_000,
  podStopMs: 1_000,
  jobRunMs: 1_000,
  backOffMs: 10_000,
  provisionMs: 500,
};

type FixtureOptions = Partial<Pick<ControllerOptions, "scope">> & {
  readonly timings?: Partial<Timings>;
};

/**
 * The cluster's age when a test gets it. By then its namespaces have service accounts and its CRDs
 * are established.
 */
const BOOTSTRAP_DURATION_MS = 1_000;

/**
 * The first counter value for uids and generated names, so that they differ from those of the
 * bootstrap.
 */
const FIRST_COUNT_AFTER_BOOTSTRAP = 1_000_000;

/**
 * The store changes of the bootstrap, which is the first second of a new cluster. Later fixtures
 * replay them, because repeating the requests is slow.
 */
let bootstrapChanges: readonly Change[] | undefined;

/** Opens a cluster that is one second old and has the namespaces `default` and `shop`. */
export function openControllerFixture(options: FixtureOptions = {}): ControllerFixture {
  if (options.scope !== undefined) return bootstrap(newCluster(), options);
  bootstrapChanges ??= recordBootstrap();
  const fixture = startFixture(replayBootstrap(bootstrapChanges), options);
  fixture.timers.advance(0);
  return fixture;
}

function recordBootstrap(): readonly Change[] {
  const changes: Change[] = [];
  const fixture = bootstrap(
    newCluster((change) => void changes.push(change)),
    {},
  );
  fixture.stop();
  const { internalErrors } = fixture;
  if (internalErrors.length > 0) {
    throw new Error("the controllers have defects", { cause: internalErrors });
  }
  return changes;
}

function bootstrap(cluster: ContextWithTimers, options: FixtureOptions): ControllerFixture {
  const fixture = startFixture(cluster, options);
  fixture.timers.advance(BOOTSTRAP_DURATION_MS);
  return fixture;
}

function startFixture(
  { context, timers }: ContextWithTimers,
  options: FixtureOptions,
): ControllerFixture {
  const internalErrors: unknown[] = [];
  const { timings, ...overrides } = options;
  const controllerOptions: ControllerOptions = {
    context,
    timers,
    timings: { ...TEST_TIMINGS, ...timings },
    rootCa: "certificate",
    onInternalError: (error) => void internalErrors.push(error),
    ...overrides,
  };
  let controllers = startControllers(controllerOptions);

  function execute(write: ObjectWrite): void {
    executeWrite(write, "kubectl", { context, handleCall });
  }
  function find(target: Target): JsonObject | undefined {
    const resource = resourceOf(context.servedResources, target);
    if (resource === undefined) return undefined;
    const { group, plural, isNamespaced } = resource;
    const namespace = isNamespaced ? (target.namespace ?? "shop") : "";
    return context.store.get({ group, plural, namespace, name: target.name });
  }
  function getExisting(target: Target): JsonObject {
    const found = find(target);
    if (found === undefined) throw new Error(`there is no ${target.kind} ${target.name}`);
    return found;
  }
  return {
    context,
    timers,
    internalErrors,
    create: (...objects) => {
      for (const object of objects) execute({ kind: "create", object });
    },
    patch: (target, patch) =>
      execute({ kind: "patch", target: getExisting(target), patch, subresource: "" }),
    scale: (target, replicas) =>
      execute({
        kind: "patch",
        target: getExisting(target),
        patch: { spec: { replicas } },
        subresource: "scale",
      }),
    remove: (target, deleteOptions = {}) =>
      execute({ kind: "delete", target: getExisting(target), options: deleteOptions }),
    get: find,
    list: (collection) => context.store.list(collection).items,
    restart: () => {
      controllers.stop();
      controllers = startControllers(controllerOptions);
    },
    stop: () => controllers.stop(),
  };
}

interface ContextWithTimers {
  readonly context: ClusterContext;
  readonly timers: FakeTimers;
}

function newCluster(onChange: (change: Change) => void = () => {}): ContextWithTimers {
  const store = emptyStore();
  store.watch(onChange);
  const contextWithTimers = createContext(store, { timers: fakeTimers(), firstCount: 1 });
  const { context } = contextWithTimers;
  for (const name of ["default", "shop"]) {
    const object = { apiVersion: "v1", kind: "Namespace", metadata: { name } };
    executeWrite({ kind: "create", object }, "kube-apiserver", {
      context,
      handleCall,
    });
  }
  return contextWithTimers;
}

/** A cluster with these changes replayed. */
function replayBootstrap(changes: readonly Change[]): ContextWithTimers {
  const store = emptyStore();
  for (const { kind, location, object } of changes) {
    if (kind === "deleted") store.remove(location);
    else store.put(location, object);
  }
  const timers = fakeTimers();
  timers.advance(BOOTSTRAP_DURATION_MS);
  return createContext(store, { timers, firstCount: FIRST_COUNT_AFTER_BOOTSTRAP });
}

function emptyStore(): ObjectStore {
  return openStore({ folder: undefined, historyMax: 1_000 });
}

function createContext(
  store: ObjectStore,
  { timers, firstCount }: { readonly timers: FakeTimers; readonly firstCount: number },
): ContextWithTimers {
  let count = firstCount;
  const context: ClusterContext = {
    store,
    servedResources: watchServedResources(store),
    now: () => timers.now(),
    randomString: (length) => {
      count += 1;
      return count.toString(36).padStart(length, "0").slice(-length);
    },
    newUid: () => {
      count += 1;
      return `00000000-0000-4000-8000-${String(count).padStart(12, "0")}`;
    },
  };
  return { context, timers };
}

/**
 * Summarizes an app's pods by image tag: `1.0.0 ++† 2.0.0 +.`. Each pod is one symbol: `+` ready,
 * `.` not ready, `!` stuck, `†` terminating, `=` succeeded, `x` failed.
 */
export function summarizePods(fixture: ControllerFixture, app: string): string {
  const symbolsByTag = new Map<string, string>();
  for (const pod of fixture.list(PODS).filter((each) => labelOf(each, "app") === app)) {
    const image = textAt(pod, "spec", "containers", 0, "image") ?? "";
    const tag = image.slice(image.indexOf(":") + 1);
    symbolsByTag.set(tag, (symbolsByTag.get(tag) ?? "") + symbolOf(pod));
  }
  if (symbolsByTag.size === 0) return "none";
  return [...symbolsByTag]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([tag, symbols]) => `${tag} ${symbols.split("").toSorted().join("")}`)
    .join(" ");
}

const PHASE_SYMBOLS: ReadonlyMap<string, string> = new Map([
  ["Succeeded", "="],
  ["Failed", "x"],
]);

function symbolOf(pod: JsonObject): string {
  if (isTerminating(pod)) return "†";
  const phaseSymbol = PHASE_SYMBOLS.get(textAt(pod, "status", "phase") ?? "");
  if (phaseSymbol !== undefined) return phaseSymbol;
  if (isReady(pod)) return "+";
  const reasons = listAt(pod, "status", "containerStatuses").map((each) =>
    textAt(each, "state", "waiting", "reason"),
  );
  const isStuck = reasons.some((each) => each?.endsWith("BackOff") || each?.startsWith("Err"));
  return isStuck ? "!" : ".";
}

/** Summarizes each condition as `Type=Status Reason`. */
export function summarizeConditions(object: JsonObject | undefined): string {
  return listAt(object, "status", "conditions")
    .map((each) =>
      `${textAt(each, "type")}=${textAt(each, "status")} ${textAt(each, "reason") ?? ""}`.trim(),
    )
    .join(", ");
}

/** The names of objects, sorted. */
export function namesOf(objects: readonly JsonObject[]): readonly string[] {
  return objects.map((each) => idOf(each).name).toSorted();
}
